// A state machine outside the simulated cluster that applies the committed log. Generators choose
// values from its state, and it reveals which transitions changed the state.
#pragma once

#include <memory>
#include <vector>

#include "../invariants/invariants.hpp"
#include "../model/subject.hpp"
#include "../values/printed.hpp"

namespace little_raft::testing::detail {

template <class S>
class CommittedMachine {
 public:
    using Traits = SubjectTraits<S>;
    using M = typename Traits::M;

    CommittedMachine() = default;
    /// A user's state machine need not be copyable, so the copy starts empty and replays the log.
    CommittedMachine(const CommittedMachine&) {}
    CommittedMachine& operator=(const CommittedMachine&) = delete;

    /// Returns the state after entry `index`, which must not decrease between calls. `transitions`
    /// is indexed by transition number.
    const M& at(Index index, const Ghost& ghost,
                const std::vector<typename Traits::T>& transitions) {
        if (!machine_) machine_.reset(new M(Traits::machine()));
        while (applied_ < index) {
            const std::uint64_t number = ghost.committed_at(++applied_).mark.number;
            if (!is_hidden(number))
                Traits::apply(*machine_, transitions[as_size(number)], ghost.position_of(applied_));
        }
        Traits::await_state(*machine_);
        return *machine_;
    }

 private:
    std::unique_ptr<M> machine_;
    Index applied_;
};

/// Counts the transitions of a successful run that changed the state, by comparing two state
/// machines of which one is a single transition behind.
template <class S>
void count_changes(const Ghost& ghost, const std::vector<typename SubjectTraits<S>::T>& transitions,
                   ChangeCounts& counts) {
    CommittedMachine<S> before, after;
    for (Index index{1}; index.value <= ghost.committed().size(); ++index) {
        const std::uint64_t number = ghost.committed_at(index).mark.number;
        if (is_hidden(number)) continue;
        counts.count(detail::held_alternative(transitions[as_size(number)]),
                     !SubjectTraits<S>::equal(before.at(index - 1, ghost, transitions),
                                              after.at(index, ghost, transitions)));
    }
}

}  // namespace little_raft::testing::detail
