#include "../little_raft/node/api/command_line.hpp"  // IWYU pragma: export
