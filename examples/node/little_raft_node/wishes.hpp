#include "../little_raft/node/engine/admin_requests.hpp"  // IWYU pragma: export
