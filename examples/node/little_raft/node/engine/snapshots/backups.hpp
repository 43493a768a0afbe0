// The path of version 0.3.0.
#include "../backups.hpp"  // IWYU pragma: export
