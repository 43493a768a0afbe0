#include "../little_raft/node/cluster/leader_transfer.hpp"  // IWYU pragma: export
