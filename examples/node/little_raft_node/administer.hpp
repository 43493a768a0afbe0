#include "../little_raft/node/api/administer.hpp"  // IWYU pragma: export
