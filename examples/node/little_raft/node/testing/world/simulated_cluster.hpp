// The computers of one simulated run, and the laws that hold at any time.
#ifndef LITTLE_RAFT_NODE_SIMULATED_CLUSTER_HPP
#define LITTLE_RAFT_NODE_SIMULATED_CLUSTER_HPP

#include "../laws/kept_log_laws.hpp"
#include "../laws/leader_laws.hpp"
#include "../laws/member_version_laws.hpp"
#include "../laws/probe_laws.hpp"
#include "../laws/rollback_laws.hpp"
#include "../laws/transfer_laws.hpp"
#include "lasting_features.hpp"

namespace little_raft::node::detail::simulation {

/// Owns a run, and drives it in the simulation's thread. run_until() runs the events, restarts dead
/// replicas between them, and checks the laws about every 100 ms of simulated time. Once a law is
/// broken, no further event begins there, so each later wait returns at once.
class SimulatedCluster {
 public:
    SimulatedCluster(const Subject& subject, const Schedule& schedule, bool is_verbose)
        : world(subject, schedule, is_verbose) {
        std::vector<Member> members;
        for (std::uint64_t id = 1; id <= world.setup.initial_members; ++id)
            members.push_back({{id}, Computer::address_of({id})});
        while (computers.size() < members.size()) {
            Computer& computer = add_computer(members);
            computer.holds_cluster_version = world.setup.holds_cluster_version;
            initialize(computer);
        }
    }
    ~SimulatedCluster() {
        for (Computer& computer : computers) computer.retire();
        world.scheduler.clear();
    }

    World world;
    Computers computers;
    Clients clients{world, computers};
    RollbackLaws rollback_laws{world.verdict};
    KeptLogLaws kept_log_laws{world, computers};
    TransferLaws transfer_laws{world, computers};

    ReplicaId next_id() const { return {computers.size() + 1}; }
    Computer& add_computer(std::vector<Member> members = {}) {
        Computer& computer = computers.emplace_back(world, next_id(), std::move(members));
        if (world.upgrade_laws) choose_release(computer);
        return computer;
    }
    /// If the founders hold the cluster version, this computer may do so too.
    void add_joining_computer() {
        Computer& computer = add_computer();
        computer.holds_cluster_version =
            world.setup.holds_cluster_version && world.random.one_in(2);
        initialize(computer);
    }
    /// A drawn id would not tell the computer, so --init stores an id first.
    void add_auto_joining_computer() {
        Computer& computer = add_computer();
        computer.asks_to_join = true;
        clients.on_auto_join(computer.id);
        initialize(computer);
    }
    /// Runs --init, if this computer needs it before its first start.
    void initialize(Computer& computer) {
        if (!world.setup.uses_init && !computer.asks_to_join) return;
        NodeOptions options = computer.options(true);
        options.init = true;
        const auto result = computer.run_offline(options);
        world.verdict.require(result.first, "a replica on a working disk starts and runs",
                              [&] { return result.second; });
        computer.repeats_first_command_line = false;
    }

    /// Returns the computers that are not retired, including those that are down.
    std::vector<Computer*> active() {
        std::vector<Computer*> found;
        for (Computer& computer : computers)
            if (!computer.is_retired()) found.push_back(&computer);
        return found;
    }
    /// See Step::target.
    Computer& find(std::size_t target) {
        const std::vector<Computer*> all = active();
        for (Computer* computer : all)
            if (target == 0 && computer->run() && computer->status().raft.role == Role::leader)
                return *computer;
        return *all[(std::max<std::size_t>(target, 1) - 1) % all.size()];
    }

    void wipe(Computer& computer) {
        if (!computer.has_lost_data && computer.is_initial_member())
            lost_identities_[computer.id] = computer.status().identity;
        computer.has_lost_data = true;
        computer.knows_of_rollback = computer.asks_to_join = false;
        computer.contradicted_at.reset();
        computer.volume.wipe();
    }

