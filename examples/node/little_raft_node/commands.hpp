#include "../little_raft/node/engine/proposer.hpp"  // IWYU pragma: export
