// Knows what each simulated machine should be and should answer, from machines of its own that
// apply the committed log without snapshots and crashes.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../model/machine_comparison.hpp"
#include "../model/step_recorder.hpp"
#include "../model/subject.hpp"
#include "../values/apply_result.hpp"
#include "diagnosis.hpp"
#include "history.hpp"
#include "invariants.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

template <class S>
class MachineOracle {
 public:
    using Traits = SubjectTraits<S>;
    using T = typename Traits::T;

    explicit MachineOracle([[maybe_unused]] std::size_t replicas) {
        if constexpr (Traits::digests) {
            model_.machine.reset(new typename Traits::M(Traits::machine()));
            model_.digests.push_back(S::digest(*model_.machine));
        } else {
            shadows_.resize(replicas);
        }
    }

    /// Its state must be that of a machine that applied what is committed up to there.
    void check_machine(detail::SimulationState<S>& s, std::size_t i) {
        auto& machine = s.nodes[i].machine;
        machine.touched = false;
        Index index = s.status(i).last_applied;
        s.ghost.require(
            Law::state_machine_safety, machine.applied_hash == s.ghost.applied_hash(index),
            "a state machine did not apply exactly the committed transitions in order", i);
        if constexpr (Traits::digests) {
            while (model_.digests.size() <= s.ghost.committed().size()) {
                apply_to(s, *model_.machine, Index{model_.digests.size()});
                model_.digests.push_back(S::digest(*model_.machine));
            }
            s.ghost.require(Law::state_machine_safety,
                            machine.inside ||
                                S::digest(*machine.machine) == model_.digests[as_size(index.value)],
                            detail::wrong_state, i);
        } else {
            Shadow& shadow = shadows_[i];
            if (!shadow.machine || shadow.index > index) {
                shadow.machine.reset(new typename Traits::M(Traits::machine()));
                shadow.index = {};
            }
            while (shadow.index < index) apply_to(s, *shadow.machine, ++shadow.index);
            s.ghost.require(Law::state_machine_safety,
                            machine.inside || Traits::equal(*machine.machine, *shadow.machine),
                            detail::wrong_state, i);
        }
        if (s.recorder.is_on() && s.failure()) show_states(s, i, index);
        if constexpr (Traits::compares_results) check_results(s, i, index);
        if constexpr (Traits::observes) check_answers(s, i);
        if constexpr (Traits::has_invariant) {
            std::string broken;
            if (!machine.inside) broken = S::invariant(*machine.machine);
            ++s.coverage()[Law::own_invariant];
            if (!broken.empty()) {
                s.ghost.fail(Law::own_invariant, std::move(broken), i);
                if (s.recorder.is_on() && s.failure()->law == Law::own_invariant)
                    show_states(s, i, index);
            }
        }
    }

    /// The answers again, from the clients' side, which knows nothing of logs. It finds words for
    /// an answer that was seen to be wrong, too.
    void judge_history([[maybe_unused]] detail::SimulationState<S>& s) {
        if constexpr (MachineModel<S>::is_possible) {
            bool wants_words =
                s.recorder.is_on() && s.failure() && s.failure()->law == Law::linearizability;
            if (s.failure() && !wants_words) return;
            Linearizability found = s.clients.explain(s.clients.history());
            if (s.failure()) {
                if (found.verdict == Verdict::not_linearizable) s.ghost.explain(found.text);
                return;
            }
            ++s.coverage()[Law::linearizability];
            // The search takes the word of the subject's `equal` and of copies for what a state is.
            // An order that holds without them refutes it.
            bool is_settled = found.verdict == Verdict::linearizable ||
                              (found.verdict == Verdict::not_linearizable && !log_explains(s));
            ++s.coverage()[is_settled ? Event::history_decided : Event::history_undecided];
            if (!is_settled || found.verdict == Verdict::linearizable) return;
            s.ghost.fail(Law::linearizability,
                         "no sequential order of the transitions explains all results", 0);
            s.ghost.explain(found.text);
        }
    }

    /// Replica i has applied a transition. The next check_machine() for it compares the result.
    void note_result(std::size_t i, std::uint64_t number, ApplyResult result) {
        unchecked_results_.push_back({i, number, std::move(result)});
    }

    std::vector<std::uint64_t> answered_now;  ///< The transitions that this poll has answered.

 private:
    /// One machine that applies everything that commits; its digests tell what each state should
    /// be.
    struct Model {
        std::unique_ptr<typename Traits::M> machine;
        std::vector<std::uint64_t> digests;  // After each index.
        Model() = default;
        Model(const Model& other) : digests(other.digests) {
            if (other.machine) machine = std::make_unique<typename Traits::M>(*other.machine);
        }
    };

    /// Without digests: a machine beside each replica's.
    struct Shadow {
        std::unique_ptr<typename Traits::M> machine;
        Index index;
        Shadow() = default;
        Shadow(const Shadow& other) : index(other.index) {
            if (other.machine) machine = std::make_unique<typename Traits::M>(*other.machine);
        }
        Shadow(Shadow&&) = default;
    };

