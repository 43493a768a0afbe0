// The clients of a simulated cluster: the transitions that they propose, and the answers that they
// get. The kit knows each transition by a number, which counts from 1.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "../invariants/history.hpp"
#include "../invariants/invariants.hpp"
#include "../model/schedule.hpp"
#include "../model/subject.hpp"
#include "../util/random.hpp"
#include "committed_machine.hpp"
#include "fingerprint.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

template <class S>
class SimulatedClients {
 public:
    using Traits = SubjectTraits<S>;
    using T = typename Traits::T;
    using Id = typename Traits::Id;
    using Config = typename Traits::Config;
    using Entry = little_raft::Entry<T, Config>;

    /// `choices` selects the first transitions; the others follow from the seed.
    SimulatedClients(std::uint64_t seed, std::vector<TransitionChoice> choices)
        : seed_(seed), choices_(std::move(choices)), calls_(1) {}

    /// Generates transition 0, a placeholder that is never proposed. Call it once, before anything
    /// else.
    void start() { transitions_.push_back(T{draw(0, nullptr)}); }

    /// Draws a transition for replica i, and returns its number.
    std::uint64_t new_transition(Ghost& ghost, std::size_t i) {
        std::uint64_t number = ghost.proposed(i);
        const Index committed{ghost.committed().size()};
        const typename Traits::M* state = nullptr;
        if constexpr (Traits::sees_state) state = &committed_.at(committed, ghost, transitions_);
        T transition = draw(number, state);
        for (std::uint64_t k = 0; is_known(transition.get_id()) && k < 100; ++k)
            transition = draw(mix(number, k), state);
        const bool had_failed = ghost.failure().has_value();
        ghost.require(Law::committed_once, !is_known(transition.get_id()),
                      "the subject keeps generating the same transition id", i);
        if (ghost.failure() && !had_failed) {
            ghost.explain(
                "Likely cause: get_id() is not unique. Derive it from the number that is passed to "
                "the subject's transition or generator function.\n");
        }
        if constexpr (std::is_integral_v<Id>) {
            highest_id_ =
                number == 1 ? transition.get_id() : (std::max)(highest_id_, transition.get_id());
        }
        if constexpr (Traits::sees_state) drawn_at_.push_back(committed);
        transitions_.push_back(std::move(transition));
        calls_.push_back({number, ++moment_, std::nullopt, std::nullopt, false, false});
        return number;
    }

    /// Counts a membership change request, and returns its number.
    std::uint64_t new_change() { return ++changes_; }
    std::uint64_t changes() const { return changes_; }

    // ----- The outcome of a call

    void set_taken(std::uint64_t number) { calls_[as_size(number)].taken = true; }
    void set_refused(std::uint64_t number, bool refused) {
        calls_[as_size(number)].refused = refused;
    }
    /// `machine` has just applied the transition.
    void answer(std::uint64_t number, [[maybe_unused]] typename Traits::M& machine) {
        ClientCall<S>& call = calls_[as_size(number)];
        call.answered = ++moment_;
        if constexpr (Traits::observes) call.answer = S::observe(machine, transition(number));
    }

    /// Indexed by transition number, so the first element is a placeholder.
    const std::vector<ClientCall<S>>& calls() const { return calls_; }
    std::vector<ClientCall<S>> history() const { return {calls_.begin() + 1, calls_.end()}; }

    /// Checks these calls for linearizability, with the state machine itself as the model.
    /// Precondition: MachineModel<S>::is_possible.
    Linearizability explain(const std::vector<ClientCall<S>>& history) const {
        // Many schedules end without an answer, and that is no reason to doubt them.
        auto is_answered = [](const ClientCall<S>& call) { return call.answered.has_value(); };
        if (std::none_of(history.begin(), history.end(), is_answered))
            return {.verdict = Verdict::linearizable, .text = "linearizable"};
        // This budget is ample for a correct history, in which the search rarely backtracks.
        return check_history<S>(history, transitions_, {.steps = 20'000});
    }

    // ----- Transitions and their numbers

    const T& transition(std::uint64_t number) const { return transitions_[as_size(number)]; }
    const std::vector<T>& transitions() const { return transitions_; }
    /// For a state-dependent generator, the commit index at which each transition was generated.
    const std::vector<Index>& drawn_at() const { return drawn_at_; }

    /// Maps an id to its transition number. Most ids are the number plus a constant, which is tried
    /// first.
    std::uint64_t number_of(const Id& id) const {
        if constexpr (std::is_integral_v<Id>) {
            auto guess = static_cast<std::uint64_t>(id) -
                         static_cast<std::uint64_t>(transitions_[0].get_id());
            if (guess > 0 && guess < transitions_.size() &&
                transitions_[as_size(guess)].get_id() == id)
                return guess;
        }
        for (std::size_t k = transitions_.size(); k > 1; --k) {
            if (transitions_[k - 1].get_id() == id) return k - 1;
        }
        return unknown_number;
    }

    std::uint64_t number_of(const Entry& entry) const {
        if (const T* transition = std::get_if<T>(&entry.command))
            return number_of(transition->get_id());
        return number_of_config(*std::get_if<Config>(&entry.command));
    }

    /// Hashes each entry by its number.
    std::uint64_t hash_of_body(const typename Traits::Message& message) const {
        return Fingerprint::hash_of_body(message,
                                         [this](const Entry& entry) { return number_of(entry); });
    }

 private:
    static std::uint64_t number_of_config(const Noop&) { return noop_number; }
    static std::uint64_t number_of_config(const Membership& membership) {
        return detail::number_of(membership);
    }

    T draw(std::uint64_t number, const typename Traits::M* state) {
        if (number > 0 && number <= choices_.size()) {
            const TransitionChoice& choice = choices_[as_size(number - 1)];
            Random random(choice.seed);
            return Traits::transition(random, number, choice.shrinks, state);
        }
        Random random(mix(seed_, number));
        return Traits::transition(random, number, {}, state);
    }

    /// An id above all earlier ids is new, so rising ids need no search.
    bool is_known(const Id& id) const {
        if constexpr (std::is_integral_v<Id>) {
            if (transitions_.size() > 1 && id > highest_id_) return false;
        }
        return transitions_.size() > 1 && number_of(id) != unknown_number;
    }

    std::uint64_t seed_;
    std::vector<TransitionChoice> choices_;  // For transitions 1, 2, and so on.
    std::vector<T> transitions_;             // Indexed by transition number.
    std::vector<ClientCall<S>> calls_;       // Indexed by transition number.
    std::uint64_t moment_ = 0;               // Logical time of the last call or answer.
    std::conditional_t<std::is_integral_v<Id>, Id, std::monostate> highest_id_{};
    std::uint64_t changes_ = 0;
    CommittedMachine<S> committed_;
    std::vector<Index> drawn_at_;
};

}  // namespace little_raft::testing::detail
