#include "../little_raft/node/util/address.hpp"  // IWYU pragma: export
