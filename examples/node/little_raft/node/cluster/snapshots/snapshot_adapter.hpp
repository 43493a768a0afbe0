// A snapshot may be too large to hold in memory or to write on the loop. This base class gives a
// machine the functions with which a Replica saves, sends and receives snapshots as files of a
// DiskStorage. After the start they run on the loop, and leave the long work to other threads. A
// save counts only once its thread has installed the file.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_ADAPTER_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_ADAPTER_HPP

#include "../health/health.hpp"
#include "snapshot_receiver.hpp"
#include "snapshot_schedule.hpp"
#include "snapshot_sender.hpp"

namespace little_raft::node::detail {

/// Machine derives from this, and has:
/// - begin_save(draft, install): begins to write its state to the draft. Its thread ends with
///   install(draft).
/// - take_saved_size(): empty while that goes on. Throws why it has failed.
/// - give_up_save(): no result of the save under way may come.
/// - load_stored(snapshot): at the start, in this thread. The snapshot may be null.
/// - begin_load(snapshot, front): for a leader's snapshot; see SnapshotReceiver::ReadFront.
/// - is_raft_state_busy(): true until that load has ended, and while a save holds the state.
/// - attempt(work), optional: runs the calls that save, and begin_load, as its fault handling
/// needs.
template <class Machine, class T, class Disk>
class SnapshotAdapter {
    using Receiver = SnapshotReceiver<T, Disk>;

 public:
    using Storage = DiskStorage<T, Membership, Disk>;
    using SnapshotData = StreamedSnapshot;
    using Snapshot = little_raft::Snapshot<StreamedSnapshot, Membership>;

    /// The constructor of Replica has returned: the next snapshot is a leader's.
    void started() { has_started_ = true; }
    void withhold_snapshots(bool withholds) { withholds_snapshots_ = withholds; }

    const SnapshotFailures& snapshot_failures() const { return failures_; }
    const SnapshotFacts& snapshot_facts() const { return facts_; }
    /// The bytes that are written of the leader's snapshot. It is empty unless a snapshot arrives.
    std::optional<std::uint64_t> bytes_received() const { return receiver_.bytes_written(); }
    void report_receiving(std::vector<SnapshotReport>& jobs) const { receiver_.report_job(jobs); }
    bool lacks_room_to_receive(Index committed, Time now) const {
        return receiver_.lacks_room(committed, now);
    }

    // ----- What the library calls ----------------------------------------------------------------

    void create_snapshot(Index index, Term term, const Membership& membership) {
        failures_.on_begin(Disk::now());
        being_saved_ = facts_;
        attempt_to_save([&] {
            machine().begin_save(
                storage_.snapshots().begin_own({{term, index}, membership}),
                [this](typename Storage::Draft& draft) { storage_.install(draft); });
        });
    }

    /// Returns the snapshot's size once the save has succeeded.
    std::optional<std::uint64_t> sync_snapshot() {
        std::optional<std::uint64_t> size;
        attempt_to_save([&] {
            size = machine().take_saved_size();
            if (!size) return;
            failures_.on_success();
            facts_ = {.size = *size,
                      .replay_steps = facts_.replay_steps - being_saved_.replay_steps,
                      .migrations = facts_.migrations - being_saved_.migrations};
        });
        return size;
    }

    bool has_raft_snapshot_failed() { return failures_.take(); }

    /// Safety: the snapshot of an outvoted replica would spread its state. An empty chunk ends a
    /// transfer that has begun.
    std::optional<Snapshot> get_snapshot() {
        return withholds_snapshots_ ? std::nullopt : sender_.get_snapshot();
    }
    std::optional<StreamedSnapshot> read_raft_chunk(const StreamedSnapshot& snapshot,
                                                    std::uint64_t offset, std::uint64_t bytes_max) {
        if (withholds_snapshots_) return StreamedSnapshot{};
        return sender_.read_chunk(snapshot, offset, bytes_max);
    }
    bool append_raft_chunk(StreamedSnapshot& received,
                           const InstallSnapshot<StreamedSnapshot, Membership>& chunk) {
        return receiver_.append_chunk(received, chunk);
    }

    /// Loads the stored snapshot at the start. Later, a leader's snapshot replaces any running
    /// save.
    void set_snapshot(const Snapshot& snapshot) {
        facts_ = {.size = snapshot.data.size};
        if (!has_started_) return machine().load_stored(storage_.open_snapshot());
        machine().give_up_save();
        failures_ = {};
        machine().attempt([&] {
            const auto taken = receiver_.take(snapshot.data);
            machine().begin_load(taken.draft->finished(), taken.front);
            storage_.save_received(taken.draft);
        });
    }

 protected:
    /// The storage outlives this.
    SnapshotAdapter(Storage& storage, const LoopSignals& loop, const Logger& log,
                    typename Receiver::ReadFront read_front, ListFiles list_files = {})
        : storage_(storage),
          loop_(loop),
          log_(log),
          sender_(storage, loop, log),
          receiver_(storage, loop, log, std::move(read_front), std::move(list_files)) {}

    const LoopSignals& loop() const { return loop_; }
    void attempt(const auto& work) { work(); }

    /// A save that still makes progress does not count as hung.
    void on_save_progress(Time at) { failures_.on_begin(at); }
    /// See SnapshotFacts.
    void add_replay_steps(std::uint64_t steps) { facts_.replay_steps += steps; }
    void add_migration() { ++facts_.migrations; }
    /// See TransferWorker::stop.
    void stop_transfers() {
        sender_.stop();
        receiver_.stop();
    }

 private:
    Machine& machine() { return static_cast<Machine&>(*this); }

    /// Saving changes nothing in the state, so the replica can go on without that snapshot.
    void attempt_to_save(const auto& work) {
        machine().attempt([&] {
            try {
                work();
            } catch (const std::exception& wrong) {
                failures_.add(wrong, loop_, log_);
            }
        });
    }

    Storage& storage_;
    LoopSignals loop_;
    Logger log_;
    SnapshotFailures failures_;
    SnapshotFacts facts_;
    SnapshotFacts being_saved_;  // The part of facts_ that the save covers.
    bool has_started_ = false, withholds_snapshots_ = false;
    SnapshotSender<T, Disk> sender_;
    Receiver receiver_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_ADAPTER_HPP
