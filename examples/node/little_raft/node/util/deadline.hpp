// The coarse clock, and the deadline of a call that begins now.
#ifndef LITTLE_RAFT_NODE_DEADLINE_HPP
#define LITTLE_RAFT_NODE_DEADLINE_HPP

#include <algorithm>
#include <chrono>
#include <ctime>

#include "little_raft.hpp"

namespace little_raft::node::detail {

/// Linux advances its coarse clock with each tick, at least 100 times a second. If the processor
/// that does so stalls, another processor steps in after five ticks.
inline constexpr std::chrono::milliseconds coarse_clock_lag_max{60};
/// Shorter timeouts use the precise clock.
inline constexpr std::chrono::seconds coarse_timeout_min{5};

inline Time read_coarse_clock() {
    timespec time{};
    ::clock_gettime(CLOCK_MONOTONIC_COARSE, &time);
    return Time(std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec));
}

/// The precise clock is a noticeable part of a small command's cost. So a long timeout begins at
/// the latest time that the coarse clock allows. No lease or other safety decision may use this.
inline Time deadline_after(Duration timeout) {
    const Time now =
        timeout >= coarse_timeout_min ? read_coarse_clock() + coarse_clock_lag_max : Clock::now();
    return now + std::min(timeout, never - now);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_DEADLINE_HPP
