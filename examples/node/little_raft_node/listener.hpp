#include "../little_raft/node/transport/listener.hpp"  // IWYU pragma: export
