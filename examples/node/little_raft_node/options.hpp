#include "../little_raft/node/api/options.hpp"  // IWYU pragma: export
