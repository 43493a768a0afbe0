// Measures how often the replicas of an idle simulated cluster wake up, and whether they still meet
// their deadlines. idleness.cpp defines it.
#pragma once

#include "scenario.hpp"

namespace little_raft::node::detail::simulation {

struct IdleFigures {
    /// Turns of the loop per second, after calls of each kind. A distant timer and watches wait.
    struct Turns {
        double of_leader = 0, of_follower = 0;
        double of_outsider = 0;     ///< It waits to be added.
        double without_leader = 0;  ///< The other members are down.
    };
    /// The longest delays beyond the due time.
    struct Delays {
        Duration of_timer = {};
        Duration of_timer_after_clock_step = {};
        Duration of_watch_timeout = {};
        Duration of_call_timeout = {};  ///< It is measured on replicas that know no leader.
    };

    std::string broken_law = {};  ///< The run has ended at this law; see Verdict::text.
    std::string events = {};      ///< All that replicas logged while healthy and idle.
    Turns turns = {};
    Delays delays = {};
    std::optional<Duration> silence_noticed_after = {};  ///< A leader's connection fell silent.
};

IdleFigures run_idle_cluster(Setup setup);

}  // namespace little_raft::node::detail::simulation
