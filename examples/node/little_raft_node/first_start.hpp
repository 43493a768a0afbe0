#include "../little_raft/node/cluster/bootstrap.hpp"  // IWYU pragma: export
