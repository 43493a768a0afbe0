#include "../little_raft/node/engine/engine.hpp"  // IWYU pragma: export
