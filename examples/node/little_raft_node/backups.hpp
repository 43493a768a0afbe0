#include "../little_raft/node/engine/snapshots/backups.hpp"  // IWYU pragma: export
#include "address.hpp"
#include "handshake.hpp"
