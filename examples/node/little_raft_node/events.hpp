#include "../little_raft/node/util/logger.hpp"  // IWYU pragma: export
