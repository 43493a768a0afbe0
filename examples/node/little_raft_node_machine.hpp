// What a state machine names of the node, such as NodeApplyContext. Include it in the header of
// your machine, so that the machine's tests need no engine.
//
// SPDX-License-Identifier: MIT
#include "little_raft/node/api/machine_types.hpp"          // IWYU pragma: export
#include "little_raft/node/codec/holds_only_elements.hpp"  // IWYU pragma: export
