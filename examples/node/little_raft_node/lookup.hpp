#include "../little_raft/node/transport/resolver.hpp"  // IWYU pragma: export
