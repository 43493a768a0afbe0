#include "../little_raft/node/engine/backups.hpp"  // IWYU pragma: export
#include "address.hpp"
#include "handshake.hpp"
