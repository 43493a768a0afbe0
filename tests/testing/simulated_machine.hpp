// The state machine that a simulated replica is given: the user's, with an eye on every call.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "conduct.hpp"
#include "history.hpp"
#include "inspect.hpp"
#include "invariants.hpp"
#include "little_raft.hpp"
#include "narration.hpp"
#include "record.hpp"
#include "subject.hpp"

namespace little_raft::testing {

template <class S>
class Simulator;

/// A read is known by its number alone: what it would see follows from when it is answered.
struct SimulatedRead {
    std::uint64_t number = 0;
};

/// Wraps the user's machine: keeps what it is to propose and to read, tells the ghost what it is
/// told.
template <class S>
struct SimulatedMachineBase {
    using Traits = SubjectTraits<S>;
    using Saved = typename Traits::Saved;
    using Transition = typename Traits::T;
    using Read = SimulatedRead;

    Simulator<S>* simulator = nullptr;
    std::size_t node = 0;
    std::unique_ptr<typename Traits::M> machine;  // Gone with its process.
    std::vector<std::uint64_t> pending;           // By their numbers.
    std::vector<Read> reads;                      // Not taken yet.
    std::uint64_t applied_hash = 0;               // Of the numbers of all that it applied.
    bool touched = false;                         // Its state changed since it was last compared.
    std::optional<Saved> saved;                   // On disk.

    void register_transition_state(const typename Traits::Id& id, TransitionState state);
    void apply_transition(const Transition& transition);
    std::vector<Transition> get_pending_transitions();
    std::vector<Read> get_pending_reads();
    void apply_read(const Read& read);
    void abandon_read(const Read& read);
};

template <class S, bool snapshotting = SubjectTraits<S>::snapshotting>
struct SimulatedMachine : SimulatedMachineBase<S> {};

template <class S>
struct SimulatedMachine<S, true> : SimulatedMachineBase<S> {
    using SnapshotData = typename SubjectTraits<S>::D;
    using Saved = typename SubjectTraits<S>::Saved;

