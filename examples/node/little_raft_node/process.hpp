#include "../little_raft/node/util/process.hpp"  // IWYU pragma: export
