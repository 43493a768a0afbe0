#include "../little_raft/node/transport/transport.hpp"  // IWYU pragma: export
