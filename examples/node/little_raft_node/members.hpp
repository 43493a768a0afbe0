#include "../little_raft/node/cluster/membership_change.hpp"  // IWYU pragma: export
