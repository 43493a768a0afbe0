#include "../little_raft/node/cluster/recovery.hpp"  // IWYU pragma: export
#include "address.hpp"
#include "handshake.hpp"
