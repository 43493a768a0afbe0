#include "../little_raft/node/storage/segments.hpp"  // IWYU pragma: export
#include "address.hpp"
