// Checks whether a state machine behaves differently while a client waits for a transition.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "../model/subject.hpp"
#include "../util/random.hpp"
#include "contract_basics.hpp"

namespace little_raft::testing::detail {

/// Two state machines get the same calls from a replica, but only the first one gets raft_submit.
/// Both apply what the first one returns from get_pending_transitions, so a state machine may delay
/// or renumber its transitions.
template <class S>
class WaitingClientTrial {
 public:
    using Traits = SubjectTraits<S>;
    using T = typename Traits::T;

    explicit WaitingClientTrial(std::uint64_t seed) : random_(seed) {}

    /// Submits a few transitions, and takes each of them to a final state.
    void step() {
        for (std::uint64_t left = 1 + random_.below(2); left > 0; --left) submit();
        for (std::vector<T> taken = take(); !taken.empty(); taken = take()) {
            differed_before_outcome = differed_before_outcome || !agree();
            if (const T foreign = draw(); random_.one_in(3) && is_new(foreign)) apply(foreign);
            for (const T& transition : taken) end(transition);
        }
        has_compared = has_compared || held_back_ <= 0;
        differs = result_differs_ || !agree();
        ++steps;
    }

    std::string trace;
    std::uint64_t steps = 0;
    bool has_compared = false;
    bool differs = false;
    bool differed_before_outcome = false;

 private:
    T draw() {
        Traits::await_state(*twin_);
        return Traits::transition(random_, ++number_, {}, twin_.get());
    }

    /// Remembers the id, because rc::Arbitrary may repeat it.
    bool is_new(const T& transition) {
        ids_.push_back(transition.get_id());
        return std::count(ids_.begin(), ids_.end(), transition.get_id()) == 1;
    }

    void submit() {
        const T transition = draw();
        if (!is_new(transition)) return;
        note("raft_submit", transition);
        Traits::await_state(*asked_);
        S::raft_submit(*asked_, transition);
        ++held_back_;
    }

    std::vector<T> take() {
        if (held_back_ <= 0) return {};
        std::vector<T> taken;
        // The second call empties a vector that the machine returns by reference.
        for (int call = 0; call < 2; ++call) {
            static_cast<void>(twin_->get_pending_transitions());
            for (const T& transition : asked_->get_pending_transitions()) {
                taken.push_back(transition);
                ids_.push_back(transition.get_id());
                --held_back_;
            }
        }
        return taken;
    }

    void end(const T& transition) {
        if (random_.one_in(6)) {
            note("abandoned_not_leader", transition);
            return report(transition, TransitionState::abandoned_not_leader);
        }
        report(transition, TransitionState::queued);
        if (random_.one_in(6)) {
            note("abandoned_conflict_with_leader", transition);
            return report(transition, TransitionState::abandoned_conflict_with_leader);
        }
        report(transition, TransitionState::committed);
        apply(transition);
    }

    void report(const T& transition, TransitionState state) {
        for (auto* machine : {asked_.get(), twin_.get()})
            machine->register_transition_state(transition.get_id(), state);
    }

    void apply(const T& transition) {
        note("apply_transition", transition);
        ++index_;
        const LogPosition at{Term{1}, index_};
        const ApplyResult asked = apply_as_follower<S>(*asked_, transition, at);
        const ApplyResult twin = apply_as_follower<S>(*twin_, transition, at);
        const ApplyResult control = apply_as_follower<S>(*control_, transition, at);
        const auto difference = asked.difference_from(twin);
        if (!difference || twin.difference_from(control)) return;
        trace += result_line(Traits::show(transition), *difference);
        result_differs_ = true;
    }

    /// The comparison may include the pending list, so that list must be empty. If the two machines
    /// without clients differ, the mistake is of another kind, which other checks explain.
    bool agree() const {
        for (auto* machine : {asked_.get(), twin_.get(), control_.get()})
            Traits::await_state(*machine);
        return held_back_ > 0 || Traits::equal(*asked_, *twin_) ||
               !Traits::equal(*twin_, *control_);
    }

    void note(const std::string& call, const T& transition) {
        trace += "    " + call + ": " + Traits::show(transition) + '\n';
    }