    struct ReplicaResult {
        std::size_t replica = 0;
        std::uint64_t number = 0;
        ApplyResult result;
    };

    /// Tells what the machine's state is, what it should be, and why the two may differ.
    void show_states(detail::SimulationState<S>& s, std::size_t i, Index index) {
        const detail::Diagnosis<S> diagnosis(s, index);
        std::string text;
        if constexpr (Traits::shows_machine || Traits::has_state) {
            const auto& actual = *s.nodes[i].machine.machine;
            const auto expected = diagnosis.correct_machine();
            const std::string is = Traits::show_state(actual);
            const std::string should_be = Traits::show_state(*expected);
            text = "State of " + detail::replica_name(i) + ": " + abridged(is, printed_state_max) +
                   "\nExpected state:     " + abridged(should_be, printed_state_max) + '\n' +
                   state_difference_line<S>(actual, *expected, is, should_be);
        }
        if (s.failure()->detail == detail::wrong_state)
            text += "Likely cause: " + diagnosis.likely_cause(s.nodes[i].machine.restored) + '\n';
        if (!text.empty()) s.ghost.explain(std::move(text));
    }

    void apply_to(detail::SimulationState<S>& s, typename Traits::M& machine, Index index) {
        std::uint64_t number = s.ghost.committed_at(index).mark.number;
        if (is_hidden(number)) return;
        if constexpr (Traits::compares_results) {
            expected_results_.try_emplace(
                number, Traits::apply_for_result(machine, s.clients.transition(number),
                                                 s.ghost.position_of(index)));
        } else {
            Traits::apply(machine, s.clients.transition(number), s.ghost.position_of(index));
        }
        if constexpr (Traits::observes) {
            if (expected_.size() <= number) expected_.resize(as_size(number + 1));
            if (!expected_[as_size(number)])
                expected_[as_size(number)] = S::observe(machine, s.clients.transition(number));
        }
    }

    void check_results(detail::SimulationState<S>& s, std::size_t i, Index index) {
        for (const auto& [replica, number, result] : unchecked_results_) {
            const auto expected = expected_results_.find(number);
            if (replica != i || expected == expected_results_.end() || s.failure()) continue;
            const auto difference = result.difference_from(expected->second);
            s.ghost.require(Law::state_machine_safety, !difference, detail::wrong_result, i);
            if (!difference || !s.recorder.is_on()) continue;
            const detail::Diagnosis<S> diagnosis(s, index);
            s.ghost.explain(result_line(Traits::show(s.clients.transition(number)), *difference) +
                            "Likely cause: " +
                            diagnosis.likely_cause_of_result(s.nodes[i].machine.restored) + '\n');
        }
        std::erase_if(unchecked_results_,
                      [i](const ReplicaResult& one) { return one.replica == i; });
    }

    void check_answers([[maybe_unused]] detail::SimulationState<S>& s, std::size_t i) {
        for (std::uint64_t number : answered_now) {
            if constexpr (std::equality_comparable<AnswerOf<S>>) {
                s.ghost.require(
                    Law::linearizability,
                    s.clients.calls()[as_size(number)].answer == expected_[as_size(number)],
                    "a result differs from that of a single state machine that applies the "
                    "committed log in order",
                    i);
            }
        }
        answered_now.clear();
    }

    /// Whether the order of the committed log explains all answers.
    bool log_explains(detail::SimulationState<S>& s) const {
        std::unique_ptr<typename Traits::M> machine(new typename Traits::M(Traits::machine()));
        std::uint64_t latest_call = 0;
        std::size_t answers = 0;
        Index index;
        for (const Committed& entry : s.ghost.committed()) {
            ++index;
            if (is_hidden(entry.mark.number)) continue;
            const ClientCall<S>& call = s.clients.calls()[as_size(entry.mark.number)];
            const T& transition = s.clients.transition(entry.mark.number);
            Traits::apply(*machine, transition, {entry.mark.term, index});
            latest_call = (std::max)(latest_call, call.invoked);
            if (call.refused) return false;
            if (!call.answered) continue;
            ++answers;
            bool is_right = Traits::observe(std::as_const(*machine), transition) == *call.answer;
            if (!is_right || *call.answered < latest_call) return false;
        }
        auto is_answered = [](const ClientCall<S>& call) { return call.answered.has_value(); };
        return answers == static_cast<std::size_t>(std::count_if(
                              s.clients.calls().begin() + 1, s.clients.calls().end(), is_answered));
    }

    std::vector<std::optional<AnswerOf<S>>> expected_;
    std::map<std::uint64_t, ApplyResult> expected_results_;  // By transition number.
    std::vector<ReplicaResult> unchecked_results_;
    Model model_;
    std::vector<Shadow> shadows_;
};

}  // namespace little_raft::testing::detail
