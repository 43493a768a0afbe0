// The end of a simulated run: the faults stop, and the cluster must recover.
#ifndef LITTLE_RAFT_NODE_FINALE_HPP
#define LITTLE_RAFT_NODE_FINALE_HPP

#include "../laws/placement_laws.hpp"
#include "checkup.hpp"
#include "last_calls.hpp"

namespace little_raft::node::detail::simulation {

/// Checks liveness, which no law can require while faults go on. A healthy majority must serve
/// calls, first beside one sick replica and then without any fault. Afterwards the members must
/// reach the same state and clean up. It runs in the simulation's thread, between events.
class Finale {
 public:
    explicit Finale(SimulatedCluster& cluster) : cluster_(cluster) {}

    /// Returns false if the cluster has not recovered. That breaks no law if too many disks are
    /// lost.
    bool run() {
        for (Computer* computer : cluster_.active()) {
            cluster_.end_faults(*computer);
            if (std::exchange(computer->holds_cluster_version, false)) computer->crash(false, {});
            if (std::exchange(computer->deployment, {}) != Deployment{}) computer->crash(false, {});
        }
        recover_beside_sick_replica();
        if (!recover()) return false;
        PlacementLaws(cluster_).check();
        if (world_.setup.combines_features) {
            for (Computer* computer : cluster_.active()) computer->set_wall_clock_right();
            cluster_.run_for(Checkup::time_to_calm_down);
        }
        come_to_rest();
        return true;
    }

    /// Each healthy member must get a command and then a read through. Returns false if a law is
    /// broken, or if no majority is healthy.
    bool recover(const Action& meanwhile = [] {}) {
        const auto served = std::make_shared<std::set<ReplicaId>>();
        Time next_calls = {};
        bool is_possible = true;
        auto has_recovered = [&] {
            meanwhile();
            if (have_all_served(*served)) return true;
            if (world_.scheduler.now() < next_calls) return false;
            if (next_calls != Time{}) is_possible = has_healthy_majority();
            next_calls = world_.scheduler.now() + 1s;
            for (Computer* computer : cluster_.active())
                if (is_healthy(*computer) && !served->contains(computer->id))
                    call(*computer, served);
            return !is_possible;
        };
        const bool has_ended = cluster_.run_until(has_recovered, recovery_time);
        world_.verdict.require(has_ended, "a healthy majority recovers", [&] {
            return fmt::format("after a minute, only {} of its members have answered",
                               served->size());
        });
        return has_ended && is_possible;
    }

    /// The healthy members, as the leader of the latest term knows them.
    std::vector<Computer*> members() {
        std::optional<NodeStatus> leader;
        for (const Computer* computer : cluster_.active()) {
            if (!computer->run() || leads_second_cluster(*computer)) continue;
            const NodeStatus status = computer->status();
            if (status.raft.role == Role::leader &&
                (!leader || status.raft.term > leader->raft.term))
                leader = status;
        }
        std::vector<Computer*> found;
        for (const Member& member : leader ? leader->membership.members : std::vector<Member>())
            if (Computer& computer = cluster_.computers[member.id.value - 1]; is_healthy(computer))
                found.push_back(&computer);
        return found;
    }

 private:
    /// A silent connection takes 11 s to notice, and a proposal may wait 4 s for its repetition.
    static constexpr Duration recovery_time = 60s;
    static constexpr Duration command_time_max = 500ms;
    static constexpr const char* not_compacted = "has not compacted its log";
    /// These limits are for what a directory at rest has besides its segments and its database.
    static constexpr std::size_t other_files_max = 10, checkpoints_max = 2;

    bool is_healthy(const Computer& computer) const {
        return !computer.has_lost_data && !computer.is_retired() && &computer != sick_;
    }

