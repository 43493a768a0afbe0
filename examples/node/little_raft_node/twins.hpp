#include "../little_raft/node/transport/duplicate_id.hpp"  // IWYU pragma: export
