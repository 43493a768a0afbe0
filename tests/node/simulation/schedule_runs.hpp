// Runs schedules in bulk within a test.
#pragma once

#include <doctest/doctest.h>

#include <cstdlib>
#include <set>

#include "runs/any_schedule.hpp"

namespace schedule_runs {

using namespace little_raft::node::detail::simulation;
using Situations = std::set<std::string>;

/// CI and slow builds set this variable, and then run only a part of the schedules.
inline const std::size_t schedules_divisor = std::getenv("LITTLE_RAFT_FEW_SCHEDULES") ? 5 : 1;

/// Runs `count` schedules, and then more until each situation has occurred. So a change of the node
/// that moves a rare situation to another seed does not fail the test.
inline void run_schedules(
    const Subject& subject, const std::function<Schedule()>& next, std::size_t count,
    Situations missing = {}, const std::function<void(const RunResult&)>& observe = [](auto&) {}) {
    const std::size_t least = count / schedules_divisor;
    for (std::size_t done = 0; done < (missing.empty() ? least : 4 * count); ++done) {
        const Schedule schedule = next();
        const RunResult result = run_schedule(subject, schedule);
        if (!result.law.empty()) FAIL(shrink_and_describe(subject, schedule, result, 10s));
        observe(result);
        for (const auto& [what, times] : result.reached) missing.erase(what);
    }
    CHECK_MESSAGE(missing.empty(), "no schedule has had ", missing.empty() ? "" : *missing.begin());
}

/// The schedules of the seeds from `first` on.
inline std::function<Schedule()> from_seed(std::uint64_t first, Schedule (*draw)(std::uint64_t)) {
    return [seed = first, draw]() mutable { return draw(seed++); };
}

}  // namespace schedule_runs