    /// Whether the cluster can recover. Replicas may know different memberships, and any of those
    /// may prevail, so each needs a healthy majority.
    bool has_healthy_majority() {
        bool knows_members = false;
        for (const Computer* computer : cluster_.active()) {
            if (computer->has_lost_data) continue;
            const Membership membership = computer->status().membership;
            knows_members |= is_healthy(*computer) && !membership.members.empty();
            if (!is_healthy_majority(membership.members) ||
                !is_healthy_majority(membership.outgoing))
                return false;
        }
        // A new cluster begins only when all its members are there.
        const auto all = cluster_.active();
        auto has_begun = [&](const Computer* computer) {
            return is_healthy(*computer) && computer->status().raft.term.value > 0;
        };
        auto is_there = [&](const Computer* computer) {
            return is_healthy(*computer) || !computer->is_initial_member();
        };
        return knows_members && (std::any_of(all.begin(), all.end(), has_begun) ||
                                 std::all_of(all.begin(), all.end(), is_there));
    }
    bool is_healthy_majority(const std::vector<Member>& members) const {
        std::ptrdiff_t surplus = 0;
        for (const Member& member : members)
            if (!member.learner)
                surplus += is_healthy(cluster_.computers[member.id.value - 1]) ? 1 : -1;
        return members.empty() || surplus > 0;
    }

    void recover_beside_sick_replica() {
        sick_ = &cluster_.find(world_.random.index(3));
        const bool hangs = world_.random.one_in(2);
        world_.add_to_story(fmt::format("the faults end, but replica {} {}", sick_->id.value,
                                        hangs ? "has a hung disk" : "is down"));
        if (hangs)
            sick_->volume.faults.hangs_until = never;
        else
            sick_->crash(true, indefinitely);
        recover();
        cluster_.end_faults(*std::exchange(sick_, nullptr));
        world_.add_to_story("all faults have ended");
    }

    void call(Computer& at, const std::shared_ptr<std::set<ReplicaId>>& served) {
        Clients& clients = cluster_.clients;
        clients.submit(at, world_.draw_command(), 10s, [&clients, &at, served](bool is_applied) {
            if (is_applied)
                clients.read(at, 10s, [&at, served](bool is_read) {
                    is_read ? void(served->insert(at.id)) : void();
                });
        });
    }

    /// A replica that was wiped before the cluster began may rightly lead the first cluster.
    bool leads_second_cluster(const Computer& computer) {
        const auto all = cluster_.active();
        return computer.has_lost_data &&
               std::none_of(all.begin(), all.end(), [&](const Computer* other) {
                   return !other->has_lost_data &&
                          other->status().identity == computer.status().identity;
               });
    }

    bool have_all_served(const std::set<ReplicaId>& served) {
        const std::vector<Computer*> all = members();
        return !all.empty() && std::all_of(all.begin(), all.end(), [&](const Computer* member) {
            return served.contains(member->id);
        });
    }

    /// Says why the cluster is not yet at rest, or returns an empty text.
    std::string find_unfinished() {
        const std::vector<Computer*> all = members();
        if (all.empty()) return "there is no leader";
        for (const Computer* member : all)
            if (const char* what = find_unfinished(*member, all.size()))
                return fmt::format("replica {} {}", member->id.value, what);
        if (may_be_migrating(all)) return "a replica may be missing a migration";
        return cluster_.clients.has_open_calls() ? "a call has not completed" : "";
    }
    /// Beside a lost member, the program's version may rise, but it need not. The states are then
    /// comparable only if each replica has applied all committed entries.
    bool may_be_migrating(const std::vector<Computer*>& all) const {
        if (!world_.upgrade_laws) return false;
        const NodeStatus first = all.front()->status();
        if (all.size() == first.membership.members.size()) return false;
        return std::any_of(all.begin(), all.end(), [&](const Computer* member) {
            const Status raft = member->status().raft;
            return raft.last_applied != raft.commit_index ||
                   raft.last_applied != first.raft.last_applied;
        });
    }
    const char* find_unfinished(const Computer& member, std::size_t healthy_members) const {
        const NodeStatus status = member.status();
        const Status& raft = status.raft;
        if (!member.run() || member.run()->machine.count() != world_.ledger.applied())
            return "is missing commands";
        if (!status.membership.outgoing.empty()) return "is in the middle of a membership change";
        if (healthy_members == status.membership.members.size() &&
            status.cluster_version != latest_cluster_version)
            return "has an earlier cluster version";
        if (healthy_members == status.membership.members.size() && world_.upgrade_laws &&
            status.node_version != world_.upgrade_laws->release_of({}).version)
            return "is still at an earlier application version";
        const std::uint64_t entries_max = 2 * world_.setup.snapshot_every;
        if (raft.last_log_index + 1 - raft.first_log_index > entries_max) return not_compacted;
        if (member.volume.list(Computer::directory).size() > entries_max + other_files_max)
            return "still has old log segments";
        const std::optional<WallTime> timer = member.run()->machine.own_timer();
        if (raft.role == Role::leader && timer && *timer < member.wall_time())
            return "is the leader and has an overdue timer";
        return find_leftover(member.volume);
    }
    /// The checkpoint before a leader's snapshot stays until the next one.
    static const char* find_leftover(const Volume& volume) {
        for (const std::string& name : volume.list(Computer::directory))
            if (name.starts_with("snapshot.") || name.ends_with(".incomplete"))
                return "still has a temporary file";
        const std::size_t state_and_checkpoints =
            volume.list(Computer::directory, true).size() - (volume.find(kept_directory()) ? 1 : 0);
        return state_and_checkpoints > 1 + checkpoints_max ? "still has old checkpoints" : nullptr;
    }

