// A ScriptedCluster whose machines count their commands.
#include "scripted_cluster.hpp"

#include "counter_subject.hpp"
#include "little_raft/node/testing/steps/steps.hpp"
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

ScriptedCluster::ScriptedCluster(const Setup& setup, std::uint64_t seed)
    : parts_(std::make_unique<Parts>(setup, seed)) {}
ScriptedCluster::~ScriptedCluster() = default;

void ScriptedCluster::run_for(Duration time) {
    run_until([] { return false; }, time);
}

bool ScriptedCluster::run_until(const std::function<bool()>& holds, Duration at_most) {
    const bool has_held = parts_->cluster.run_until(holds, at_most);
    if (const Verdict& verdict = parts_->world.verdict; verdict.has_failed())
        throw std::runtime_error(
            fmt::format("Invariant violated: {}.\n{}", verdict.text(), story()));
    return has_held;
}

void ScriptedCluster::take(const Step& step) {
    if (step.kind < Step::upgrade) return parts_->steps.take(step);
    UpgradeRun(parts_->cluster, parts_->steps).take(step);
}

void ScriptedCluster::begin_load(const Load& load) {
    parts_->loads.emplace_back(parts_->cluster, load);
}

void ScriptedCluster::add(ReplicaId id, bool as_learner) {
    SimulatedCluster& cluster = parts_->cluster;
    if (id == cluster.next_id()) cluster.initialize(cluster.add_computer());
    cluster.clients.administer(cluster.find(0), Call::add,
                               {id, Computer::address_of(id), as_learner}, 60s);
}

void ScriptedCluster::transfer(ReplicaId to) {
    parts_->cluster.clients.administer(parts_->cluster.find(0), Call::transfer, {to}, 10s);
}

void ScriptedCluster::administer(ReplicaId at, Call::Kind kind, ReplicaId id, Duration timeout) {
    parts_->cluster.clients.administer(parts_->computer(at), kind, {id, Computer::address_of(id)},
                                       timeout);
}

void ScriptedCluster::claim_address_of(ReplicaId id) {
    Computer& claimant = parts_->cluster.add_computer();
    claimant.repeats_first_command_line = false;
    claimant.address = Computer::address_of(id);
}

void ScriptedCluster::deploy(ReplicaId id, std::size_t release, std::optional<std::uint64_t> hold,
                             Duration down) {
    parts_->computer(id).deployment = {release, hold};
    parts_->computer(id).crash(false, down);
}

void ScriptedCluster::multiply_timeout(ReplicaId id, int factor) {
    parts_->computer(id).timing.factor = factor;
    parts_->computer(id).crash(false, {});
}

void ScriptedCluster::set_distance(ReplicaId id, Duration one_way) {
    parts_->world.wires.distances[testing::detail::as_size(id.value)] = one_way;
}

void ScriptedCluster::cut(ReplicaId a, ReplicaId b) {
    parts_->world.wires.blocked.emplace(testing::detail::as_size(a.value),
                                        testing::detail::as_size(b.value));
    parts_->world.wires.blocked.emplace(testing::detail::as_size(b.value),
                                        testing::detail::as_size(a.value));
}

void ScriptedCluster::leave_room(ReplicaId id, std::optional<std::uint64_t> bytes) {
    Volume& volume = parts_->computer(id).volume;
    volume.faults.capacity = bytes ? std::optional(volume.bytes_used() + *bytes) : std::nullopt;
}

void ScriptedCluster::step_wall_clock(ReplicaId id, Duration by) {
    parts_->computer(id).step_wall_clock(by);
}

ScriptedCluster::Endings ScriptedCluster::endings() const {
    using Record = SteadyClients::Record;
    Endings counts;
    for (const Record& record : parts_->loads.back().records())
        ++(record.outcome == Record::answered   ? counts.answered
           : record.outcome == Record::not_done ? counts.not_done
                                                : counts.others);
    return counts;
}

void ScriptedCluster::set_lacks_threads(ReplicaId id, bool lacks) {
    parts_->computer(id).run()->process->lacks_threads = lacks;
}

bool ScriptedCluster::is_live(ReplicaId id) const {
    return why_not_live(parts_->computer(id).run()->monitor->last_report()).empty();
}

bool ScriptedCluster::is_ready(ReplicaId id) const {
    return why_not_ready(parts_->computer(id).run()->monitor->last_report()).empty();
}

bool ScriptedCluster::has_timer(ReplicaId id) const {
    return parts_->computer(id).run()->machine.own_timer().has_value();
}

Time ScriptedCluster::now() const { return parts_->world.scheduler.now(); }

NodeStatus ScriptedCluster::status(ReplicaId id) const { return parts_->computer(id).status(); }

ReplicaId ScriptedCluster::leader() const {
    std::pair<Term, ReplicaId> latest;
    for (const Computer& computer : parts_->cluster.computers)
        if (const Status raft = computer.status().raft; computer.run() && raft.role == Role::leader)
            latest = std::max(latest, {raft.term, raft.id});
    return latest.second;
}

const std::vector<PriorityTransfer>& ScriptedCluster::priority_transfers() const {
    return parts_->world.placement.transfers;
}

const std::string& ScriptedCluster::story() const { return parts_->world.story; }

}  // namespace little_raft::node::detail::simulation
