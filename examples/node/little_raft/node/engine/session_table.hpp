// The path of version 0.2.0.
#include "state/session_table.hpp"  // IWYU pragma: export
