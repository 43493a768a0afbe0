// The path of version 0.2.0.
#include "calls/proposer.hpp"  // IWYU pragma: export
