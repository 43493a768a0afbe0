// Summarizes the work of a check: what its schedules covered, and how far a failure was shrunk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>

#include "../invariants/coverage.hpp"
#include "../model/settings.hpp"
#include "../values/printed.hpp"
#include "simulation_result.hpp"

namespace little_raft::testing::detail {

/// "65 steps to 2.", and what the report shows beyond these steps.
inline std::string shrinking_text(std::size_t steps_before, const SimulationResult& result) {
    std::string text = std::to_string(steps_before) + " steps to " +
                       std::to_string(result.shortest.schedule.size()) + ".\n";
    if (result.record.steps.empty() || !result.record.steps.back().healing) return text;
    return text +
           "These numbers do not count the recovery steps that the kit appends, which begin at "
           "\"Fault injection stops\".\n";
}

/// The text of a check that passed. `absent` names the optional members that the subject lacks.
inline std::string summary(std::uint64_t schedules, const SimulationCoverage& coverage,
                           const ChangeCounts& changes, const std::string& absent,
                           const Settings& settings) {
    auto counts = [&](std::initializer_list<Event> events) {
        std::string line;
        for (Event event : events) {
            line += line.empty() ? "" : ", ";
            line += std::to_string(coverage[event]) + ' ' + name_of(event);
        }
        return line + '.';
    };
    std::string text = std::to_string(schedules) + " schedules of seed " +
                       std::to_string(settings.seed) + " broke no invariant.\n";
    if (settings.prints_counters) {
        text += coverage.to_text();
    } else {
        text += "Work: " + counts({Event::step, Event::election_won, Event::proposed,
                                   Event::snapshot_installed});
        text += "\nFaults: " + counts({Event::drop, Event::duplicate, Event::overtaken,
                                       Event::crash, Event::blocked});
        text += " Set LITTLE_RAFT_COUNTERS=1 to see all counters.\n";
    }
    text += changes.report();
    if (absent.empty()) return text;
    return text + "Not checked, because the subject does not provide them: " + absent + ".\n";
}

}  // namespace little_raft::testing::detail