    /// Returns false if the condition does not hold in time, or a law is broken. The condition is
    /// tested about every 50 ms, and not after each event.
    bool run_until(const std::function<bool()>& holds, Duration at_most) {
        LITTLE_RAFT_ASSERT(!Process::current, "no process drives the run");
        const Time end = world.scheduler.now() + at_most;
        while (!world.verdict.has_failed() && !holds()) {
            if (world.scheduler.now() >= end) return false;
            run_events(std::min(end, world.scheduler.now() + condition_interval));
            if (world.scheduler.now() >= next_check_) check_laws();
        }
        return !world.verdict.has_failed();
    }
    void run_for(Duration time) {
        run_until([] { return false; }, time);
    }

    /// Waits until each replica knows the latest cluster version, and has answered a command.
    void wait_until_begun() {
        auto has_latest_version = [](const Computer& computer) {
            return computer.status().cluster_version == latest_cluster_version;
        };
        run_until(
            [&] { return std::all_of(computers.begin(), computers.end(), has_latest_version); },
            60s);
        for (Computer& computer : computers) clients.submit(computer, world.draw_command(), 60s);
        run_until([this] { return !clients.has_open_calls(); }, 60s);
        world.verdict.require(clients.answers == computers.size(), "a new cluster answers",
                              [] { return "this did not happen within a minute"; });
    }

    void begin_calm() {
        auto is_ready = [](const Computer& one) {
            return one.run() && why_not_ready(one.run()->monitor->last_report()).empty();
        };
        world.is_calm = run_until(
            [&] { return std::all_of(computers.begin(), computers.end(), is_ready); }, 20s);
        world.verdict.require(world.is_calm, "a new cluster without faults becomes ready",
                              [] { return "this did not happen within 20 s"; });
    }
    /// A later fault must not excuse the open calls.
    void end_calm() {
        if (!world.is_calm) return;
        run_until([this] { return !clients.has_open_calls(); }, 2 * ample_timeout);
        ++world.reached["calls without a fault"];
        world.is_calm = false;
    }

    void end_faults(Computer& computer) {
        computer.volume.faults = {};
        computer.stay_down_for({});
        if (computer.run()) computer.run()->process->paused_until = {};
    }

 private:
    /// This bound is ample for the timers, jobs and connections of a replica with few peers.
    static constexpr std::size_t events_max = 2'000;
    static constexpr std::uint64_t events_at_once_max = 1'000'000;
    static constexpr Duration condition_interval = 50ms, law_interval = 100ms;

    void choose_release(Computer& computer) {
        const Rollout& rollout = *world.setup.rollout;
        if (!computer.is_initial_member()) {
            computer.deployment.release = world.random.index(rollout.releases.size());
            return;
        }
        computer.deployment.release = rollout.first_releases.at(computers.size() - 1);
        world.upgrade_laws->watch_member(computer.id);
    }

    void run_events(Time end) {
        std::uint64_t count = 0;
        do {
            for (Computer& computer : computers) computer.supervise();
            leader_laws_.after_event();
            world.verdict.require(++count < events_at_once_max,
                                  "the event loop eventually goes idle",
                                  [] { return "it keeps running without time passing"; });
        } while (!world.verdict.has_failed() && world.scheduler.run_one(end));
    }

    void check_laws() {
        next_check_ = world.scheduler.now() + law_interval;
        clients.check_open_calls();
        for (Computer* computer : active()) {
            if (!computer->run()) continue;
            const NodeStatus status = computer->status();
            const std::size_t events = computer->run()->process->events;
            world.verdict.require(events < events_max, "memory is bounded", [&] {
                return fmt::format("{} events are queued for replica {}", events,
                                   computer->id.value);
            });
            check_wiped(*computer, status);
            rollback_laws.check(*computer, status);
            check_cluster_version(*computer, status);
            member_version_laws_.check(*computer, status);
            check_drafts(*computer);
            computer->check_durability();
            check_services(*computer, status);
            if (world.upgrade_laws && !computer->has_lost_data && !status.identity.empty())
                record_version(*computer, status);
            if (world.setup.tuning.kept_snapshots > 1) {
                kept_log_laws.check(*computer, status);
                transfer_laws.check(*computer, status);
            }
            if (!world.setup.combines_features) continue;
            check_probes(world, clients, *computer);
            record_lasting_features(world, computers, *computer, status);
        }
    }

