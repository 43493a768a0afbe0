// The state machine that a simulated replica is given: the user's, with an eye on every call.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "../invariants/conduct.hpp"
#include "../invariants/history.hpp"
#include "../invariants/invariants.hpp"
#include "../model/inspect.hpp"
#include "../model/record.hpp"
#include "../model/streams.hpp"
#include "../model/subject.hpp"
#include "../values/comparable.hpp"
#include "little_raft.hpp"
#include "narration.hpp"

namespace little_raft::testing::detail {

template <class S>
struct SimulationState;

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
    using Applied = std::conditional_t<AppliesInSteps<typename Traits::M>, RaftApplyStep, void>;

    detail::SimulationState<S>* shared = nullptr;
    std::size_t node = 0;
    std::unique_ptr<typename Traits::M> machine;  // Gone with its process.
    std::vector<std::uint64_t> pending;           // By their numbers.
    std::vector<Read> reads;                      // Not taken yet.
    std::uint64_t applied_hash = 0;               // Of the numbers of all that it applied.
    bool touched = false;                         // Its state changed since it was last compared.
    bool inside = false;                          // It has applied a part of a transition.
    bool held = false;  // It said not_now in this poll, and has the replica polled again.
    std::uint64_t pause_calls = 0;  // Until it goes on.
    LogPosition next;               // Of the transition that it is given.
    std::optional<Saved> saved;     // On disk.
    LogPosition position;           // Of a state that it keeps on disk.
    std::uint64_t saved_bytes = 0;
    std::optional<Saved> restored;  // The last that this process was given; only for a record.
    /// Where `saved` has a handle, which ends with the process: what the next one finds on disk.
    typename detail::Streams<S>::Copy saved_chunks;
    /// However quick the user's worker is, it has the state until so many more polls have begun.
    std::uint64_t busy_polls = 0;

    /// A snapshot in the background. However quick the user's machine is, the replica hears of its
    /// end only after a number of polls that follows from the seed.
    struct Saving {
        Saved snapshot;  // Without its data.
        Term begun_in;
        std::uint64_t polls_left = 0;
        std::optional<std::uint64_t> bytes = {};  // Not empty: it is durable.
    };
    std::optional<Saving> saving;

    /// A process begins, with what the last one left on disk.
    void start();
    /// The process ends. `entropy` says how much of the state that it keeps had reached the disk.
    void crash(std::uint64_t entropy);
    void restore(const Saved& snapshot);
    void will_poll();
    /// One time in `one_in`, a worker takes the state.
    void maybe_become_busy(std::uint64_t one_in);
    bool is_busy() const { return busy_polls > 0; }
    std::uint64_t fingerprint() const {
        std::uint64_t hash =
            Traits::keeps_own_state ? mix(applied_hash, position.index.value) : applied_hash;
        if (!saving) return hash;
        return mix(mix(hash, saving->snapshot.last_included.index.value), saving->polls_left);
    }

    LogPosition get_durable_position() const requires Traits::keeps_own_state { return position; }
    void register_log_position(LogPosition at) requires Traits::keeps_own_state { next = at; }
    void register_raft_position(LogPosition at) requires Traits::hears_positions { next = at; }
    bool is_raft_state_busy() const requires Traits::may_be_busy { return is_busy(); }

    void register_transition_state(const typename Traits::Id& id, TransitionState state);
    Applied apply_transition(const Transition& transition) {
        return static_cast<Applied>(step(transition));
    }
    RaftApplyStep step(const Transition& transition);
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
    using Created = std::conditional_t<SubjectTraits<S>::background, void, SnapshotData>;
    using Chunk = InstallSnapshot<SnapshotData, typename SubjectTraits<S>::Config>;
    static constexpr bool streams = SubjectTraits<S>::streams;

