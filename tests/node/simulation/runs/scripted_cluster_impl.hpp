// A ScriptedCluster whose machines count their commands.
#pragma once

#include "counter_subject.hpp"
#include "little_raft/node/testing/steps/steps.hpp"
#include "scripted_cluster.hpp"
#include "steady_clients.hpp"
#include "upgrade_run.hpp"

namespace little_raft::node::detail::simulation {

struct ScriptedCluster::Parts {
    Parts(const Setup& setup, std::uint64_t seed)
        : cluster(subject, {seed, setup, {}}, /*is_verbose=*/true) {}

    Computer& computer(ReplicaId id) {
        return cluster.computers.at(testing::detail::as_size(id.value - 1));
    }

    const Subject subject = counter_subject();
    SimulatedCluster cluster;
    World& world = cluster.world;
    Steps steps{cluster};
    std::deque<SteadyClients> loads;
};

// NOLINTBEGIN(misc-definitions-in-headers): they are inline, or only one source file includes them.
LITTLE_RAFT_NODE_TESTING_INLINE ScriptedCluster::ScriptedCluster(const Setup& setup,
                                                                 std::uint64_t seed)
    : parts_(std::make_unique<Parts>(setup, seed)) {}
LITTLE_RAFT_NODE_TESTING_INLINE ScriptedCluster::~ScriptedCluster() = default;

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::run_for(Duration time) {
    run_until([] { return false; }, time);
}

LITTLE_RAFT_NODE_TESTING_INLINE bool ScriptedCluster::run_until(const std::function<bool()>& holds,
                                                                Duration at_most) {
    const bool has_held = parts_->cluster.run_until(holds, at_most);
    if (const Verdict& verdict = parts_->world.verdict; verdict.has_failed())
        throw std::runtime_error(
            fmt::format("Invariant violated: {}.\n{}", verdict.text(), story()));
    return has_held;
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::take(const Step& step) {
    if (step.kind < Step::upgrade) return parts_->steps.take(step);
    UpgradeRun(parts_->cluster, parts_->steps).take(step);
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::begin_load(const Load& load) {
    parts_->loads.emplace_back(parts_->cluster, load);
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::add(ReplicaId id, bool as_learner) {
    SimulatedCluster& cluster = parts_->cluster;
    if (id == cluster.next_id()) cluster.initialize(cluster.add_computer());
    cluster.clients.administer(cluster.find(0), Call::add,
                               {id, Computer::address_of(id), as_learner}, 60s);
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::transfer(ReplicaId to) {
    parts_->cluster.clients.administer(parts_->cluster.find(0), Call::transfer, {to}, 10s);
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::administer(ReplicaId at, Call::Kind kind,
                                                                 ReplicaId id, Duration timeout) {
    parts_->cluster.clients.administer(parts_->computer(at), kind, {id, Computer::address_of(id)},
                                       timeout);
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::claim_address_of(ReplicaId id) {
    Computer& claimant = parts_->cluster.add_computer();
    claimant.repeats_first_command_line = false;
    claimant.address = Computer::address_of(id);
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::deploy(ReplicaId id, std::size_t release,
                                                             std::optional<std::uint64_t> hold,
                                                             Duration down) {
    parts_->computer(id).deployment = {release, hold};
    parts_->computer(id).crash(false, down);
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::multiply_timeout(ReplicaId id, int factor) {
    parts_->computer(id).timing.factor = factor;
    parts_->computer(id).crash(false, {});
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::set_distance(ReplicaId id, Duration one_way) {
    parts_->world.wires.distances[testing::detail::as_size(id.value)] = one_way;
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::cut(ReplicaId a, ReplicaId b) {
    parts_->world.wires.blocked.emplace(testing::detail::as_size(a.value),
                                        testing::detail::as_size(b.value));
    parts_->world.wires.blocked.emplace(testing::detail::as_size(b.value),
                                        testing::detail::as_size(a.value));
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::leave_room(
    ReplicaId id, std::optional<std::uint64_t> bytes) {
    Volume& volume = parts_->computer(id).volume;
    volume.faults.capacity = bytes ? std::optional(volume.bytes_used() + *bytes) : std::nullopt;
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::step_wall_clock(ReplicaId id, Duration by) {
    parts_->computer(id).step_wall_clock(by);
}

LITTLE_RAFT_NODE_TESTING_INLINE ScriptedCluster::Endings ScriptedCluster::endings() const {
    using Record = SteadyClients::Record;
    Endings counts;
    for (const Record& record : parts_->loads.back().records())
        ++(record.outcome == Record::answered   ? counts.answered
           : record.outcome == Record::not_done ? counts.not_done
                                                : counts.others);
    return counts;
}

LITTLE_RAFT_NODE_TESTING_INLINE void ScriptedCluster::set_lacks_threads(ReplicaId id, bool lacks) {
    parts_->computer(id).run()->process->lacks_threads = lacks;
}

LITTLE_RAFT_NODE_TESTING_INLINE bool ScriptedCluster::is_live(ReplicaId id) const {
    return why_not_live(parts_->computer(id).run()->monitor->last_report()).empty();
}

LITTLE_RAFT_NODE_TESTING_INLINE bool ScriptedCluster::is_ready(ReplicaId id) const {
    return why_not_ready(parts_->computer(id).run()->monitor->last_report()).empty();
}

LITTLE_RAFT_NODE_TESTING_INLINE bool ScriptedCluster::has_timer(ReplicaId id) const {
    return parts_->computer(id).run()->machine.own_timer().has_value();
}

LITTLE_RAFT_NODE_TESTING_INLINE Time ScriptedCluster::now() const {
    return parts_->world.scheduler.now();
}

LITTLE_RAFT_NODE_TESTING_INLINE NodeStatus ScriptedCluster::status(ReplicaId id) const {
    return parts_->computer(id).status();
}

LITTLE_RAFT_NODE_TESTING_INLINE ReplicaId ScriptedCluster::leader() const {
    std::pair<Term, ReplicaId> latest;
    for (const Computer& computer : parts_->cluster.computers)
        if (const Status raft = computer.status().raft; computer.run() && raft.role == Role::leader)
            latest = std::max(latest, {raft.term, raft.id});
    return latest.second;
}

LITTLE_RAFT_NODE_TESTING_INLINE const std::vector<PriorityTransfer>&
ScriptedCluster::priority_transfers() const {
    return parts_->world.placement.transfers;
}

LITTLE_RAFT_NODE_TESTING_INLINE const std::string& ScriptedCluster::story() const {
    return parts_->world.story;
}
// NOLINTEND(misc-definitions-in-headers)

}  // namespace little_raft::node::detail::simulation
