// An installation has that file in the place of this one.
#include "../../sessions.hpp"  // IWYU pragma: export
