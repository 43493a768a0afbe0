#include "../little_raft/node/transport/connection.hpp"  // IWYU pragma: export
