// A recovery makes a new cluster, often at an address that clients know from the old one. If the
// old cluster still runs, those clients would read old data, and their writes would be lost.
#ifndef LITTLE_RAFT_NODE_OLD_CLUSTER_WATCH_HPP
#define LITTLE_RAFT_NODE_OLD_CLUSTER_WATCH_HPP

#include "../../transport/handshake.hpp"
#include "../../util/logger.hpp"

namespace little_raft::node::detail {

/// Keeps a recovered replica out while a member of the cluster that it came from dials it and has a
/// leader. Old replicas without a majority have no leader, so they cannot keep it out. This class
/// runs on the loop.
class OldClusterWatch {
 public:
    /// `identity` is empty unless this replica was recovered. Members dial an address that refuses
    /// them at least once in `dial_interval`. The old cluster may need `election_time` for a
    /// leader.
    OldClusterWatch(std::string identity, Duration dial_interval, Duration election_time,
                    Logger log)
        : identity_(std::move(identity)),
          listening_time_(dial_interval + time_to_connect),
          memory_(dials_remembered * dial_interval + election_time),
          log_(std::move(log)) {}

    bool keeps_replica_out() const { return out_until_.has_value(); }
    /// Whether the replica has started so recently that the old cluster may be yet to dial it.
    bool listens() const { return listens_; }

    /// Called for each dialer that has this cluster's name and secret, but another identity.
    void on_other_cluster(const Introduction& theirs, Time now) {
        if (theirs.identity != identity_ || !theirs.has_leader) return;
        if (std::exchange(out_until_, now + memory_)) return;
        log_.critical(
            "this replica is not participating: the cluster from which it was recovered is still "
            "running, and has a leader. To keep that cluster's data, empty this directory and add "
            "a new replica there. To keep the recovered data instead, stop all old replicas");
    }

    /// Called in each turn, from when the others can reach this replica.
    void advance(Time now) {
        if (identity_.empty()) return;
        listens_until_ = std::min(listens_until_, now + listening_time_);
        listens_ = now < listens_until_;
        if (!out_until_ || now < *out_until_) return;
        out_until_.reset();
        log_.info("the old cluster is no longer heard, so this replica is participating");
    }

 private:
    static constexpr std::chrono::milliseconds time_to_connect{200};
    static constexpr int dials_remembered = 3;

    std::string identity_;
    Duration listening_time_, memory_;
    Logger log_;
    bool listens_ = false;
    Time listens_until_ = never;
    std::optional<Time> out_until_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OLD_CLUSTER_WATCH_HPP
