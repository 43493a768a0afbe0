#include "../little_raft/node/api/erased_machine.hpp"  // IWYU pragma: export
