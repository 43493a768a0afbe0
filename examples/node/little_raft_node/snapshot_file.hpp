#include "../little_raft/node/storage/snapshot_file.hpp"  // IWYU pragma: export
