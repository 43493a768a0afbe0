#include "../little_raft/node/util/printable.hpp"  // IWYU pragma: export
