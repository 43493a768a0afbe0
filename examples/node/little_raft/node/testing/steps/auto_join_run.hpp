// A simulated run in which all replicas have the same command line, with --auto-join. No operator
// changes the members: computers are added and wiped, and must find their places by themselves.
#ifndef LITTLE_RAFT_NODE_AUTO_JOIN_RUN_HPP
#define LITTLE_RAFT_NODE_AUTO_JOIN_RUN_HPP

#include "../laws/placement_laws.hpp"
#include "steps.hpp"

namespace little_raft::node::detail::simulation {

/// A wiped computer must return under a new id, and a member that responds must never be replaced.
/// This class also takes the place of Finale. It runs in the simulation's thread, between events.
class AutoJoinRun {
 public:
    /// Steps takes the calls and faults that name no id.
    AutoJoinRun(SimulatedCluster& cluster, Steps& steps) : cluster_(cluster), steps_(steps) {
        while (cluster_.computers.size() < 3) add_computer();
    }

    void take(const Step& step) {
        const bool names_ids = (step.kind >= Step::transfer && step.kind <= Step::remove) ||
                               step.kind == Step::switch_version_hold || step.kind >= Step::wipe;
        if (step.kind == Step::add && cluster_.computers.size() < Computer::seed_count)
            add_computer();
        else if (names_ids || step.seed % 32 == 0)
            wipe(cluster_.find(step.target), step);
        else
            steps_.take(step);
    }

    /// Returns false if the cluster has not recovered. That breaks no law if too many disks are
    /// lost.
    bool finish() {
        world_.add_to_story("all faults have ended");
        for (Computer& computer : cluster_.computers) cluster_.end_faults(computer);
        if (!recover()) return false;
        PlacementLaws(cluster_).check();
        // Those laws may leave a replica down, and a silent member is rightly replaced.
        if (!recover()) return false;
        claim_address_of_live_member();
        return true;
    }

 private:
    Computer& add_computer() {
        world_.add_to_story(fmt::format("add host {}", cluster_.next_id().value));
        Computer& computer = cluster_.add_computer();
        computer.repeats_first_command_line = false;
        return computer;
    }

    /// Most wipes leave a majority. Half of them are timed so that the next faults meet the
    /// replacement.
    void wipe(Computer& computer, const Step& step) {
        computer.reap();
        const std::set<ReplicaId> before = lost_;
        lost_.insert({computer.id, computer.status().raft.id});
        if (!has_majority() && step.seed / 32 % 16 != 0) return void(lost_ = before);
        world_.add_to_story(fmt::format("wipe host {}", computer.id.value));
        computer.crash(true, step.duration / 8);
        computer.volume.wipe();
        if (step.count % 2 == 0) cluster_.run_for(3s + step.duration / 8);
    }

    /// Whether each membership that a surviving replica knows still has a majority. A cluster that
    /// has not begun must not have lost any disk.
    bool has_majority() const {
        bool has_begun = false;
        for (const Computer& computer : cluster_.computers) {
            const NodeStatus status = computer.status();
            if (lost_.contains(status.raft.id)) continue;
            has_begun |= status.raft.term.value > 0 && !status.membership.members.empty();
            if (!is_majority(status.membership.members) || !is_majority(status.membership.outgoing))
                return false;
        }
        return has_begun || lost_.empty();
    }
    bool is_majority(const std::vector<Member>& members) const {
        std::ptrdiff_t surplus = 0;
        for (const Member& member : members)
            if (!member.learner) surplus += lost_.contains(member.id) ? -1 : 1;
        return members.empty() || surplus > 0;
    }

    /// Whether this computer knows the replicas of all computers as voters, and nobody else.
    bool knows_all(const Computer& computer) const {
        const Membership membership = computer.status().membership;
        auto runs = [&](const Member& member) {
            return std::any_of(cluster_.computers.begin(), cluster_.computers.end(),
                               [&](const Computer& other) {
                                   return other.run() && other.status().raft.id == member.id &&
                                          other.address == member.address && !member.learner;
                               });
        };
        return membership.outgoing.empty() &&
               membership.members.size() == cluster_.computers.size() &&
               std::all_of(membership.members.begin(), membership.members.end(), runs);
    }

    /// Each computer must become a voter, and get a command through. A command that a second
    /// cluster answers breaks the ledger's laws.
    bool recover() {
        const auto served = std::make_shared<std::set<ReplicaId>>();
        for (int second = 0; second < 90 && !world_.verdict.has_failed(); ++second) {
            bool is_over = true;
            for (Computer& computer : cluster_.computers) {
                const bool has_served = served->contains(computer.id);
                is_over &= has_served && knows_all(computer);
                if (!has_served) submit(computer, served);
                world_.verdict.require(
                    !computer.run() || !lost_.contains(computer.status().raft.id),
                    "an empty replica takes a new id",
                    [&] { return fmt::format("host {} kept its old id", computer.id.value); });
            }
            if (is_over) return true;
            if (second >= 5 && !has_majority()) return false;
            cluster_.run_for(1s);
        }
        world_.verdict.require(false, "a majority replaces lost members", [&] {
            return fmt::format("only {} have answered", served->size());
        });
        return false;
    }

    void submit(Computer& at, const std::shared_ptr<std::set<ReplicaId>>& served) {
        cluster_.clients.submit(at, world_.draw_command(), 10s,
                                [served, id = at.id](bool is_applied) {
                                    if (is_applied) served->insert(id);
                                });
    }

    /// Starts a new computer with a member's address, as after a typing error. All members must
    /// run, and reach the leader.
    void claim_address_of_live_member() {
        const Computer& member = cluster_.find(1 + world_.random.index(Computer::seed_count));
        const ReplicaId id = member.status().raft.id;
        Computer& leader = cluster_.find(0);
        add_computer().address = member.address;
        cluster_.run_for(7s);
        const std::vector<Member> members = leader.status().membership.members;
        world_.verdict.require(
            std::any_of(members.begin(), members.end(),
                        [id](const Member& m) { return m.id == id; }),
            "a member that responds is not replaced",
            [&] { return fmt::format("the member on host {} was replaced", member.id.value); });
    }

    SimulatedCluster& cluster_;
    Steps& steps_;
    World& world_ = cluster_.world;
    std::set<ReplicaId> lost_;  // These ids were lost with their disks.
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_AUTO_JOIN_RUN_HPP
