// An installation has that file in the place of this one.
#include "../../addons/little_raft_sessions.hpp"  // IWYU pragma: export
