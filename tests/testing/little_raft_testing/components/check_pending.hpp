// The contract of get_pending_transitions: it hands over each transition once.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "../util/random.hpp"
#include "contract_basics.hpp"
#include "hand_over.hpp"
#include "little_raft.hpp"

namespace little_raft::testing {

namespace detail {

/// The machine under a real replica, with an eye on what it is told. It takes no snapshots.
template <class M>
struct Watched {
    using Transition = typename M::Transition;
    using Id = std::decay_t<decltype(std::declval<const Transition&>().get_id())>;

    M* machine;
    std::vector<Id> taken = {};
    std::vector<Id> applied = {};
    std::vector<std::pair<Id, TransitionState>> states = {};

    template <class I>
    void register_transition_state(I&& id, TransitionState state) {
        states.push_back({id, state});
        machine->register_transition_state(std::forward<I>(id), state);
    }
    void apply_transition(const Transition& transition) {
        applied.push_back(transition.get_id());
        SubjectTraits<Subject<M>>::apply(*machine, transition, {Term{1}, Index{applied.size()}});
    }
    std::vector<Transition> get_pending_transitions() {
        std::vector<Transition> pending = machine->get_pending_transitions();
        for (const Transition& transition : pending) taken.push_back(transition.get_id());
        return pending;
    }
};

/// The network of a cluster of one.
template <class M>
struct Alone {
    void send_message(ReplicaId, MessageOf<M>) {}
    std::vector<MessageOf<M>> receive_messages() { return {}; }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}
};

/// What is wrong with what was handed over; empty: each was, once.
template <class S, class Id>
std::string hand_over_fault(const std::vector<typename SubjectTraits<S>::T>& submitted,
                            const std::vector<Id>& taken) {
    for (const auto& transition : submitted) {
        auto count = std::count(taken.begin(), taken.end(), transition.get_id());
        if (count != 1) return hand_over_text(SubjectTraits<S>::show(transition), count);
    }
    if (taken.size() != submitted.size())
        return "it returned transitions that had never been submitted";
    return {};
}

}  // namespace detail

/// get_pending_transitions must hand over each transition once, and in time. `submit(machine,
/// transition)` does what your clients' threads do. The machine is asked directly, and by a real
/// replica, a cluster of one, which applies what it is given.
template <class S, class Submit>
Check check_pending(Submit submit, ContractSettings settings = {}) {
    using Traits = detail::SubjectTraits<S>;
    using T = typename Traits::T;
    using Watched = detail::Watched<typename S::Machine>;
    Traits::check();
    Random random(settings.seed);
    std::uint64_t number = 0;
    for (std::uint64_t round = 0; round < settings.rounds; ++round) {
        std::vector<T> submitted;
        auto machine = detail::new_machine<S>();
        Watched watched{machine.get()};
        auto give = [&](std::uint64_t most) {
            for (std::uint64_t left = random.below(most + 1); left > 0; --left) {
                submitted.push_back(Traits::transition(random, ++number));
                submit(*machine, submitted.back());
            }
        };
        for (std::uint64_t calls = 1 + random.below(4); calls > 0; --calls) {
            give(settings.length / 4);
            static_cast<void>(watched.get_pending_transitions());
            static_cast<void>(watched.get_pending_transitions());
        }
        std::string what = detail::hand_over_fault<S>(submitted, watched.taken);
        if (!what.empty())
            return {false, "get_pending_transitions failed when it was called repeatedly: " + what};

        submitted.clear();
        machine = detail::new_machine<S>();
        watched = Watched{machine.get()};
        detail::Alone<Watched> network;
        Options<Watched> options;
        Replica<detail::Alone<Watched>, Watched> replica(ReplicaId{1}, {}, network, watched,
                                                         no_storage, options);
        Time now{};
        for (int poll = 0; poll < 12; ++poll) {
            if (random.one_in(2)) give(settings.length / 4);
            now += options.election_timeout_range.max;
            for (Time due = replica.poll(now); due <= now;) due = replica.poll(now);
        }
        replica.poll(now);
        what = detail::hand_over_fault<S>(submitted, watched.taken);
        if (!what.empty())
            return {false, "get_pending_transitions failed when a replica called it: " + what};
        for (const T& transition : submitted) {
            std::int64_t finals = 0;
            for (const auto& reported : watched.states) {
                bool is_final = reported.second != TransitionState::queued &&
                                reported.second != TransitionState::committed;
                finals += is_final && reported.first == transition.get_id() ? 1 : 0;
            }
            if (finals != 1)
                return {false, "A replica reported " + std::to_string(finals) +
                                   " final states for " + Traits::show(transition) +
                                   ": the same id was used twice"};
        }
    }
    return detail::verdict_of("check_pending", number > 0, std::to_string(number) + " transitions");
}

}  // namespace little_raft::testing
