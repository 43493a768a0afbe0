// The checks that check and check_with_rapidcheck make before and after their schedules, for
// mistakes that a schedule would not reveal.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "../components/check_snapshots.hpp"
#include "../components/hand_over.hpp"
#include "../components/waiting_clients.hpp"
#include "../invariants/coverage.hpp"
#include "../model/settings.hpp"
#include "../model/subject.hpp"
#include "../report/clock_probe.hpp"
#include "../report/simulation_result.hpp"
#include "../report/summary.hpp"
#include "../util/watch.hpp"

namespace little_raft::testing::detail {

/// The checks that use raft_submit, which come before the schedules.
template <class S>
Check check_hand_over([[maybe_unused]] const Settings& settings) {
    if constexpr (SubjectTraits<S>::submits) {
        Watch watch;
        if (std::string fault = find_hand_over_fault<S>(settings.seed); !fault.empty())
            return {false, std::move(fault)};
        return check_waiting_clients<S>(settings.seed);
    } else {
        return {};
    }
}

/// Calls `run_schedules` unless the checks that use raft_submit fail. If those only threw an
/// exception, a schedule gets the chance to explain it, because it can be shrunk and replayed.
inline SimulationResult run_after(const Check& clients, const auto& run_schedules) {
    if (!clients.passed && !clients.text.starts_with(client_trial_threw))
        return failed_with(clients.text);
    SimulationResult result = run_schedules();
    return result.passed && !clients.passed ? failed_with(clients.text) : result;
}

/// Ends a check whose schedules have all passed. It does not wait for a clock to tick.
template <class S>
SimulationResult conclude(std::uint64_t schedules, const SimulationCoverage& coverage,
                          const ChangeCounts& changes, const ClockProbe& probe,
                          const Settings& settings) {
    // A run that does not begin with the first schedule replays a failure that has been fixed.
    if (!changes.has_change() && (settings.first == 0 || schedules == 0))
        return failed_with(
            "The check has tested nothing, because no transition changed the state. Either there "
            "are too few schedules, or apply_transition does nothing with the generated "
            "transitions, or the subject cannot tell different states apart.\n");
    if (probe.replay().differs_now())
        return failed_with(
            std::string("The log of an early schedule produced a different state or result when it "
                        "was applied again at the end of the check.\n") +
            clock_cause);
    if constexpr (SubjectTraits<S>::snapshotting) {
        // The states in a schedule stay small.
        const std::uint64_t rounds =
            growth_rounds_of((std::min)(schedules, ContractSettings{}.rounds));
        SnapshotRounds grown;
        const auto error = thrown_by([&] {
            grown = run_snapshot_rounds<S>({settings.seed, rounds}, rounds);
        });
        if (error)
            return failed_with("The state machine failed in a large state: " + *error + '\n');
        if (!grown.report.empty()) return failed_with(grown.report);
    }
    SimulationResult result;
    result.text = summary(schedules, coverage, changes, SubjectTraits<S>::absent(), settings);
    return result;
}

}  // namespace little_raft::testing::detail
