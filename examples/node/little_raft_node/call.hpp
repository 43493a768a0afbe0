#include "../little_raft/node/api/request.hpp"  // IWYU pragma: export
