#include "../little_raft/node/engine/machine.hpp"  // IWYU pragma: export
#include "address.hpp"
#include "handshake.hpp"
