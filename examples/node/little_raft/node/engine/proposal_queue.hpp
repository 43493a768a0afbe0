// The path of version 0.2.0.
#include "calls/proposal_queue.hpp"  // IWYU pragma: export
