#include "../little_raft/node/transport/event_log.hpp"  // IWYU pragma: export
