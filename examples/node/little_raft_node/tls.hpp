#include "../little_raft/node/transport/tls.hpp"  // IWYU pragma: export
