// Confirms that a failure repeats, and looks for the cause of one that does not.
#pragma once

#include <cstdint>
#include <fstream>
#include <string>

#include "../invariants/diagnosis.hpp"
#include "../invariants/laws.hpp"
#include "../model/case.hpp"
#include "../model/replay_probe.hpp"
#include "../model/settings.hpp"
#include "../simulator/simulator.hpp"
#include "clock_probe.hpp"
#include "replay.hpp"
#include "simulation_result.hpp"
#include "timeline.hpp"

namespace little_raft::testing::detail {

/// Reports the shrunk form of a case that was `found` to fail. A machine that is not deterministic
/// may need several runs to fail again, or the unshrunk case. The result is a failure even if no
/// run fails.
template <class S>
SimulationResult reproduce(const Case& shortest, const Case& found, const Failure& failure,
                           const Settings& settings, std::uint64_t index) {
    SimulationResult result = repeat<S>(shortest, settings, index);
    Simulator<S> again(shortest.configuration, nullptr, shortest.transitions);
    if (!result.passed && !again.run(shortest.schedule) && again.failure()->law == failure.law)
        return result;
    constexpr int attempts = 20;
    for (const Case* what : {&shortest, &found})
        for (int attempt = 0; attempt < attempts && result.passed; ++attempt)
            result = repeat<S>(*what, settings, index);
    if (result.passed) {
        result.passed = false;
        result.failed = index;
        result.failure = failure;
        result.shortest = found;
        result.text = std::string(text_of(failure.law).name) + " is broken: " + failure.detail +
                      " (replica " + std::to_string(failure.replica + 1) + ").\n" +
                      failure.explanation + "The failure occurred in schedule " +
                      std::to_string(index) + " of seed " + std::to_string(settings.seed) + ".\n";
    }
    result.text += std::string("The same schedule does not fail every time. ") + unsteady;
    return result;
}

/// Returns a probe with the log of this case.
template <class S>
ClockProbe probe_of(const Case& what) {
    Simulator<S> simulator(what.configuration, nullptr, what.transitions);
    simulator.run(what.schedule);
    ClockProbe probe;
    probe.offer(simulator);
    return probe;
}

/// Reports a failure as reproduce() does, and tests whether a clock has caused a wrong state or
/// result. The probe comes first, so that it notices any tick that makes the case fail again.
template <class S>
SimulationResult confirm(const Case& shortest, const Case& found, const Failure& failure,
                         const Settings& settings, std::uint64_t index) {
    if (failure.detail != wrong_state && failure.detail != wrong_result)
        return reproduce<S>(shortest, found, failure, settings, index);
    const ClockProbe probe = probe_of<S>(found);
    SimulationResult result = reproduce<S>(shortest, found, failure, settings, index);
    const bool is_explained = result.text.find(not_deterministic) != std::string::npos;
    if (is_explained || !probe.replay().differs_within_a_second()) return result;
    blame(result.text, clock_cause);
    blame(result.record.explanation, clock_cause);
    if (result.failure) blame(result.failure->explanation, clock_cause);
    if (!result.timeline.empty()) std::ofstream(result.timeline) << to_html(result.record);
    return result;
}

}  // namespace little_raft::testing::detail
