#include "../little_raft/node/transport/roster.hpp"  // IWYU pragma: export
