// Finds the likely cause of a wrong state or result by experimenting on fresh state machines.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "../model/replay_probe.hpp"
#include "../model/subject.hpp"
#include "invariants.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

template <class S>
struct SimulationState;

inline constexpr const char* wrong_state =
    "the state machine's state differs from the result of applying its log";
inline constexpr const char* wrong_result =
    "apply_transition returned a different result than on a state machine that applied the same "
    "log";

/// Examines the machine of a replica that has applied the committed log up to `applied`.
template <class S>
class Diagnosis {
 public:
    using Traits = SubjectTraits<S>;
    using M = typename Traits::M;
    using Saved = typename Traits::Saved;

    Diagnosis(const SimulationState<S>& shared, Index applied) : s_(shared), applied_(applied) {}

    /// A new machine that has applied the same log, without snapshots.
    std::unique_ptr<M> correct_machine() const {
        std::unique_ptr<M> machine(new M(Traits::machine()));
        catch_up(*machine, Index{});
        return machine;
    }

    /// `restored` is the last snapshot from which the faulty state machine was restored, if any.
    std::string likely_cause(const std::optional<Saved>& restored) const {
        if (const auto machine = correct_machine(); !Traits::equal(*machine, *machine)) {
            return "the state is not equal to itself. Look for a NaN, which never compares equal, "
                   "or for a mistake in the comparison.";
        }
        return is_deterministic() ? deterministic_cause(restored) : not_deterministic;
    }

    /// The same for a wrong result of a state machine whose state appears to be correct.
    std::string likely_cause_of_result(const std::optional<Saved>& restored) const {
        if (!is_deterministic()) return not_deterministic;
        if (restored)
            return "the result depends on something that the snapshot does not restore and the "
                   "subject does not compare, such as a member or the iteration order of a hash "
                   "table.";
        return "the result depends on more than the applied transitions. Check whether another "
               "call, such as register_transition_state or create_snapshot, influences it.";
    }

 private:
    std::string deterministic_cause(const std::optional<Saved>& restored) const {
        if (!restored) {
            return "the state depends on more than the applied transitions. Check whether another "
                   "call, such as register_transition_state or create_snapshot, changes it, and "
                   "whether the subject compares members that are not replicated.";
        }
        std::string given = "The state machine was restored from the snapshot up to index " +
                            std::to_string(restored->last_included.index.value) + '.';
        if constexpr (Traits::snapshotting && !Traits::streams) {
            if (restores_new_machine(*restored)) {
                return "set_snapshot keeps part of the old state instead of replacing all of it. " +
                       given +
                       " A fresh state machine reaches the correct state from that snapshot.";
            }
            return "create_snapshot omits part of the state, or set_snapshot does not restore "
                   "it. " +
                   given + " A fresh state machine also reaches a wrong state from that snapshot." +
                   (Traits::keeps_snapshot ? " Also check that get_snapshot returns the saved data "
                                             "rather than the current state."
                                           : "");
        } else {
            return "a snapshot is not saved, transferred or restored completely. " + given;
        }
    }

    void catch_up(M& machine, Index index) const {
        while (index < applied_) {
            std::uint64_t number = s_.ghost.committed_at(++index).mark.number;
            if (!is_hidden(number))
                Traits::apply(machine, s_.clients.transition(number), s_.ghost.position_of(index));
        }
    }

    bool is_deterministic() const {
        PositionedLog<S> log;
        for (Index index{1}; index <= applied_; ++index) {
            const std::uint64_t number = s_.ghost.committed_at(index).mark.number;
            if (!is_hidden(number))
                log.emplace_back(s_.clients.transition(number), s_.ghost.position_of(index));
        }
        ReplayProbe probe;
        probe.keep<S>(log);
        return !probe.differs_sometimes();
    }

    bool restores_new_machine(const Saved& snapshot) const requires Traits::snapshotting {
        std::unique_ptr<M> machine(new M(Traits::machine()));
        Traits::await_state(*machine);
        Traits::restore(*machine, snapshot);
        catch_up(*machine, snapshot.last_included.index);
        return Traits::equal(*machine, *correct_machine());
    }

    const SimulationState<S>& s_;
    Index applied_;
};

}  // namespace little_raft::testing::detail
