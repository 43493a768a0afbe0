#include "../little_raft/node/storage/wal.hpp"  // IWYU pragma: export
#include "address.hpp"
