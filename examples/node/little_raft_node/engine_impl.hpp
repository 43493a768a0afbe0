#include "../little_raft/node/engine/engine_impl.hpp"  // IWYU pragma: export
