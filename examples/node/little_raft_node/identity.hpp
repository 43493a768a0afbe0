#include "../little_raft/node/cluster/cluster_id.hpp"  // IWYU pragma: export
