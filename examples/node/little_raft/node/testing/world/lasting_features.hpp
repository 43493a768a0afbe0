// Records the features and faults that are states of a replica, and not events. SimulatedCluster
// samples them periodically, in the simulation's thread; see World::record_feature.
#ifndef LITTLE_RAFT_NODE_LASTING_FEATURES_HPP
#define LITTLE_RAFT_NODE_LASTING_FEATURES_HPP

#include "clients.hpp"

namespace little_raft::node::detail::simulation {

inline void record_member_features(World& world, const Computers& computers, const Computer& leader,
                                   const NodeStatus& status) {
    std::size_t voters = 0;
    for (const Member& member : status.membership.members) {
        const Computer& computer = computers[as_size(member.id.value - 1)];
        voters += !member.learner;
        if (computer.has_lost_data && !computer.is_retired() &&
            !computer.volume.find(Computer::directory + std::string("/replica")))
            world.record_feature("a wiped disk");
        if (!computer.run()) continue;
        const Deployment& deployment = computer.run()->deployment;
        if (member.learner) world.record_feature("a learner");
        if (computer.asks_to_join) world.record_feature("--auto-join");
        if (computer.holds_cluster_version) world.record_feature("a held cluster version");
        if (world.setup.priority_of(computer.id) != world.setup.priority_of(leader.id))
            world.record_feature("priorities");
        if (deployment.hold == status.node_version) world.record_feature("a held version");
        if (deployment.release != leader.run()->deployment.release) {
            world.record_feature("mixed releases");
            if (world.setup.rollout->changes_answers())
                world.record_feature("another type of answers");
        }
    }
    if (voters % 2 == 0) world.record_feature("an even number of voters");
    if (voters == 1) world.record_feature("a single voter");
}

inline void record_lasting_features(World& world, const Computers& computers,
                                    const Computer& computer, const NodeStatus& status) {
    const Time now = world.scheduler.now();
    const Volume::Faults& faults = computer.volume.faults;
    const bool has_peers = status.membership.members.size() > 1;
    if (status.raft.role == Role::leader && !computer.has_lost_data)
        record_member_features(world, computers, computer, status);
    if (status.lacks_room) world.record_feature("a full disk");
    if (status.clock_difference > 1s) world.record_feature("a wrong clock");
    if (status.is_contradicted) world.record_feature("a contradicted replica");
    if (status.lost_disk)
        world.record_feature(computer.knows_of_rollback ? "a disk that went back in time"
                                                        : "a wiped disk");
    if (computer.run()->process->paused_until > now) world.record_feature("a pause");
    if (faults.hangs_until > now) world.record_feature("a hung disk");
    if (faults.latency > 1ms) world.record_feature("a slow disk");
    if (has_peers && !world.wires.blocked.empty()) world.record_feature("a partition");
    if (has_peers && world.wires.latency > 1ms) world.record_feature("a slow network");
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_LASTING_FEATURES_HPP
