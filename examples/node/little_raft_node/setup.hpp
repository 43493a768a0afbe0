#include "../little_raft/node/engine/setup.hpp"  // IWYU pragma: export
