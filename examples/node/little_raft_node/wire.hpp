#include "../little_raft/node/codec/messages.hpp"  // IWYU pragma: export
