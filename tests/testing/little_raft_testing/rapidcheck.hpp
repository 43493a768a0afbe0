// Property tests with rapidcheck, which generates and shrinks the schedules and the transitions:
//
//     auto result = check_with_rapidcheck<StoreTest>({.drop = true, .reorder = true});
//     CHECK_MESSAGE(result.passed, result.text);
//
// This header is empty where rapidcheck is missing.
#pragma once

#if __has_include(<rapidcheck.h>)

#include <rapidcheck.h>
#include <rapidcheck/detail/TestListenerAdapter.h>

#include <algorithm>
#include <climits>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <ostream>
#include <string>

#include "handler/check_handler.hpp"
#include "search/rapidcheck_cases.hpp"
#include "search/swarm.hpp"

namespace little_raft::testing {

/// Prints a step in rapidcheck's counterexamples.
inline void showValue(const ScheduleStep& op, std::ostream& out) { out << detail::to_text(op); }

/// Prints the two arguments of `replay`.
inline void showValue(const Case& what, std::ostream& out) {
    out << '"' << what.configuration.to_text() << "\",\n\"";
    for (const std::string& word : detail::replay_words(what.schedule, what.transitions))
        out << word << ' ';
    out << '"';
}

namespace detail {

/// One run of rapidcheck. rc::check only prints its result, so this class uses the calls on which
/// rapidcheck's own adapters for test frameworks are built.
class RapidcheckSearch {
 public:
    /// RC_PARAMS overrides the settings.
    explicit RapidcheckSearch(const Settings& settings) : name_(settings.title) {
        rc::detail::TestParams& params = configuration_.testParams;
        params.seed = settings.seed;
        params.maxSuccess = static_cast<int>(std::min<std::uint64_t>(settings.schedules, INT_MAX));
        params.disableShrinking = !settings.shrinks;
        if (const char* text = std::getenv("RC_PARAMS"))
            configuration_ = rc::detail::configFromString(text, configuration_);
    }

    rc::detail::TestResult run(const TrialSubject& subject, InjectedFaults faults) {
        auto property = rc::gen::map(generate_trials(subject, faults), [&](const Trial& trial) {
            return judge(trial, subject.run(trial.what, &probe));
        });
        rc::detail::TestListenerAdapter silent;
        return rc::detail::checkProperty(property, {name_, name_}, configuration_.testParams,
                                         silent, configuration_.reproduce);
    }

    std::uint64_t seed() const { return configuration_.testParams.seed; }

    /// The value of RC_PARAMS that runs only the shrunk case.
    std::string reproduction(const rc::detail::FailureResult& failure) const {
        rc::detail::Configuration only;
        only.reproduce.emplace(name_, failure.reproduce);
        only.testParams.seed = seed();
        return rc::detail::configToMinimalString(only);
    }

    SimulationCoverage coverage;  ///< Of the generated cases, without their shrinks.
    ChangeCounts changes;         ///< Of the same cases.
    std::uint64_t schedules = 0;  ///< How many cases were generated.
    std::size_t generated_steps = 0;
    ClockProbe probe;
    Case found;            ///< The first case that failed.
    Case smallest;         ///< The last case that failed,
    TrialOutcome outcome;  ///< ... and how it failed.

 private:
    /// A shrink must break the same law, so that one bug does not turn into another.
    rc::detail::CaseDescription judge(const Trial& trial, const TrialOutcome& ended) {
        if (!trial.is_shrunk && !outcome.failed()) {
            ++schedules;
            coverage.add(ended.coverage);
            changes.add(ended.changes);
            generated_steps = trial.what.schedule.size();
        }
        bool is_same_failure = ended.law() == trial.law && !ended.generator_failed;
        bool fails = ended.failed() && (!trial.is_shrunk || is_same_failure);
        if (fails) {
            if (!outcome.failed()) found = trial.what;
            smallest = trial.what;
            outcome = ended;
        }
        using Type = rc::detail::CaseResult::Type;
        rc::detail::CaseDescription description;
        description.result = rc::detail::CaseResult(fails ? Type::Failure : Type::Success);
        description.example = [] { return rc::detail::Example(); };
        return description;
    }

