#include "../little_raft/node/engine/calls/proposer.hpp"  // IWYU pragma: export