    std::optional<Saved> get_snapshot();
    /// `membership` is there where members change.
    Created create_snapshot(Index last_included_index, Term last_included_term,
                            const auto&... membership);
    void set_snapshot(const Saved& snapshot);
    std::optional<std::uint64_t> sync_snapshot();
    /// Between two polls, the snapshot in the background goes on.
    void work();
    auto read_raft_chunk(const SnapshotData& data, std::uint64_t offset,
                         std::uint64_t bytes_max) requires streams {
        return read_chunk(data, offset, bytes_max);
    }
    bool append_raft_chunk(SnapshotData& received, const Chunk& chunk) requires streams {
        return append_chunk(received, chunk);
    }

 private:
    /// While there are faults, these two add the delays and failures that a real disk has.
    std::optional<SnapshotData> read_chunk(const SnapshotData& data, std::uint64_t offset,
                                           std::uint64_t bytes_max);
    bool append_chunk(SnapshotData& received, const Chunk& chunk);
    void begin_saving(Saved snapshot);
    void end_saving();
    void keep(Saved snapshot);
    void check_saved();
    void note_saved();

    LogPosition arrived_;  // Of the snapshot that set_snapshot may be given now.
};

// ----- What it does ------------------------------------------------------------------------------

template <class S>
void SimulatedMachineBase<S>::start() {
    machine.reset(new typename Traits::M(Traits::machine()));
    restored.reset();
    pending.clear();
    reads.clear();
    inside = false;
    touched = true;
    Traits::await_state(*machine);
    if constexpr (Traits::streams) {
        auto found = saved ? detail::Streams<S>::receive(*machine, saved_chunks) : std::nullopt;
        if (found) saved->data = std::move(found->data);
        if (saved && !found) {
            shared->ghost.fail(
                Law::snapshots_come_back,
                "a fresh state machine lost snapshot chunks that were appended to it", node);
            return;
        }
    }
    const Ghost& ghost = shared->ghost;
    applied_hash = ghost.applied_hash(position.index);
    if constexpr (Traits::keeps_own_state) {
        // The new machine is brought to the state that the last one left.
        Index index;
        if constexpr (Traits::snapshotting) {
            if (saved && saved->last_included.index <= position.index) {
                restore(*saved);
                if constexpr (Traits::streams)
                    if (auto own = machine->get_snapshot()) saved->data = std::move(own->data);
                index = saved->last_included.index;
            }
        }
        while (index < position.index) {
            std::uint64_t number = ghost.committed_at(++index).mark.number;
            if (!is_hidden(number))
                Traits::apply(*machine, shared->clients.transition(number),
                              ghost.position_of(index));
        }
    }
}

template <class S>
void SimulatedMachineBase<S>::crash(std::uint64_t entropy) {
    detail::SimulationState<S>& s = *shared;
    if (Traits::streams && saved) saved->data = {};
    machine.reset();
    busy_polls = 0;
    if (std::exchange(saving, {})) ++s.coverage()[Event::snapshot_crashed];
    if (s.failure()) position = {};  // It may be anywhere.
    if (position.index == Index{}) return;
    // Such a machine need not sync, so its disk may be at any earlier transition.
    Random random(mix(entropy, position.index.value));
    std::uint64_t most =
        random.one_in(2) ? position.index.value : std::min<std::uint64_t>(position.index.value, 3);
    if (random.one_in(2)) {
        ++s.coverage()[Event::state_kept];
    } else {
        ++s.coverage()[Event::state_lost_in_part];
        Index index = position.index - 1 - random.below(most);
        while (index > Index{} && is_hidden(s.ghost.committed_at(index).mark.number))
            index = index - 1;
        position = index == Index{} ? LogPosition{} : s.ghost.position_of(index);
    }
    if (saved && position.index < saved->last_included.index)
        ++s.coverage()[Event::state_behind_snapshot];
    if (s.recorder.is_on())
        s.recorder.note(Record::What::disk, node,
                        "has persisted its state up to " + std::to_string(position.index.value));
}

template <class S>
void SimulatedMachineBase<S>::restore(const Saved& snapshot) {
    Traits::restore(*machine, snapshot);
    if (!shared->recorder.is_on()) return;
    restored = snapshot;
    if (Traits::streams) restored->data = {};  // A handle would keep the snapshot's files open.
}