    void record_version(const Computer& computer, const NodeStatus& status) {
        world.upgrade_laws->on_version(status.node_version);
        if (computer.is_initial_member()) return;
        if (computer.run()->deployment.release == Rollout::old_release)
            ++world.reached["a joined replica with the old program"];
        if (status.node_version > 1) ++world.reached["a joined replica at a raised version"];
    }

    void check_services(const Computer& computer, const NodeStatus& status) {
        for (const NodeDivergence& found : status.divergences)
            world.verdict.require(world.diverged == computer.id || world.diverged == found.other,
                                  "a correct state machine raises no alarm", [&] {
                                      return fmt::format(
                                          "replica {} reports that the {} of replica {} differ",
                                          computer.id.value, found.of_state ? "states" : "answers",
                                          found.other.value);
                                  });
        world.verdict.require(!status.is_outvoted || world.diverged == computer.id,
                              "a correct replica is never outvoted", [&] {
                                  return fmt::format("violated on replica {}", computer.id.value);
                              });
        world.verdict.require(!status.is_outvoted || !world.is_cleared,
                              "a cleared replica is not outvoted for an old difference", [&] {
                                  return fmt::format("violated on replica {}", computer.id.value);
                              });
        const auto& work = computer.run()->machine.leadership();
        world.verdict.require(
            !work || (status.raft.role == Role::leader && status.raft.term == work->term),
            "leader work ends with its term",
            [&] { return fmt::format("violated on replica {}", computer.id.value); });
    }

    /// A wiped founder has forgotten its votes, so it must not take part in its old cluster.
    void check_wiped(Computer& computer, const NodeStatus& status) {
        const auto lost = lost_identities_.find(computer.id);
        if (lost == lost_identities_.end() || lost->second.empty() ||
            computer.run()->has_lost_directory)
            return;
        auto is_of_old_cluster = [this](std::optional<ReplicaId> id) {
            return id && !computers[id->value - 1].has_lost_data;
        };
        const bool takes_part = status.identity == lost->second ||
                                is_of_old_cluster(status.raft.leader) ||
                                is_of_old_cluster(status.raft.voted_for);
        world.verdict.require(!takes_part, "a wiped member does not participate", [&] {
            return fmt::format("replica {} is participating again", computer.id.value);
        });
    }

    void check_cluster_version(const Computer& computer, const NodeStatus& status) {
        if (status.cluster_version <= minimum_cluster_version || computer.has_lost_data) return;
        for (const Computer* other : active()) {
            const bool is_member = other->is_initial_member() && !clients.may_be_removed(other->id);
            const bool is_left_behind = other == &computer
                                            ? other->holds_cluster_version
                                            : is_member && !other->has_run_without_hold;
            world.verdict.require(
                !is_left_behind, "the cluster version is raised only when all members support it",
                [&] {
                    return fmt::format("replica {} does not support the version of replica {}",
                                       other->id.value, computer.id.value);
                });
        }
    }

    /// What a crash has left stays until the next write of that file.
    void check_drafts(const Computer& computer) {
        if (computer.has_crashed) return;
        for (const char* directory : {Computer::directory, "/backups"})
            for (const std::string& name : computer.volume.list(directory))
                world.verdict.require(
                    !name.ends_with(".new"), "a failed write leaves no file behind",
                    [&] { return fmt::format("replica {} has {}", computer.id.value, name); });
    }

    std::map<ReplicaId, std::string> lost_identities_;  // Wiped founders had these identities.
    MemberVersionLaws member_version_laws_{world, computers};
    LeaderLaws leader_laws_{world, computers, clients};
    Time next_check_ = {};
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SIMULATED_CLUSTER_HPP
