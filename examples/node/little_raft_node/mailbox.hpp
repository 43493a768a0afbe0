#include "../little_raft/node/util/mailbox.hpp"  // IWYU pragma: export