template <class S>
void SimulatedMachineBase<S>::will_poll() {
    if (!is_busy()) return maybe_become_busy(100);
    busy_polls = shared->has_faults() ? busy_polls - 1 : 0;
    if (is_busy()) ++shared->coverage()[Event::state_busy];
}

template <class S>
void SimulatedMachineBase<S>::maybe_become_busy(std::uint64_t one_in) {
    detail::SimulationState<S>& s = *shared;
    if (!Traits::may_be_busy || !s.has_faults() || !s.random.one_in(one_in)) return;
    busy_polls = 1 + s.random.below(s.random.one_in(2) ? 4 : 40);
    s.recorder.note(Record::What::snapshot, node, "lends its state to a worker");
}

template <class S>
void SimulatedMachineBase<S>::register_transition_state(const typename Traits::Id& id,
                                                        TransitionState state) {
    detail::SimulationState<S>& s = *shared;
    if (s.nodes[node].dead) return;
    machine->register_transition_state(id, state);
    std::uint64_t number = s.clients.number_of(id);
    s.recorder.trace(number * 16 + static_cast<std::uint64_t>(state));
    s.ghost.reported(node, number, state);
    if (s.recorder.is_on()) {
        s.recorder.note(
            Record::What::state, node,
            "transition " + std::to_string(number) + ": " + Narration<S>::name_of(state));
    }
    if (number == noop_number || number >= s.clients.calls().size()) return;
    const Fate& fate = s.ghost.fate_of(number);
    if (fate.replica != node || fate.incarnation != s.ghost.incarnation(node)) return;
    s.clients.set_refused(number, fate.is_abandoned());
    if (state != TransitionState::applied) return;
    s.clients.answer(number, *machine);
    if constexpr (Traits::observes) s.oracle.answered_now.push_back(number);
}

template <class S>
RaftApplyStep SimulatedMachineBase<S>::step(const Transition& transition) {
    detail::SimulationState<S>& s = *shared;
    if (s.nodes[node].dead) return RaftApplyStep::done;
    Conduct<S>(s).uses_state(node, "a transition was applied while the state was busy");
    // While there are faults, a poll may end before any step.
    bool may_pause = AppliesInSteps<typename Traits::M> && s.has_faults();
    if (may_pause && pause_calls == 0 && s.random.one_in(16)) pause_calls = 1 + s.random.below(40);
    held = may_pause && pause_calls > 0 && --pause_calls > 0;
    if (held) return RaftApplyStep::not_now;
    RaftApplyStep made = RaftApplyStep::done;
    if constexpr (Traits::compares_results) {
        s.oracle.note_result(node, s.clients.number_of(transition.get_id()),
                             Traits::apply_for_result(*machine, transition, next));
    } else {
        made = Traits::step(*machine, transition, next);
    }
    inside = made == RaftApplyStep::partly && may_pause;
    if (inside) return made;
    if (made != RaftApplyStep::done) Traits::apply(*machine, transition, next);
    if constexpr (Traits::keeps_own_state) position = next;
    if (s.work) s.work->applies(node);
    std::uint64_t number = s.clients.number_of(transition.get_id());
    if constexpr (Traits::keeps_own_state) s.ghost.keeps(node, position, number);
    if constexpr (Traits::hears_positions) {
        const auto& log = Inspect::log(*s.nodes[node].replica);
        s.ghost.require(Law::calls_as_promised,
                        log.holds(next) && s.clients.number_of(log[next.index]) == number,
                        "a state machine was given the wrong log position for a transition", node);
    }
    if constexpr (std::equality_comparable<Transition>) {
        bool same = number != unknown_number && transition == s.clients.transition(number);
        s.ghost.require(Law::state_machine_safety, same,
                        "an applied transition differs from the one that was proposed", node);
    }
    applied_hash = mix(applied_hash, number);
    touched = true;
    s.recorder.trace(number);
    ++s.coverage()[Event::apply];
    if (s.recorder.is_on()) s.recorder.note(Record::What::apply, node, Traits::show(transition));
    return RaftApplyStep::done;
}

