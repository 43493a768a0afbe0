// The contract of a state machine: its state and its results follow from its transitions alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "../model/machine_comparison.hpp"
#include "../model/replay_probe.hpp"
#include "../util/random.hpp"
#include "contract_basics.hpp"
#include "growth.hpp"
#include "little_raft.hpp"
#include "waiting_clients.hpp"

namespace little_raft::testing {

namespace detail {

/// What differs between machines that are given the same transitions; empty: nothing.
template <class S>
std::string divergence(const std::vector<typename SubjectTraits<S>::T>& transitions,
                       MachineComparison& comparison) {
    using Traits = SubjectTraits<S>;
    auto plain = new_machine<S>();
    auto leader = new_machine<S>();
    auto busy = new_machine<S>();
    for (const auto& transition : transitions) {
        leader->register_transition_state(transition.get_id(), TransitionState::queued);
    }
    for (std::size_t i = 0; i < transitions.size(); ++i) {
        const auto& transition = transitions[i];
        std::string where = "after " + std::to_string(i + 1) + " of " +
                            std::to_string(transitions.size()) + " transitions, ";
        leader->register_transition_state(transition.get_id(), TransitionState::committed);
        const LogPosition at{Term{1}, Index{i + 1}};
        const ApplyResult expected = apply_as_follower<S>(*plain, transition, at);
        const ApplyResult of_leader = apply_as_follower<S>(*leader, transition, at);
        const ApplyResult of_busy = apply_as_follower<S>(*busy, transition, at);
        static_cast<void>(leader->get_pending_transitions());
        if (comparison.differ<S>(*leader, *plain) ||
            comparison.results_differ<S>(transition, of_leader, expected))
            return where +
                   "two state machines differ although they applied the same transitions: one ran "
                   "as on a leader, where it is also told `queued` and `committed`, and the other "
                   "as on a follower";
        if constexpr (Traits::snapshotting) {
            if (i % 2 == 0) create_snapshot<S>(*busy, at, {});
            if constexpr (Traits::keeps_snapshot)
                if (i % 3 == 0) static_cast<void>(busy->get_snapshot());
        }
        if (comparison.differ<S>(*busy, *plain) ||
            comparison.results_differ<S>(transition, of_busy, expected))
            return where +
                   (Traits::snapshotting
                        ? "two state machines differ although they applied the same transitions: "
                          "one took snapshots, and the other did not"
                        : "two state machines differ although they applied the same transitions");
    }
    auto late = machine_after<S>(transitions);
    if (comparison.differ<S>(*late, *plain))
        return "a state machine that applied the same transitions later, as it would after a "
               "restart, reached a different state";
    return {};
}

/// The report of the shortest failing part of `transitions`, or an empty string if they pass.
template <class S>
std::string divergence_report(std::vector<typename SubjectTraits<S>::T> transitions) {
    std::string what;
    MachineComparison comparison;
    const auto fails = [&](const auto& candidate) {
        std::string found = divergence<S>(candidate, comparison);
        if (!found.empty()) what = found;
        return !found.empty();
    };
    if (!fails(transitions)) return {};
    const bool has_repeated = shrink(transitions, 3, fails);
    return "The state or a result depends on more than the applied transitions: " + what +
           ". The transitions:\n" + show_transitions<S>(transitions) + comparison.lines +
           nondeterminism_line<S>(transitions, has_repeated);
}

}  // namespace detail

/// Checks that the same transitions always give the same state and results. It compares a leader's
/// machine with a follower's, and machines with and without snapshots or waiting clients.
template <class S>
Check check_machine(ContractSettings settings = {}) {
    using Traits = detail::SubjectTraits<S>;
    Traits::check();
    detail::Watch watch;
    Random random(settings.seed);
    std::uint64_t number = 0;
    bool told_apart = false;
    detail::GrowthRuns<S> growth(random, number);
    for (std::uint64_t round = 0; round < settings.rounds; ++round) {
        std::vector<typename Traits::T> transitions;
        if (round >= settings.rounds - detail::growth_rounds_of(settings.rounds))
            transitions = growth.next(settings.length);
        if (std::string report = detail::large_state_report<S>(transitions); !report.empty())
            return {false, report};
        const bool has_grown = !transitions.empty();
        for (std::uint64_t left = 1 + random.below(settings.length); left > 0; --left) {
            const auto drawn = detail::draw_in_round<S>(has_grown, transitions, random, ++number);
            if (!drawn) break;
            transitions.push_back(*drawn);
        }
        if (std::string report = detail::divergence_report<S>(transitions); !report.empty())
            return {false, report};
        told_apart = told_apart || detail::changes_new_machine<S>(transitions);
    }
    if (!told_apart && settings.rounds > 0)
        return {false, "In " + std::to_string(settings.rounds) +
                           " runs, no transition changed the state, so nothing could be checked. "
                           "Either apply_transition does nothing, or the subject cannot tell "
                           "different states apart."};
    Check check = detail::verdict_of(
        "check_machine", told_apart,
        std::to_string(number) + " transitions in " + std::to_string(settings.rounds) + " runs");
    if constexpr (Traits::submits) {
        Check clients = detail::check_waiting_clients<S>(settings.seed);
        if (!clients.passed) return clients;
    }
    return check;
}

}  // namespace little_raft::testing
