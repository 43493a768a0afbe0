// The laws that each member holds a version back: founders, replicas that have joined, learners,
// and members that are down.
#ifndef LITTLE_RAFT_NODE_MEMBER_VERSION_LAWS_HPP
#define LITTLE_RAFT_NODE_MEMBER_VERSION_LAWS_HPP

#include "../world/clients.hpp"

namespace little_raft::node::detail::simulation {

/// A leader that has applied its whole log shows the members and the versions at one index of the
/// committed log. No id returns. So a member at two such indexes was a member whenever a version
/// rose between them. SimulatedCluster calls check() periodically, in the simulation's thread.
class MemberVersionLaws {
 public:
    /// The arguments must outlive this object.
    MemberVersionLaws(World& world, const Computers& computers)
        : world_(world), computers_(computers) {}

    void check(const Computer& computer, const NodeStatus& status) {
        const Status& raft = status.raft;
        // With --auto-join, an id does not tell the computer.
        if (world_.setup.uses_auto_join || computer.has_lost_data || status.identity.empty() ||
            raft.role != Role::leader || raft.last_applied != raft.last_log_index)
            return;
        if (status.identity == earlier_.identity) {
            if (raft.last_applied <= earlier_.raft.last_applied) return;
            for (const Member& member : status.membership.members)
                if (was_member(member.id)) check_member(member, status);
        }
        earlier_ = status;
    }

 private:
    bool was_member(ReplicaId id) const {
        const std::vector<Member>& members = earlier_.membership.members;
        return std::any_of(members.begin(), members.end(),
                           [id](const Member& member) { return member.id == id; });
    }

    void check_member(const Member& member, const NodeStatus& status) {
        const Computer& computer = computers_[as_size(member.id.value - 1)];
        if (status.cluster_version > std::max(earlier_.cluster_version, minimum_cluster_version))
            world_.verdict.require(
                computer.has_run_without_hold,
                "the cluster version is raised only when all members support it", [&] {
                    return fmt::format("it was raised although replica {} does not",
                                       member.id.value);
                });
        if (!world_.upgrade_laws || status.node_version <= earlier_.node_version) return;
        world_.upgrade_laws->on_raised_with(member.id, status.node_version);
        if (!computer.is_initial_member())
            ++world_.reached[member.learner ? "a version raised with a learner"
                                            : "a version raised with a joined voter"];
    }

    World& world_;
    const Computers& computers_;
    NodeStatus earlier_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_MEMBER_VERSION_LAWS_HPP
