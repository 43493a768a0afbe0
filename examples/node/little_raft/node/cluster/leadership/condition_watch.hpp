// Derives this replica's condition from its disk and its snapshots, passes that condition to
// Vitals, and logs what ails the replica. This class runs on the loop.
#ifndef LITTLE_RAFT_NODE_CONDITION_WATCH_HPP
#define LITTLE_RAFT_NODE_CONDITION_WATCH_HPP

#include "../snapshots/room_watch.hpp"
#include "vitals.hpp"

namespace little_raft::node::detail {

template <class Transport, class Storage, class Machine, class Disk>
class ConditionWatch {
 public:
    /// All that it refers to outlives this.
    ConditionWatch(const Status& status, const Options<Machine>& raft, Transport& transport,
                   Storage& storage, Machine& machine,
                   RoomWatch<Storage, Machine, Disk>& room_watch, Vitals<Transport, Disk>& vitals)
        : status_(status),
          raft_(raft),
          transport_(transport),
          storage_(storage),
          machine_(machine),
          room_watch_(room_watch),
          vitals_(vitals) {}

    /// Called before each poll, so that a learner's condition precedes its acknowledgements.
    void advance(Time now) {
        const Duration sync_wait = storage_.waited();
        stalls_.watch_sync(sync_wait, log_, room_.holds_up_log());
        stalls_.watch_snapshots(saves_, now, log_);
        // Liveness: a follower that needs this leader's snapshot would wait for the next snapshot.
        if (storage_.snapshots().take_unreadable() && status_.leader == status_.id)
            unreadable_until_ = now + sick_after_unreadable_snapshot;
        const ReplicaCondition own = find_condition(sync_wait, now);
        machine_.withhold_snapshots(own.is_outvoted);
        vitals_.advance(now, own);
        transport_.decline_handovers(!room_.can_store_vote());
        room_log_.watch([this] { return room_watch_.report(); }, room_.level() >= RoomLevel::little,
                        full_log_.refuses_commands(), vitals_.command_room(), now, log_);
    }

    /// Whether saves keep failing or hang, or this leader has lately failed to read its snapshot.
    bool are_snapshots_sick(Time now) const {
        return saves_.is_sick(now) || now < unreadable_until_;
    }

 private:
    static constexpr std::chrono::seconds sick_after_unreadable_snapshot{30};

    ReplicaCondition find_condition(Duration sync_wait, Time now) {
        const bool lacks_room_to_receive = room_watch_.check_lacks_room_to_receive(now);
        const bool hangs = sync_wait > raft_.election_timeout_range.max;
        ReplicaCondition own{
            .room = room_.usable(),
            .beyond_snapshot = votes() ? room_.beyond_snapshot() : room_.beyond_first_save(),
            .can_store_vote = room_.can_store_vote() && !hangs,
            .has_snapshots = !are_snapshots_sick(now) && saves_.in_a_row() == 0};
        if (lacks_room_to_receive || full_log_.refuses_deletions()) own.room = 0;
        if (lacks_room_to_receive || full_log_.refuses_commands()) own.beyond_snapshot = 0;
        own.is_outvoted = storage_.outvoted().has_value();
        own.has_overdue_log = has_overdue_log();
        own.has_full_log =
            full_log_.refuses_commands() && !room_watch_.report().is_full && !saves_.lacked_room();
        return own;
    }

    bool votes() const { return status_.progress.front().votes; }

    bool loads_database() const {
        return raft_.incremental_snapshots && machine_.is_raft_state_busy() &&
               status_.last_applied == status_.snapshot.index;
    }

    /// A learner is promoted for the entries that it has stored, so its unapplied entries count
    /// too. It applies none while it loads a database, which may take minutes or lack room.
    bool has_overdue_log() const {
        if (!votes() && loads_database()) return true;
        return room_watch_.has_overdue_log(/*counts_unapplied=*/!votes());
    }

    const Status& status_;
    const Options<Machine>& raft_;
    Transport& transport_;
    Storage& storage_;
    Machine& machine_;
    RoomWatch<Storage, Machine, Disk>& room_watch_;
    Vitals<Transport, Disk>& vitals_;
    const Logger& log_ = transport_.logger();
    const DiskRoom<Disk>& room_ = room_watch_.room();
    const FullLog& full_log_ = room_watch_.full_log();
    const SnapshotFailures& saves_ = machine_.snapshot_failures();
    Time unreadable_until_ = {};
    StallWatch stalls_;
    RoomLog room_log_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CONDITION_WATCH_HPP
