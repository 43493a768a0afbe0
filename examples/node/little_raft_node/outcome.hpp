#include "../little_raft/node/cluster/outcome.hpp"  // IWYU pragma: export
