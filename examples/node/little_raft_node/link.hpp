#include "../little_raft/node/transport/dialer.hpp"  // IWYU pragma: export
