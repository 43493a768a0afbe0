// The path of version 0.2.0.
#include "calls/inbox.hpp"  // IWYU pragma: export
