#include "../little_raft/node/transport/snapshot_log.hpp"  // IWYU pragma: export
