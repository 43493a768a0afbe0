// The contract of a state machine: its state follows from its transitions alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "contract_basics.hpp"
#include "little_raft.hpp"
#include "random.hpp"
#include "waiting_clients.hpp"

namespace little_raft::testing {

namespace detail {

/// What differs between machines that are given the same transitions; empty: nothing.
template <class S>
std::string divergence(const std::vector<typename SubjectTraits<S>::T>& transitions) {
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
        for (auto* machine : {plain.get(), leader.get(), busy.get()})
            apply_as_follower<S>(*machine, transition, {Term{1}, Index{i + 1}});
        static_cast<void>(leader->get_pending_transitions());
        if (!Traits::equal(*plain, *leader))
            return where +
                   "two state machines differ although they applied the same transitions: one ran "
                   "as on a leader, where it is also told `queued` and `committed`, and the other "
                   "as on a follower";
        if constexpr (Traits::snapshotting) {
            if (i % 2 == 0) create_snapshot<S>(*busy, {Term{1}, Index{i + 1}}, {});
            if constexpr (Traits::keeps_snapshot)
                if (i % 3 == 0) static_cast<void>(busy->get_snapshot());
        }
        if (!Traits::equal(*plain, *busy))
            return where +
                   (Traits::snapshotting
                        ? "two state machines differ although they applied the same transitions: "
                          "one took snapshots, and the other did not"
                        : "two state machines differ although they applied the same transitions");
    }
    auto late = machine_after<S>(transitions);
    if (!Traits::equal(*plain, *late))
        return "a state machine that applied the same transitions later, as it would after a "
               "restart, reached a different state";
    return {};
}

template <class S>
std::string show_transitions(const std::vector<typename SubjectTraits<S>::T>& transitions) {
    std::string text;
    for (const auto& transition : transitions) {
        text += "    " + SubjectTraits<S>::show(transition) + "\n";
    }
    return text;
}

}  // namespace detail

/// Checks that the same transitions always give the same state. It compares a leader's machine with
/// a follower's, and machines with and without snapshots or waiting clients.
template <class S>
Check check_machine(ContractSettings settings = {}) {
    using Traits = detail::SubjectTraits<S>;
    Traits::check();
    detail::Watch watch;
    Random random(settings.seed);
    std::uint64_t number = 0;
    bool told_apart = false;
    for (std::uint64_t round = 0; round < settings.rounds; ++round) {
        std::vector<typename Traits::T> transitions;
        for (std::uint64_t left = 1 + random.below(settings.length); left > 0; --left) {
            transitions.push_back(detail::draw_after<S>(transitions, random, ++number));
        }
        if (std::string what = detail::divergence<S>(transitions); !what.empty()) {
            detail::shrink(transitions, 3, [&](const auto& candidate) {
                std::string found = detail::divergence<S>(candidate);
                if (!found.empty()) what = found;
                return !found.empty();
            });
            return {false, "The state depends on more than the applied transitions: " + what +
                               ". " + detail::clock_hint + " The transitions:\n" +
                               detail::show_transitions<S>(transitions)};
        }
        told_apart = told_apart || detail::changes_new_machine<S>(transitions);
    }
    if (!told_apart && settings.rounds > 0)
        return {false, "In " + std::to_string(settings.rounds) +
                           " runs, no transition changed the state, so nothing could be checked. "
                           "Either apply_transition does nothing, or the subject cannot tell "
                           "different states apart."};
    Check check = detail::passed_check(
        "check_machine", told_apart,
        std::to_string(number) + " transitions in " + std::to_string(settings.rounds) + " runs");
    if constexpr (Traits::submits) {
        Check clients = detail::check_waiting_clients<S>(settings.seed);
        if (!clients.passed) return clients;
        if (!clients.text.empty()) check.text += '\n' + clients.text;
    }
    return check;
}

}  // namespace little_raft::testing
