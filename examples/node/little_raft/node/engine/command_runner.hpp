// The path of version 0.2.0.
#include "state/command_runner.hpp"  // IWYU pragma: export