    std::optional<Saved> get_snapshot() { return this->saved; }
    /// `membership` is there where members change.
    SnapshotData create_snapshot(Index last_included_index, Term last_included_term,
                                 const auto&... membership);
    void set_snapshot(const Saved& snapshot);
    void check_saved();
};

// ----- What it does ------------------------------------------------------------------------------

template <class S>
void SimulatedMachineBase<S>::register_transition_state(const typename Traits::Id& id,
                                                        TransitionState state) {
    Simulator<S>& s = *simulator;
    if (s.nodes_[node].dead) return;
    machine->register_transition_state(id, state);
    std::uint64_t number = s.number_of(id);
    s.trace(number * 16 + static_cast<std::uint64_t>(state));
    s.ghost_.reported(node, number, state);
    if (s.record_) {
        s.note(Record::What::state, node,
               "transition " + std::to_string(number) + ": " + Narration<S>::name_of(state));
    }
    if (number == noop_number || number >= s.calls_.size()) return;
    const Fate& fate = s.ghost_.fates()[number];
    if (fate.replica != node || fate.incarnation != s.ghost_.incarnation(node)) return;
    ClientCall<S>& call = s.calls_[number];
    call.refused = fate.is_abandoned();
    if (state == TransitionState::applied) {
        call.answered = ++s.moment_;
        if constexpr (Traits::observes) {
            call.answer = S::observe(*machine, s.transitions_[number]);
            s.oracle_.answered_now.push_back(number);
        }
    }
}

template <class S>
void SimulatedMachineBase<S>::apply_transition(const Transition& transition) {
    Simulator<S>& s = *simulator;
    if (s.nodes_[node].dead) return;
    machine->apply_transition(transition);
    if (s.work_) s.work_->applies(node);
    std::uint64_t number = s.number_of(transition.get_id());
    if constexpr (std::equality_comparable<Transition>) {
        bool same = number != unknown_number && transition == s.transitions_[number];
        s.ghost_.require(Law::state_machine_safety, same,
                         "what is applied is not what was proposed", node);
    }
    applied_hash = mix(applied_hash, number);
    touched = true;
    s.trace(number);
    ++s.coverage()[Event::apply];
    if (s.record_) s.note(Record::What::apply, node, Traits::show(transition));
}

template <class S>
auto SimulatedMachineBase<S>::get_pending_transitions() -> std::vector<Transition> {
    std::vector<Transition> taken;
    if (pending.empty()) return taken;
    for (std::uint64_t number : pending) {
        taken.push_back(simulator->transitions_[number]);
        simulator->ghost_.taken(number);
        simulator->calls_[number].taken = true;
    }
    pending.clear();
    return taken;
}

template <class S>
auto SimulatedMachineBase<S>::get_pending_reads() -> std::vector<Read> {
    for (const Read& read : reads) simulator->ghost_.read_taken(read.number);
    if (!reads.empty()) Conduct<S>(*simulator).takes_reads(node);
    return std::exchange(reads, {});
}

template <class S>
void SimulatedMachineBase<S>::apply_read(const Read& read) {
    Simulator<S>& s = *simulator;
    if (s.nodes_[node].dead) return;
    Conduct<S>(s).answers_read(node);
    s.ghost_.read_ended(node, read.number, s.status(node).last_applied);
    s.trace(read.number * 16 + 8);
    if (s.record_) {
        s.note(Record::What::read, node,
               "read " + std::to_string(read.number) + " sees up to " +
                   std::to_string(s.status(node).last_applied.value));
    }
}

template <class S>
void SimulatedMachineBase<S>::abandon_read(const Read& read) {
    Simulator<S>& s = *simulator;
    if (s.nodes_[node].dead) return;
    s.ghost_.read_ended(node, read.number, std::nullopt);
    s.trace(read.number * 16 + 9);
    if (s.record_)
        s.note(Record::What::read, node, "read " + std::to_string(read.number) + " is abandoned");
}

template <class S>
auto SimulatedMachine<S, true>::create_snapshot(Index last_included_index, Term last_included_term,
                                                const auto&... membership) -> SnapshotData {
    Simulator<S>& s = *this->simulator;
    SnapshotData data;
    if constexpr (SubjectTraits<S>::keeps_membership) {
        data =
            this->machine->create_snapshot(last_included_index, last_included_term, membership...);
    } else {
        data = this->machine->create_snapshot(last_included_index, last_included_term);
    }
    if (s.nodes_[this->node].dead) return data;
    if (s.work_) s.work_->saves(this->node);
    this->saved = Saved{{last_included_term, last_included_index}, data, membership...};
    (s.ghost_.snapshot_taken(last_included_index, membership), ...);
    check_saved();
    ++s.coverage()[Event::snapshot_created];
    if (s.record_) {
        s.note(Record::What::snapshot, this->node,
               "saves a snapshot up to " + std::to_string(last_included_index.value));
    }
    return data;
}

template <class S>
void SimulatedMachine<S, true>::set_snapshot(const Saved& snapshot) {
    Simulator<S>& s = *this->simulator;
    if (s.nodes_[this->node].dead) return;
    if (s.work_) s.work_->saves(this->node);
    if constexpr (std::is_same_v<typename SubjectTraits<S>::Given, Saved>) {
        this->machine->set_snapshot(snapshot);
    } else {
        this->machine->set_snapshot({snapshot.last_included, snapshot.data});
    }
    this->touched = true;
    if (snapshot.last_included.index.value > s.ghost_.committed().size()) {
        return s.ghost_.fail(Law::state_machine_safety,
                             "a snapshot of what is not committed is installed", this->node);
    }
    this->applied_hash = s.ghost_.applied_hash(snapshot.last_included.index);
    this->saved = snapshot;
    check_saved();
    if (s.nodes_[this->node].booting) return;
    s.ghost_.installed(this->node);
    ++s.coverage()[Event::snapshot_installed];
    if (s.record_) {
        s.note(Record::What::install, this->node,
               "installs a snapshot up to " + std::to_string(snapshot.last_included.index.value));
    }
}

template <class S>
void SimulatedMachine<S, true>::check_saved() {
    auto given = this->machine->get_snapshot();
    bool same = given && given->last_included == this->saved->last_included;
    if constexpr (SubjectTraits<S>::keeps_membership)
        same = same && testing::same(given->membership, this->saved->membership);
    if constexpr (std::equality_comparable<SnapshotData>) {
        same = same && given->data == this->saved->data;
    }
    this->simulator->ghost_.require(Law::snapshots_come_back, same,
                                    "get_snapshot does not give what was saved last", this->node);
}

}  // namespace little_raft::testing
