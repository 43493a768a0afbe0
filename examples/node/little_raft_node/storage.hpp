#include "../little_raft/node/storage/storage.hpp"  // IWYU pragma: export
#include "address.hpp"
