// A replica answers nothing while a thread saves its state. So if that takes long, it tells the
// others, and they put off their own snapshots. This is only a hint: nothing but latency depends on
// it. This class runs on the loop.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_TURNS_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_TURNS_HPP

#include <map>

#include "little_raft.hpp"

namespace little_raft::node::detail {

struct SaveNotice {
    std::uint64_t number = 0;  ///< Tells the sender's saves apart.
};

/// A save that `finishes` has given the state back, and still works on its file.
enum class SavePhase { none, holds_state, finishes };

/// How many members have a lower id than this replica.
inline std::uint64_t rank_by_id(const Status& status) {
    std::uint64_t rank = 0;
    for (const Progress& peer : status.progress) rank += peer.id < status.id;
    return rank;
}

class SnapshotTurns {
 public:
    SnapshotTurns(Duration heartbeat, Duration election_timeout)
        : heartbeat_(heartbeat), election_timeout_(election_timeout) {}

    /// Called in each turn of the loop. Returns a notice for all other members in each heartbeat
    /// interval, once a save has held the state for that long. The notices continue while the save
    /// finishes: this replica catches up then, and the next replica to save would have to apply all
    /// of that afterwards.
    std::optional<SaveNotice> maybe_announce(SavePhase phase, Time now) {
        has_announced_ = has_announced_ && phase != SavePhase::none;
        if (phase != SavePhase::holds_state && !has_announced_) {
            announce_at_ = never;
        } else if (announce_at_ == never) {
            announce_at_ = now + heartbeat_;
            ++own_.number;
            waited_for_.clear();
        }
        if (now < announce_at_) return std::nullopt;
        announce_at_ = now + heartbeat_;
        has_announced_ = true;
        return own_;
    }

    /// Whether the running save has been announced.
    bool has_announced() const { return has_announced_; }

    /// Liveness: a replica waits for one save of each member at most, however often they save.
    void on(ReplicaId from, SaveNotice notice, const Status& status, Time now) {
        if (!must_wait(now)) waited_for_.clear();
        if (waited_for_.try_emplace(from, notice.number).first->second != notice.number) return;
        // Of those that wait, the lowest id begins first, and is heard before the next one would.
        const auto rank = static_cast<int>(rank_by_id(status));
        wait_until_ = now + election_timeout_ + rank * heartbeats_per_rank * heartbeat_;
    }

    bool must_wait(Time now) const { return now < wait_until_; }

 private:
    static constexpr int heartbeats_per_rank = 4;

    Duration heartbeat_, election_timeout_;
    SaveNotice own_;
    bool has_announced_ = false;
    Time announce_at_ = never, wait_until_ = {};
    std::map<ReplicaId, std::uint64_t> waited_for_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_TURNS_HPP