template <class S>
auto SimulatedMachineBase<S>::get_pending_transitions() -> std::vector<Transition> {
    std::vector<Transition> taken;
    if (pending.empty()) return taken;
    for (std::uint64_t number : pending) {
        taken.push_back(shared->clients.transition(number));
        shared->ghost.taken(number);
        shared->clients.set_taken(number);
    }
    pending.clear();
    return taken;
}

template <class S>
auto SimulatedMachineBase<S>::get_pending_reads() -> std::vector<Read> {
    for (const Read& read : reads) shared->ghost.read_taken(read.number);
    if (!reads.empty()) Conduct<S>(*shared).takes_reads(node);
    return std::exchange(reads, {});
}

template <class S>
void SimulatedMachineBase<S>::apply_read(const Read& read) {
    detail::SimulationState<S>& s = *shared;
    if (s.nodes[node].dead) return;
    if (s.work) s.work->serves_read(node);
    // The first failure is the one reported, and a stale value says more than a missing lease.
    s.ghost.read_ended(node, read.number, s.status(node).last_applied);
    Conduct<S>(s).answers_read(node);
    s.recorder.trace(read.number * 16 + 8);
    if (s.recorder.is_on()) {
        s.recorder.note(Record::What::read, node,
                        "read " + std::to_string(read.number) + " sees up to " +
                            std::to_string(s.status(node).last_applied.value));
    }
}

template <class S>
void SimulatedMachineBase<S>::abandon_read(const Read& read) {
    detail::SimulationState<S>& s = *shared;
    if (s.nodes[node].dead) return;
    s.ghost.read_ended(node, read.number, std::nullopt);
    s.recorder.trace(read.number * 16 + 9);
    if (s.recorder.is_on())
        s.recorder.note(Record::What::read, node,
                        "read " + std::to_string(read.number) + " is abandoned");
}

/// Followers get the data that the user's machine returns now, so wrong data leads to a wrong
/// state. A machine that is starting has no snapshot yet, because `saved` stands for its disk.
template <class S>
auto SimulatedMachine<S, true>::get_snapshot() -> std::optional<Saved> {
    std::optional<Saved> snapshot = this->saved;
    const auto& process = this->shared->nodes[this->node];
    if (streams || !snapshot || process.booting || process.dead) return snapshot;
    if constexpr (SubjectTraits<S>::keeps_snapshot) {
        auto own = this->machine->get_snapshot();
        if (own && own->last_included == snapshot->last_included)
            snapshot->data = std::move(own->data);
    }
    return snapshot;
}

template <class S>
auto SimulatedMachine<S, true>::create_snapshot(Index last_included_index, Term last_included_term,
                                                const auto&... membership) -> Created {
    detail::SimulationState<S>& s = *this->shared;
    if (s.nodes[this->node].dead) return Created();
    Saved snapshot{{last_included_term, last_included_index}, {}, membership...};
    Conduct<S>(s).begins_snapshot(this->node);
    (s.ghost.snapshot_taken(last_included_index, membership), ...);
    this->maybe_become_busy(2);
    if constexpr (SubjectTraits<S>::background) {
        begin_saving(std::move(snapshot));
    } else {
        snapshot.data = SubjectTraits<S>::begin_snapshot(*this->machine, snapshot.last_included,
                                                         snapshot.membership);
        if (s.work) s.work->saves(this->node);
        keep(std::move(snapshot));
        return this->saved->data;
    }
}

template <class S>
void SimulatedMachine<S, true>::keep(Saved snapshot) {
    detail::SimulationState<S>& s = *this->shared;
    this->saved = std::move(snapshot);
    note_saved();
    ++s.coverage()[Event::snapshot_created];
    if (s.recorder.is_on()) {
        s.recorder.note(
            Record::What::snapshot, this->node,
            "saves a snapshot up to " + std::to_string(this->saved->last_included.index.value));
    }
}

