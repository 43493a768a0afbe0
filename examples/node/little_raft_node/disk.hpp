#include "../little_raft/node/storage/files.hpp"  // IWYU pragma: export
