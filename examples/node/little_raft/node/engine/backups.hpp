// The path of version 0.2.0.
#include "snapshots/backups.hpp"  // IWYU pragma: export
