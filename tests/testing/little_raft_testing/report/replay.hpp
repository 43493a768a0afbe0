// Runs a single case with a Record, and writes the report and the timeline if it fails.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "../invariants/laws.hpp"
#include "../model/case.hpp"
#include "../model/record.hpp"
#include "../model/schedule.hpp"
#include "../model/settings.hpp"
#include "../model/subject.hpp"
#include "../simulator/simulator.hpp"
#include "../util/watch.hpp"
#include "encoding_diagnosis.hpp"
#include "report.hpp"
#include "simulation_result.hpp"

namespace little_raft::testing {

namespace detail {

/// Why what is repeated may end in another way.
inline constexpr const char* unsteady =
    "This suggests that the subject is not deterministic. Look for a clock, a random number, an "
    "address, uninitialized memory, or a thread.\n";

/// Replaces the likely cause in a report, or appends the cause.
inline void blame(std::string& text, const std::string& cause) {
    const std::size_t begin = (std::min)(text.find("Likely cause: "), text.size());
    text.replace(begin, text.find('\n', begin) + 1 - begin, cause);
}

}  // namespace detail

/// Runs one case. If an invariant breaks, the result has a report and a timeline.
template <class S>
SimulationResult repeat(const Case& what, const Settings& settings, std::uint64_t index = 0) {
    detail::Watch watch;
    SimulationResult result;
    result.schedules = 1;
    detail::Record& record = result.record;
    Simulator<S> simulator(what.configuration, &record, what.transitions);
    bool passed = simulator.run(what.schedule);
    result.coverage = simulator.coverage();
    result.failure = simulator.failure();
    if (passed) {
        result.text = std::string(
                          "The schedule broke no invariant. If it failed earlier with the same "
                          "code, the failure is intermittent. ") +
                      detail::unsteady;
        return result;
    }
    result.passed = false;
    result.failed = index;
    result.shortest = what;
    if constexpr (detail::SubjectTraits<S>::encodes) {
        const std::string cause = detail::encoding_cause<S>(what.configuration, what.schedule,
                                                            what.transitions, result.failure->law);
        if (!cause.empty()) detail::blame(result.failure->explanation, cause);
    }
    const detail::LawText& law = detail::text_of(result.failure->law);
    if (!record.steps.empty()) {
        record.steps.back().events.push_back({detail::Record::What::violation,
                                              result.failure->replica, std::nullopt,
                                              result.failure->detail});
    }
    record.title = settings.title.empty() ? detail::type_name<S>() : settings.title;
    record.configuration = what.configuration.to_text();
    record.seed = settings.seed;
    record.invariant = law.name;
    record.violation = result.failure->detail;
    record.explanation = result.failure->explanation;
    record.source = law.source;
    record.violator = result.failure->replica;
    record.replay =
        detail::replay_test(detail::type_name<S>(), what.configuration, what.schedule,
                            std::string(law.name) + ", schedule " + std::to_string(index) +
                                " of seed " + std::to_string(settings.seed),
                            what.transitions);
    result.text = detail::report(record);
    std::string directory = settings.timeline_directory;
    if (directory.empty()) directory = detail::working_directory();
    result.timeline = detail::write_timeline(record, directory);
    result.text += result.timeline.empty()
                       ? "\nThe timeline could not be written to " + directory
                       : "\nTo see it: " + detail::absolute_path(result.timeline);
    result.text += '\n';
    return result;
}

/// Runs a case from the two texts that a failure's report prints.
template <class S>
SimulationResult replay(const std::string& configuration_text, const std::string& schedule_text,
                        const Settings& settings = Settings::from_environment()) {
    auto configuration = Configuration::of(configuration_text);
    const std::size_t bar = schedule_text.find('|');
    auto schedule = detail::schedule_of(schedule_text.substr(0, bar));
    auto choices =
        detail::choices_of(bar == std::string::npos ? "" : schedule_text.substr(bar + 1));
    if (configuration && schedule && choices)
        return repeat<S>({*configuration, *schedule, *choices}, settings);
    SimulationResult result;
    result.passed = false;
    result.text = configuration ? "This is not a valid schedule: " + schedule_text
                                : "This is not a valid configuration: " + configuration_text;
    return result;
}

}  // namespace little_raft::testing