    std::string name_;
    rc::detail::Configuration configuration_;
};

inline constexpr const char* generator_advice =
    "\nCheck the generator for an empty range or a filter that is too strict.\n";

/// The report of the case that a search has shrunk.
template <class S>
SimulationResult report_smallest(const RapidcheckSearch& search, const Settings& settings) {
    Case smallest = search.smallest;
    const std::uint64_t index = search.schedules > 0 ? search.schedules - 1 : 0;
    SimulationResult result;
    if (search.outcome.failure) {
        std::size_t used = as_size(search.outcome.coverage[Event::proposed]);
        erase_between(smallest.transitions, used, smallest.transitions.size());
        result = confirm<S>(smallest, search.found, *search.outcome.failure, settings, index);
    } else if (search.outcome.generator_failed) {
        result.passed = false;
        result.failed = index;
        result.shortest = smallest;
        result.text = search.outcome.exception.value_or("") + generator_advice;
    } else {
        result.passed = false;
        result.failed = index;
        result.shortest = smallest;
        result.text = "An exception was thrown: " + search.outcome.exception.value_or("") +
                      "\nTo reproduce it, add this test:\n\n" +
                      replay_test(type_name<S>(), smallest.configuration, smallest.schedule,
                                  "an exception", smallest.transitions);
    }
    if (search.generated_steps > result.shortest.schedule.size()) {
        result.text +=
            "rapidcheck shrank the schedule from " + shrinking_text(search.generated_steps, result);
    }
    return result;
}

template <class S>
SimulationResult run_rapidcheck(InjectedFaults faults, Settings settings) {
    Watch watch;
    if (settings.title.empty()) settings.title = type_name<S>();
    settings.title += " with " + faults.to_text();
    RapidcheckSearch search(settings);
    settings.seed = search.seed();
    const rc::detail::TestResult verdict = search.run(trial_subject<S>(), faults);
    SimulationResult result;
    if (search.outcome.failed()) {
        result = report_smallest<S>(search, settings);
    } else if (!verdict.is<rc::detail::SuccessResult>()) {
        result.passed = false;
        result.text = "The case in RC_PARAMS no longer fails. Unset RC_PARAMS.\n";
    } else if (search.schedules == 0) {
        result = failed_with(
            "No schedule ran, so the check has tested nothing. If RC_PARAMS selects a case of "
            "another check, run only the test that contains that check.\n");
    } else {
        result =
            conclude<S>(search.schedules, search.coverage, search.changes, search.probe, settings);
    }
    if (verdict.is<rc::detail::FailureResult>()) {
        result.text += "To run only this case, set RC_PARAMS=\"" +
                       search.reproduction(verdict.get<rc::detail::FailureResult>()) + "\"\n";
    }
    result.coverage = search.coverage;
    result.schedules = search.schedules;
    return result;
}

}  // namespace detail

/// Runs clusters of the subject's machine under schedules that rapidcheck generates, with only the
/// given faults. If a law breaks, rapidcheck shrinks the schedule and its transitions, and the
/// result's text explains the failure. Throws if RC_PARAMS is malformed.
template <class S>
SimulationResult check_with_rapidcheck(
    [[maybe_unused]] InjectedFaults faults = InjectedFaults::all(),
    [[maybe_unused]] const Settings& settings = Settings::from_environment()) {
    static_assert(detail::SubjectCheck<S>::explain());
    if constexpr (detail::SubjectCheck<S>::passes) {
        try {
            return detail::run_after(detail::check_hand_over<S>(settings),
                                     [&] { return detail::run_rapidcheck<S>(faults, settings); });
        } catch (const rc::GenerationFailure& failure) {
            return detail::failed_with(failure.what() + std::string(detail::generator_advice));
        }
    } else {
        return {};
    }
}

/// Generates and shrinks the cases of check_with_rapidcheck, for your own properties.
template <class S>
rc::Gen<Case> simulation_cases(InjectedFaults faults = InjectedFaults::all()) {
    return rc::gen::map(detail::generate_trials(detail::trial_subject<S>(), faults),
                        [](const detail::Trial& trial) { return trial.what; });
}

}  // namespace little_raft::testing

namespace rc {
/// Deliveries, time-outs and transitions make a cluster live; the rest are faults and their ends.
template <>
struct Arbitrary<little_raft::testing::ScheduleStep> {
    static Gen<little_raft::testing::ScheduleStep> arbitrary() {
        using little_raft::testing::ScheduleStep;
        using little_raft::testing::Step;
        auto step = gen::weightedElement<Step>(
            {{60, Step::deliver},  {6, Step::duplicate},  {6, Step::drop},
             {1, Step::corrupt},   {18, Step::time_out},  {2, Step::run},
             {6, Step::advance},   {16, Step::propose},   {6, Step::read},
             {4, Step::crash},     {6, Step::restart},    {2, Step::partition},
             {2, Step::one_way},   {4, Step::heal},       {2, Step::pause},
             {4, Step::resume},    {1, Step::clock_rate}, {1, Step::clock_jump},
             {1, Step::slow_disk}, {1, Step::fail_sync},  {2, Step::transfer},
             {4, Step::end_sync},  {2, Step::change}});
        return gen::build<ScheduleStep>(
            gen::set(&ScheduleStep::step, step),
            gen::set(&ScheduleStep::a, gen::resize(1000, gen::arbitrary<std::uint16_t>())),
            gen::set(&ScheduleStep::b, gen::resize(1000, gen::arbitrary<std::uint16_t>())));
    }
};
}  // namespace rc

#endif