    static std::string kept_directory() { return kept_directory_in(Computer::directory); }

    void require_no_kept_files(const std::vector<Computer*>& all) {
        const bool has_absent_member = all.size() < all.front()->status().membership.members.size();
        if (has_absent_member && world_.setup.tuning.claim_time_min > recovery_time) return;
        for (const Computer* member : all)
            world_.verdict.require(
                cluster_.run_until([&] { return member->volume.list(kept_directory()).empty(); },
                                   recovery_time),
                "the retained log is deleted once all members have caught up",
                [&] { return fmt::format("violated on replica {}", member->id.value); });
    }

    /// Whether a hold of an earlier deployment may be all that keeps the version from rising.
    bool needs_release(const std::vector<Computer*>& all) const {
        const NodeStatus status = all.front()->status();
        return world_.upgrade_laws && all.size() == status.membership.members.size() &&
               status.node_version < world_.upgrade_laws->release_of({}).version &&
               std::any_of(all.begin(), all.end(), [&](const Computer* member) {
                   return member->holds.contains(status.node_version);
               });
    }

    /// Waits until all work is done, compares the states, and runs the last checks. Commands go on
    /// meanwhile, because a log that was kept for a follower is cut only at the next snapshot.
    void come_to_rest() {
        auto is_over = [&] {
            if (find_unfinished().empty() || !has_healthy_majority()) return true;
            const std::vector<Computer*> all = members();
            if (all.empty() || cluster_.clients.has_open_calls()) return false;
            if (needs_release(all)) cluster_.clients.release_version(*all.front(), 10s);
            cluster_.clients.submit(*all.front(), world_.draw_command(), 10s);
            return false;
        };
        bool has_ended = cluster_.run_until(is_over, recovery_time);
        // A leader drops the entries that it has held for a transfer only at its next snapshot. On
        // a slow network, the commands up to there take longer than a recovery.
        if (!has_ended && find_unfinished().ends_with(not_compacted))
            has_ended = cluster_.run_until(
                is_over, command_time_max * static_cast<int>(world_.setup.snapshot_every));
        world_.verdict.require(has_ended, "the cluster eventually settles",
                               [&] { return find_unfinished(); });
        if (!find_unfinished().empty()) return;
        const std::vector<Computer*> all = members();
        cluster_.clients.check_members(all.front()->status().membership);
        for (const Computer* member : all)
            world_.verdict.require(member->run()->machine.has_state_of(all.front()->run()->machine),
                                   "replicas have the same state", [&] {
                                       return fmt::format("replicas {} and {} differ",
                                                          all.front()->id.value, member->id.value);
                                   });
        if (world_.setup.combines_features) {
            require_no_kept_files(all);
            Checkup(cluster_, all).run();
        }
        if (std::all_of(all.begin(), all.end(), [](const Computer* member) {
                return member->status().cluster_version == latest_cluster_version;
            }))
            LastCalls(cluster_, all).run();
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    Computer* sick_ = nullptr;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_FINALE_HPP
