#include "../little_raft/node/transport/endpoint.hpp"  // IWYU pragma: export
