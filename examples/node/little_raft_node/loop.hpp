#include "../little_raft/node/engine/loop.hpp"  // IWYU pragma: export
#include "mailbox.hpp"