    Random random_;
    std::unique_ptr<typename Traits::M> asked_ = new_machine<S>();
    std::unique_ptr<typename Traits::M> twin_ = new_machine<S>();
    std::unique_ptr<typename Traits::M> control_ = new_machine<S>();
    std::vector<typename Traits::Id> ids_;
    std::int64_t held_back_ = 0;
    std::uint64_t number_ = 0;
    Index index_;
    bool result_differs_ = false;
};

/// Whether new machines give the same id to different transitions, as a counter does.
template <class S>
bool repeats_ids_after_restart(Random& random) {
    std::vector<typename SubjectTraits<S>::Id> given, taken;
    for (std::uint64_t number = 1; number <= 2; ++number) {
        const auto machine = new_machine<S>();
        const auto transition = SubjectTraits<S>::transition(random, number);
        given.push_back(transition.get_id());
        S::raft_submit(*machine, transition);
        const auto pending = machine->get_pending_transitions();
        if (pending.empty()) return false;
        taken.push_back(pending.back().get_id());
    }
    return taken[0] == taken[1] && !(given[0] == given[1]);
}

template <class S>
WaitingClientTrial<S> run_with_clients(std::uint64_t seed, std::uint64_t steps) {
    WaitingClientTrial<S> trial(seed);
    for (; steps > 0 && !trial.differs; --steps) trial.step();
    return trial;
}

/// A difference that comes from a clock or from chance does not repeat at the same step.
template <class S>
bool difference_repeats(const WaitingClientTrial<S>& first, std::uint64_t seed,
                        std::uint64_t steps) {
    constexpr int attempts = 8;
    for (int attempt = 0; attempt < attempts; ++attempt) {
        const auto again = run_with_clients<S>(seed, steps);
        if (!again.differs || again.steps != first.steps) return false;
    }
    return true;
}

inline constexpr const char* client_changes_state =
    "A state machine with waiting clients reaches a different state or result than one without "
    "clients.\nLikely cause: raft_submit changes the state, or apply_transition or "
    "register_transition_state changes it differently when a client waits. The client exists on "
    "only one replica, so the replicas would diverge. Also check that the subject compares only "
    "replicated members. The calls:\n";

template <class S>
Check run_waiting_client_trials(std::uint64_t seed) {
    constexpr std::uint64_t steps_max = 30;
    Random random(seed);
    if (repeats_ids_after_restart<S>(random))
        return {
            false,
            "Two fresh state machines gave the same id to different transitions. Ids must be "
            "unique across replicas and restarts, or a client may receive the result of another "
            "transition. If your application gives each start its own range of ids, do the "
            "same in the subject's machine().\n"};
    bool has_compared = false;
    // Short trials come first, so a failure needs no shrinking.
    for (std::uint64_t steps = 1; steps <= steps_max; ++steps) {
        const auto trial = run_with_clients<S>(mix(seed, steps), steps);
        has_compared = has_compared || trial.has_compared;
        if (!trial.differs || !difference_repeats(trial, mix(seed, steps), steps)) continue;
        if (SubjectTraits<S>::has_state || !trial.differed_before_outcome)
            return {false, client_changes_state + trial.trace};
        return {false,
                "Waiting clients could not be tested, because raft_submit alone makes two state "
                "machines differ. It must not change the replicated state, and the subject must "
                "compare only that state.\n"};
    }
    if (has_compared) return {};
    return {false,
            "Waiting clients could not be tested, because get_pending_transitions held back or "
            "lost what raft_submit added. If the state machine holds transitions back on purpose, "
            "let raft_submit release them, or remove raft_submit from the subject.\n"};
}

inline constexpr const char* client_trial_threw = "The test of waiting clients failed: ";

/// The text of a passing result is empty.
template <class S>
Check check_waiting_clients(std::uint64_t seed) {
    Check check;
    if (auto error = thrown_by([&] { check = run_waiting_client_trials<S>(seed); }))
        return {false, client_trial_threw + *error + '\n'};
    return check;
}

}  // namespace little_raft::testing::detail
