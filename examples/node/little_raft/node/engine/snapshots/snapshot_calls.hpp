// The calls of Node::snapshot, which wait until a snapshot covers what the log held before them.
// The commit index would not do, because a replica forgets it at a restart. Runs on the loop.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_CALLS_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_CALLS_HPP

#include "../../api/request.hpp"
#include "../../cluster/health/health.hpp"
#include "../../cluster/snapshots/snapshot_schedule.hpp"

namespace little_raft::node::detail {

class SnapshotCalls {
 public:
    /// The arguments outlive this object.
    SnapshotCalls(SnapshotSchedule& schedule, const SnapshotFailures& failures,
                  const Status& status)
        : schedule_(schedule), failures_(failures), status_(status) {}

    bool is_idle() const { return waiting_.empty(); }

    void add(Call call) {
        if (!schedule_.is_on())
            return call.fail(NodeError::refused, "snapshots are disabled on this replica");
        waiting_.push_back({std::move(call), demand_snapshot(), failures_.in_a_row()});
    }

    /// Ends the calls whose snapshot is saved or has failed. Called after each poll unless idle.
    void advance() {
        // Without a leader, the end of the log may never be committed.
        if (!status_.leader) schedule_.demand(status_.commit_index, why_due);
        for (auto& [call, index, failures] : waiting_) {
            if (index > status_.last_log_index) index = demand_snapshot();  // The log was cut.
            if (status_.snapshot.index >= index) call.succeed();
            if (failures_.in_a_row() > failures)
                call.fail(NodeError::unknown,
                          {failures_.lacked_room() ? Reason::no_room : Reason::other,
                           "outcome unknown: the snapshot failed, and will be retried: " +
                               failures_.last()});
            failures = failures_.in_a_row();
        }
        std::erase_if(waiting_, [](const Waiting& one) { return one.call.has_ended(); });
    }

    void renew(const Call& renewal) {
        for (Waiting& one : waiting_) one.call.take_renewal(renewal);
    }

    void expire(Time now, const Why& why) {
        for (Waiting& one : waiting_)
            if (one.call.deadline <= now)
                one.call.fail(NodeError::unknown, "outcome unknown: " + why);
    }

 private:
    static constexpr const char* why_due = "a snapshot was requested";

    struct Waiting {
        Call call;
        Index index;
        std::uint64_t failures;  // The value of in_a_row() at the last advance().
    };

    Index demand_snapshot() {
        schedule_.demand(status_.last_log_index, why_due);
        return status_.last_log_index;
    }

    SnapshotSchedule& schedule_;
    const SnapshotFailures& failures_;
    const Status& status_;
    std::vector<Waiting> waiting_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_CALLS_HPP
