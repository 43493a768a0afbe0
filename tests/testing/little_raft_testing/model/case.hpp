// Everything that determines one simulated run.
#pragma once

#include <vector>

#include "schedule.hpp"

namespace little_raft::testing {

/// A cluster and what is done to it.
struct Case {
    Configuration configuration;  ///< The size and the limits of the cluster.
    Schedule schedule;            ///< The steps to perform.
    /// Selects the first transitions. The other transitions follow from the configuration's seed.
    std::vector<TransitionChoice> transitions = {};
};

}  // namespace little_raft::testing
