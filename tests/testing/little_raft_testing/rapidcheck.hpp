// With -I tests/testing, this file gives the header the name that it has in an installation.
#pragma once

#include "../rapidcheck.hpp"  // IWYU pragma: export
