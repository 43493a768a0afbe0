#include "../little_raft/node/util/crypto.hpp"  // IWYU pragma: export
