// What this replica knows of its cluster, and what operators ask of the cluster.
#ifndef LITTLE_RAFT_NODE_CLUSTER_VIEW_HPP
#define LITTLE_RAFT_NODE_CLUSTER_VIEW_HPP

#include "roster.hpp"

namespace little_raft::node::detail {

/// What a ClusterView asks of its Driver, and tells it.
struct ViewHooks {
    std::function<bool(ReplicaId)> was_member = [](ReplicaId) { return false; };  ///< See Roster.
    std::function<void()> on_leader = [] {};  ///< The first value of ClusterView::on_leader.
};

/// Lets other parts know the members and the leader without access to the Replica. The Replica
/// reports both here during its polls, and takes the operators' requests from here. The members are
/// those in force, which may be uncommitted. The view runs on the loop, and does no I/O.
template <class Address>
class ClusterView {
 public:
    /// What only the connections know.
    struct Reachability {
        std::function<bool(ReplicaId)> is_connected;
        std::function<bool()> is_refused_as_removed;
    };

    ClusterView(ReplicaId own, Reachability reachability, ViewHooks hooks = {})
        : on_leader(std::move(hooks.on_leader)),
          roster_(std::move(hooks.was_member)),
          own_(own),
          reachability_(std::move(reachability)) {}

    // ----- Members -------------------------------------------------------------------------------

    /// See Roster.
    const std::map<ReplicaId, Address>& members() const { return roster_.members(); }
    const Membership& membership() const { return roster_.membership(); }
    std::uint64_t membership_changes() const { return roster_.changes(); }
    const Member* find_member(ReplicaId id) const { return roster_.find_member(id); }
    /// Whether this replica knows of its own removal, from its log or from another replica.
    bool was_removed() const {
        return roster_.removed().contains(own_) || reachability_.is_refused_as_removed();
    }
    /// Whether this replica has the only vote.
    bool votes_alone() const { return roster_.votes_alone(own_); }

    bool is_connected(ReplicaId id) const { return reachability_.is_connected(id); }
    bool is_majority(const auto& counts) const { return roster_.is_majority(counts); }
    /// Whether a majority is connected, this replica included.
    bool has_majority() const {
        return roster_.is_majority([this](ReplicaId id) { return id == own_ || is_connected(id); });
    }

    /// Called when a change of the members can begin. Returns the requested members, if any.
    std::function<std::optional<Membership>()> on_change_possible = [] { return std::nullopt; };
    /// Called in a poll, with what became of a membership.
    std::function<void(const Membership&, MembershipState)> on_membership = [](const auto&, auto) {
    };

    // ----- The leader ----------------------------------------------------------------------------

    std::optional<ReplicaId> leader() const { return leader_; }
    /// The present leader, or else the previous leader.
    std::optional<ReplicaId> last_leader() const { return last_leader_; }
    /// Asks the replica to transfer the leadership, if it leads.
    void transfer_to(ReplicaId id) { transfer_ = id; }
    /// Called at the end of a poll in which another leader, or none, became known.
    std::function<void()> on_leader;

    // ----- What the library calls ----------------------------------------------------------------

    void register_leader(std::optional<ReplicaId> leader) {
        leader_ = leader;
        if (leader) last_leader_ = leader;
        on_leader();
    }
    std::optional<ReplicaId> get_pending_transfer() {
        return std::exchange(transfer_, std::nullopt);
    }

 protected:
    Roster<Address> roster_;
    std::optional<ReplicaId> leader_;

 private:
    ReplicaId own_;
    Reachability reachability_;
    std::optional<ReplicaId> last_leader_, transfer_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CLUSTER_VIEW_HPP
