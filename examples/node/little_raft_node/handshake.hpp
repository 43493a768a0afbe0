#include "../little_raft/node/transport/handshake.hpp"  // IWYU pragma: export