template <class S>
void SimulatedMachine<S, true>::begin_saving(Saved snapshot) {
    detail::SimulationState<S>& s = *this->shared;
    if (!s.ghost.require(Law::calls_as_promised, !this->saving,
                         "a snapshot was started while another one was in progress", this->node))
        return;
    SubjectTraits<S>::begin_snapshot(*this->machine, snapshot.last_included, snapshot.membership);
    s.ghost.saves(this->node);
    // A walk through all states must not depend on chance.
    std::uint64_t polls = 2;
    if (s.configuration.untimed == 0) polls = 1 + s.random.below(s.random.one_in(2) ? 4 : 60);
    this->saving = {std::move(snapshot), s.status(this->node).term, polls};
    s.recorder.note(Record::What::snapshot, this->node, "begins a snapshot");
}

template <class S>
void SimulatedMachine<S, true>::work() {
    auto& under_way = this->saving;
    if (under_way && !under_way->bytes && --under_way->polls_left == 0) end_saving();
    // One that was given up may still be at work, and must not replace the last one.
    if (!under_way && this->saved) check_saved();
}

template <class S>
void SimulatedMachine<S, true>::end_saving() {
    detail::SimulationState<S>& s = *this->shared;
    this->saving->bytes = SubjectTraits<S>::await_snapshot(*this->machine);
    Saved snapshot = this->saving->snapshot;
    if (auto made = this->machine->get_snapshot()) snapshot.data = std::move(made->data);
    const Status& now = s.status(this->node);
    if (now.last_applied > snapshot.last_included.index)
        ++s.coverage()[Event::snapshot_outlasted_applies];
    if (now.term > this->saving->begun_in) ++s.coverage()[Event::snapshot_outlasted_term];
    keep(std::move(snapshot));
}

template <class S>
std::optional<std::uint64_t> SimulatedMachine<S, true>::sync_snapshot() {
    detail::SimulationState<S>& s = *this->shared;
    if (s.nodes[this->node].dead) return std::nullopt;
    if (!s.ghost.require(Law::calls_as_promised, this->saving.has_value(),
                         "sync_snapshot was called although no snapshot was in progress",
                         this->node))
        return std::nullopt;
    s.ghost.saves(this->node);
    std::optional<std::uint64_t> bytes = this->saving->bytes;
    if (bytes) this->saving.reset();
    return bytes;
}

template <class S>
void SimulatedMachine<S, true>::set_snapshot(const Saved& snapshot) {
    detail::SimulationState<S>& s = *this->shared;
    if (s.nodes[this->node].dead) return;
    if (s.work) s.work->saves(this->node);
    Conduct<S>(s).uses_state(this->node, "set_snapshot was called while the state was busy");
    if (s.failure() && streams) return;  // Its handle may stand for nothing.
    if (streams && !s.nodes[this->node].booting &&
        !s.ghost.require(
            Law::calls_as_promised, arrived_ == snapshot.last_included,
            "set_snapshot was called before the state machine was ready for the snapshot",
            this->node))
        return;
    if (std::exchange(this->saving, {})) ++s.coverage()[Event::snapshot_overtaken];
    if constexpr (SubjectTraits<S>::keeps_own_state) {
        s.ghost.require(Law::calls_as_promised, this->position.index < snapshot.last_included.index,
                        "set_snapshot was called although the state machine's own state already "
                        "covers the snapshot",
                        this->node);
        this->position = snapshot.last_included;
    }
    this->restore(snapshot);
    this->inside = false;
    this->touched = true;
    if (snapshot.last_included.index.value > s.ghost.committed().size()) {
        return s.ghost.fail(Law::state_machine_safety,
                            "an installed snapshot covers uncommitted entries", this->node);
    }
    this->applied_hash = s.ghost.applied_hash(snapshot.last_included.index);
    this->saved = snapshot;
    note_saved();
    this->maybe_become_busy(2);
    if (s.nodes[this->node].booting) {
        if (!s.recorder.is_on()) return;
        return s.recorder.note(
            Record::What::snapshot, this->node,
            "loads its snapshot up to " + std::to_string(snapshot.last_included.index.value));
    }
    s.ghost.installed(this->node);
    ++s.coverage()[Event::snapshot_installed];
    if (s.recorder.is_on()) {
        s.recorder.note(
            Record::What::install, this->node,
            "installs a snapshot up to " + std::to_string(snapshot.last_included.index.value));
    }
}

