// Relates the free disk space and the length of the log to the snapshots, which need room first and
// free it afterwards. storage/disk_room.md explains the policy. This class runs on the loop.
#ifndef LITTLE_RAFT_NODE_ROOM_WATCH_HPP
#define LITTLE_RAFT_NODE_ROOM_WATCH_HPP

#include "../../storage/disk_room.hpp"
#include "full_log.hpp"
#include "snapshot_schedule.hpp"

namespace little_raft::node::detail {

template <class Storage, class Machine, class Disk>
class RoomWatch {
 public:
    /// All that it refers to outlives this.
    RoomWatch(const Status& status, Storage& storage, DiskRoom<Disk>& room, Machine& machine,
              SnapshotSchedule& schedule)
        : status_(status), storage_(storage), room_(room), machine_(machine), schedule_(schedule) {}

    /// Tells DiskRoom what the next snapshot needs, the schedule how much room is left, and FullLog
    /// how far the log has grown. It is called before each poll, and when a save begins or ends.
    void advance(Time now) {
        const SnapshotFacts& facts = machine_.snapshot_facts();
        SnapshotRoom needed = schedule_.room_needed(
            status_, room_beyond(facts.size, storage_.snapshots().linked_bytes()));
        needed.failures = saves_.without_hope();
        room_.next_snapshot().follow_log(status_.last_applied, status_.commit_index,
                                         status_.last_log_index);
        room_.expect(needed);
        room_.next_snapshot().set_saving(saves_.is_saving());
        storage_.maybe_measure_room(now);
        schedule_.set_room(room_.level(), room_.waits_for_snapshot());
        full_log_.advance(status_.snapshot.index, schedule_.log_growth(status_, facts), saves_,
                          now);
    }

    /// Returns whether a leader's snapshot does not fit. report() repeats the last result.
    bool check_lacks_room_to_receive(Time now) {
        lacks_room_to_receive_ = machine_.lacks_room_to_receive(status_.commit_index, now);
        return lacks_room_to_receive_;
    }

    /// Whether a single failed save would make this replica refuse commands. With
    /// `counts_unapplied`, the entries that it has only stored count too.
    bool has_overdue_log(bool counts_unapplied) const {
        const std::uint64_t bytes = status_.log_bytes_since_snapshot +
                                    (counts_unapplied ? room_.next_snapshot().bytes_to_apply() : 0);
        return schedule_.is_on() &&
               FullLog::is_overdue(bytes / schedule_.log_limit(machine_.snapshot_facts()));
    }

    RoomReport report() const {
        RoomReport report = room_.report();
        report.to_receive = RoomNeeds(Disk::tuning()).to_receive(machine_.snapshot_facts().size);
        report.is_full |= lacks_room_to_receive_;
        return report;
    }

    const DiskRoom<Disk>& room() const { return room_; }
    FullLog& full_log() { return full_log_; }

 private:
    const Status& status_;
    Storage& storage_;
    DiskRoom<Disk>& room_;
    Machine& machine_;
    SnapshotSchedule& schedule_;
    const SnapshotFailures& saves_ = machine_.snapshot_failures();
    FullLog full_log_;
    bool lacks_room_to_receive_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROOM_WATCH_HPP
