// Generates, runs, shrinks and reports the schedules of check_handler.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "../model/settings.hpp"
#include "../search/generator.hpp"
#include "../util/list_shrinker.hpp"
#include "handler_verdict.hpp"
#include "retrying_clients.hpp"
#include "served_cluster.hpp"

namespace little_raft::testing {

namespace detail {

/// A step of the simulator, or one of the clients, for which the step's numbers are a seed.
struct HandlerStep {
    enum Kind : std::uint8_t { cluster, client, duplicate, expire };
    Kind kind = cluster;
    ScheduleStep step;
};

struct HandlerCase {
    Configuration configuration;
    std::vector<HandlerStep> steps;
    bool has_timeouts = true;  ///< Without them, calls last until their replica knows their end.
};

/// Mixes the simulator's usual steps with those of clients, and with enough ordinary operation for
/// requests to commit between the faults.
inline HandlerCase draw_handler_case(std::uint64_t seed, std::uint64_t index) {
    constexpr std::size_t length = 200;
    Random random(mix(seed, index));
    HandlerCase drawn{Configuration::draw(random), {}};
    drawn.configuration.finale = 0;
    const std::uint64_t client_each = 3 + random.below(6), run_each = 2 + random.below(8);
    // Most schedules begin with time for an election.
    if (!random.one_in(8)) drawn.steps.assign(12, {HandlerStep::cluster, {Step::run, 0, 99}});
    for (const ScheduleStep& step : draw_schedule(random, length, drawn.configuration)) {
        const bool is_call = step.step == Step::propose || step.step == Step::read;
        if (!is_call) drawn.steps.push_back({HandlerStep::cluster, step});
        if (is_call || random.one_in(client_each))
            drawn.steps.push_back(
                {random.one_in(12) ? HandlerStep::duplicate : HandlerStep::client, step});
        if (random.one_in(run_each))
            drawn.steps.push_back({HandlerStep::cluster, {Step::run, 0, step.b}});
        if (random.one_in(16)) drawn.steps.push_back({HandlerStep::expire, step});
    }
    drawn.has_timeouts = !random.one_in(3);
    return drawn;
}

struct HandlerRun {
    std::optional<HandlerFinding> finding;
    std::string story = {};
    std::uint64_t answers = 0, changes = 0;
    bool is_decided = true;
};

template <class S>
HandlerRun play_handler_case(const HandlerCase& played, ClientHistory<S>& history) {
    ServedCluster<S> cluster(played.configuration, history);
    cluster.allow_timeouts(played.has_timeouts);
    RetryingClients<S> clients(history, cluster);
    const auto& failure = cluster.simulator().failure();
    for (const auto& [kind, step] : played.steps) {
        Random random(mix(step.a, step.b));
        if (kind == HandlerStep::cluster) cluster.apply(step);
        if (kind == HandlerStep::client) clients.act(random);
        if (kind == HandlerStep::duplicate) clients.duplicate(random);
        if (kind == HandlerStep::expire)
            cluster.expire_call(cluster.leader_or(random.index(cluster.simulator().replicas())));
        if (failure) break;
    }
    if (!failure) cluster.end_faults();
    const auto stuck = clients.finish();
    if (failure) return {HandlerFinding{failure->detail, "a fault in little_raft or in its kit."}};
    HandlerVerdict<S> verdict(history);
    return {.finding = verdict.find(stuck), .is_decided = verdict.is_decided()};
}

template <class S>
HandlerRun run_handler_case(const HandlerCase& played, bool tells_story = false) {
    HandlerRun run;
    ClientHistory<S> history;
    if (tells_story) history.story.emplace();
    if (auto error = thrown_by([&] { run = play_handler_case(played, history); }))
        run.finding = {"it, or the state machine, throws an exception", *error};
    run.story = history.story.value_or("");
    for (const auto& request : history.requests) run.answers += request.answered_by ? 1 : 0;
    for (const auto& attempt : history.attempts) run.changes += attempt.changes;
    return run;
}

template <class S>
std::string report_handler_case(HandlerCase failed, const HandlerFinding& first, bool shrinks) {
    const auto fails = [&](const std::vector<HandlerStep>& steps) {
        return run_handler_case<S>({failed.configuration, steps, failed.has_timeouts})
            .finding.has_value();
    };
    if (shrinks) shrink(failed.steps, 1, fails);
    const HandlerRun run = run_handler_case<S>(failed, true);
    const HandlerFinding finding = run.finding.value_or(HandlerFinding{
        first.what,
        "the failure does not repeat, so the handler depends on a real clock, on chance or on a "
        "global variable. Take the time and random numbers from the HandlerCall."});
    return "The handler fails: " + finding.what + ".\n" + (run.finding ? run.story : "") +
           finding.details + "Likely cause: " + finding.cause + '\n';
}

template <class S>
Check run_handler_cases(const Settings& settings) {
    Watch watch;
    std::uint64_t answers = 0, changes = 0, undecided = 0;
    for (std::uint64_t index = settings.first; index < settings.first + settings.schedules;
         ++index) {
        const HandlerCase drawn = draw_handler_case(settings.seed, index);
        const HandlerRun run = run_handler_case<S>(drawn);
        if (run.finding)
            return {false, report_handler_case<S>(drawn, *run.finding, settings.shrinks) +
                               "To repeat it, pass {.seed = " + std::to_string(settings.seed) +
                               ", .schedules = 1, .first = " + std::to_string(index) +
                               "} to check_handler.\n"};
        undecided += run.is_decided ? 0 : 1;
        answers += run.is_decided ? run.answers : 0;
        changes += run.changes;
    }
    if (answers == 0 || changes == 0)
        return {false,
                "check_handler has tested nothing, because no request got a final reply, or none "
                "changed the state that the subject compares.\n"};
    return {true, std::to_string(settings.schedules) + " schedules (" + std::to_string(undecided) +
                      " undecided), " + std::to_string(answers) + " final replies, " +
                      std::to_string(changes) + " changes of the state"};
}

}  // namespace detail

/// Runs your request handler on simulated replicas, with clients that time out and retry, and
/// checks its replies against the same handler on one replica without faults. The top of
/// handler_subject.hpp lists what the subject needs. Of the settings, it uses `seed`, `schedules`,
/// `first` and `shrinks`.
template <class S>
Check check_handler([[maybe_unused]] const Settings& settings = Settings::from_environment()) {
    static_assert(detail::HandlerCheck<S>::explain());
    if constexpr (detail::HandlerCheck<S>::passes)
        return detail::run_handler_cases<S>(settings);
    else
        return {};
}

}  // namespace little_raft::testing