template <class S>
auto SimulatedMachine<S, true>::read_chunk(const SnapshotData& data, std::uint64_t offset,
                                           std::uint64_t bytes_max) -> std::optional<SnapshotData> {
    detail::SimulationState<S>& s = *this->shared;
    if (s.nodes[this->node].dead ||
        !s.ghost.require(Law::calls_as_promised, offset < data.get_raft_size() && bytes_max > 0,
                         "read_raft_chunk was called for an empty range", this->node))
        return std::nullopt;
    if (s.has_disk_faults() && s.random.one_in(4)) {
        ++s.coverage()[Event::chunk_not_ready];
        return std::nullopt;
    }
    if (s.has_disk_faults() && s.random.one_in(40)) {
        ++s.coverage()[Event::snapshot_unreadable];
        return SnapshotData{};
    }
    if (s.has_disk_faults() && s.random.one_in(4)) bytes_max = 1 + s.random.below(bytes_max);
    auto chunk = detail::Streams<S>::read(*this->machine, data, offset, bytes_max);
    s.ghost.require(Law::snapshots_come_back, chunk.has_value(),
                    "read_raft_chunk returned no bytes, or too many", this->node);
    return chunk;
}

template <class S>
bool SimulatedMachine<S, true>::append_chunk(SnapshotData& received, const Chunk& chunk) {
    detail::SimulationState<S>& s = *this->shared;
    arrived_ = {};
    if (s.nodes[this->node].dead ||
        !s.ghost.require(Law::calls_as_promised, chunk.offset == received.get_raft_size(),
                         "append_raft_chunk was called with a chunk that is out of order",
                         this->node))
        return false;
    if (s.has_disk_faults() && s.random.one_in(10)) {
        const bool fails = s.random.one_in(3);
        ++s.coverage()[fails ? Event::chunks_lost : Event::chunk_not_taken];
        if (fails) received = {};
        return false;
    }
    typename detail::Streams<S>::Chunk given{chunk.last_included, chunk.offset, chunk.data,
                                             chunk.done, chunk.sent};
    if constexpr (SubjectTraits<S>::keeps_membership) given.membership = chunk.membership;
    if (!s.ghost.require(
            Law::snapshots_come_back, detail::Streams<S>::append(*this->machine, received, given),
            "after append_raft_chunk, get_raft_size differs from the number of bytes received",
            this->node))
        return false;
    if (!chunk.done) return true;
    if (s.has_disk_faults() && s.random.one_in(3)) return false;  // It syncs.
    arrived_ = chunk.last_included;
    return true;
}

/// `saved` has changed.
template <class S>
void SimulatedMachine<S, true>::note_saved() {
    this->saved_bytes = little_raft::detail::size_in_chunks(this->saved->data);
    if constexpr (SubjectTraits<S>::keeps_snapshot) check_saved();
    if constexpr (streams) {
        auto own = this->machine->get_snapshot();
        if (!own) return;
        this->saved_chunks = detail::Streams<S>::copy(*this->machine, *own);
        this->saved->data = std::move(own->data);
        this->shared->ghost.require(Law::snapshots_come_back, !this->saved_chunks.chunks.empty(),
                                    "read_raft_chunk returned no bytes, or too many", this->node);
    }
}

template <class S>
void SimulatedMachine<S, true>::check_saved() {
    auto given = this->machine->get_snapshot();
    bool same = given && given->last_included == this->saved->last_included;
    if constexpr (SubjectTraits<S>::keeps_membership)
        same = same && detail::same(given->membership, this->saved->membership);
    if constexpr (streams) {
        same = same && given->data.get_raft_size() == this->saved_bytes;
    } else if constexpr (detail::Comparable<SnapshotData>) {
        same = same && given->data == this->saved->data;
    }
    this->shared->ghost.require(Law::snapshots_come_back, same,
                                "get_snapshot does not return the most recently saved snapshot",
                                this->node);
}

}  // namespace little_raft::testing::detail
