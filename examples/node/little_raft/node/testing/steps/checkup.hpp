// During faults, almost any refusal or alarm has an excuse. So a cluster that has come to rest gets
// a checkup. Without a fault, nothing may fail or warn. Then some members get full disks or other
// clocks, and each member must react exactly as the majority of the voters requires.
#ifndef LITTLE_RAFT_NODE_CHECKUP_HPP
#define LITTLE_RAFT_NODE_CHECKUP_HPP

#include "../world/simulated_cluster.hpp"

namespace little_raft::node::detail::simulation {

/// Finale runs the checkup in the simulation's thread, between events.
class Checkup {
 public:
    /// A silent connection takes 11 s to notice.
    static constexpr Duration time_to_calm_down = 13s;

    /// `members` are the healthy members. The other members count for no majority.
    Checkup(SimulatedCluster& cluster, std::vector<Computer*> members)
        : cluster_(cluster), members_(std::move(members)) {}

    void run() {
        if (has_wiped_participant() || !await_health()) return;
        check_calm_service();
        world_.random.one_in(2) ? check_full_disks(draw_members()) : check_clocks(draw_members());
        await_health();
    }

 private:
    using Group = std::set<ReplicaId>;
    static constexpr Duration time_to_react = 5s, timeout = ample_timeout;

    void require(bool holds, const char* law, const Computer& at) {
        world_.verdict.require(holds, law,
                               [&] { return fmt::format("violated on replica {}", at.id.value); });
    }

    /// A founder that was wiped before the cluster began takes part, but gets no calls.
    bool has_wiped_participant() {
        const std::vector<Computer*> all = cluster_.active();
        return std::any_of(all.begin(), all.end(), [](const Computer* one) {
            return one->has_lost_data && one->run() && one->status().takes_part;
        });
    }

    Computer& any_member() { return *members_[world_.random.index(members_.size())]; }
    Group draw_members() {
        Group group;
        for (const Computer* member : members_)
            if (world_.random.one_in(2)) group.insert(member->id);
        return group;
    }
    Group all_but(const Group& group) const {
        Group rest;
        for (const Computer* member : members_)
            if (!group.contains(member->id)) rest.insert(member->id);
        return rest;
    }
    bool is_majority(const Group& group) const {
        const NodeStatus status = members_.front()->status();
        std::ptrdiff_t votes = 0;
        for (const Member& member : status.membership.members)
            votes += !member.learner && group.contains(member.id);
        if (2 * votes == count_voters(status)) ++world_.reached["a checkup of half of the voters"];
        return 2 * votes > count_voters(status);
    }
    static bool has_warned(const Computer& member, std::string_view words) {
        return member.warnings.find(words) != std::string::npos;
    }
    Status raft() const { return members_.front()->status().raft; }

    /// Says why the member's probes fail, or why an alert of alerts.yaml would fire. The text is
    /// empty if the member is healthy.
    std::string find_symptom(const Computer& member) const {
        if (!member.run()) return "it is down";
        const Report report = member.run()->monitor->last_report();
        if (report.snapshot_failures > 0) return "snapshots fail";
        if (report.room.free || report.room.is_full || member.status().lacks_room)
            return "it is low on disk space";
        for (const Computer* other : members_) {
            const MemberReport* seen = report.find_member(other->id);
            if (!seen || !seen->is_connected || seen->lost_disk || seen->is_contradicted)
                return "a member is missing";
            if (abs(seen->clock_lead.value_or(Seconds{})) > 1s) return "clocks differ";
        }
        return why_not_ready(report);
    }
    std::string find_symptom() const {
        for (const Computer* member : members_)
            if (const std::string symptom = find_symptom(*member); !symptom.empty())
                return fmt::format("replica {}: {}", member->id.value, symptom);
        return {};
    }

    bool await_health() {
        const bool is_healthy = cluster_.run_until([this] { return find_symptom().empty(); }, 90s);
        world_.verdict.require(is_healthy, "an alarm clears when its cause ends",
                               [this] { return find_symptom(); });
        return is_healthy;
    }

    /// `call(on_end)` gets a single attempt.
    bool succeeds(const std::function<void(const Clients::OnEnd&)>& call) {
        const auto outcome = std::make_shared<std::optional<bool>>();
        call([outcome](bool has_succeeded) { *outcome = has_succeeded; });
        cluster_.run_until([&] { return outcome->has_value(); }, 2 * timeout);
        return outcome->value_or(false);
    }
    /// Whether a new command ends as not_done for `reason`, or is answered if `reason` is empty.
    bool command_ends_with(Computer& at, std::optional<Reason> reason, bool frees_room = false) {
        return succeeds([&](const auto& on_end) {
            auto compare = [=](const NodeError* error) {
                on_end(error ? error->reason() == reason && error->kind == NodeError::not_done
                             : !reason);
            };
            clients_.submit_only(at, world_.draw_command(), timeout, compare, {}, frees_room);
        });
    }
    bool reads(Computer& at) {
        return succeeds([&](const auto& on_end) { clients_.read(at, timeout, on_end); });
    }

    /// The simulation stalls jobs now and then, even after the faults have ended.
    Duration time_stalled(std::optional<ReplicaId> id) const {
        for (const Computer* member : members_)
            if (member->id == id && member->run()) return member->run()->process->time_off_loop;
        return {};
    }

    struct Tenure {
        Term term;
        std::optional<ReplicaId> leader;
        Duration stalled;  // It is the leader's time_stalled() so far.
    };
    Tenure tenure() { return {raft().term, raft().leader, time_stalled(raft().leader)}; }

    /// A leader hands over by design for a priority, or if a stalled job keeps its machine busy.
    bool may_have_handed_over(const Tenure& before) const {
        const Duration stall_max =
            world_.setup.election_timeout * int{little_raft::detail::constants::timeouts_per_offer};
        return !world_.setup.priorities.empty() ||
               time_stalled(before.leader) - before.stalled > stall_max;
    }

    void check_calm_service() {
        constexpr const char* law = "a healthy cluster refuses nothing";
        world_.add_to_story("the health check begins");
        const Tenure before = tenure();
        for (Computer* member : members_) {
            member->warnings.clear();
            member->volume.was_limited = false;  // An earlier full disk excuses nothing now.
        }
        for (Computer* member : members_)
            require(command_ends_with(*member, {}) && reads(*member), law, *member);
        Computer& at = any_member();
        require(succeeds([&](const auto& on_end) { clients_.backup(at, timeout, on_end); }), law,
                at);
        require(succeeds([&](const auto& on_end) { clients_.snapshot(at, timeout, on_end); }), law,
                at);
        cluster_.run_for(3s);  // Longer than a probe waits for any work.
        if (raft().term != before.term && may_have_handed_over(before)) return;
        require(raft().term == before.term, "a healthy leader stays in office", at);
        std::string symptom = find_symptom();
        // A replica rightly warns of members that are missing, and of strangers.
        if (members_.size() == cluster_.computers.size())
            for (const Computer* member : members_) symptom += member->warnings;
        world_.verdict.require(symptom.empty(), "a healthy cluster raises no alarm",
                               [&] { return symptom; });
    }

    /// The leader must give way exactly if `better` is a majority that excludes it, unless it has
    /// another reason to hand over.
    void check_leader(const Tenure& before, const Group& better) {
        const Computer& leader = cluster_.computers[before.leader->value - 1];
        if (is_majority(better) && !better.contains(leader.id))
            require(
                cluster_.run_until(
                    [&] { return better.contains(raft().leader.value_or(ReplicaId{})); }, timeout),
                "a leader yields to a healthier majority", leader);
        else if (!may_have_handed_over(before))
            require(raft().term == before.term, "a leader yields only to a healthier majority",
                    leader);
    }

    /// A full disk still has room for votes, and for commands that free room.
    void limit_room(Computer& member, bool is_full) {
        const std::uint64_t reserve =
            RoomNeeds(SimulatedDisk::with_small_log(world_.setup.tuning)).reserve;
        const std::uint64_t snapshot_max =
            member.volume.bytes_used() + member.status().raft.log_bytes_since_snapshot;
        // A database that declares its tables also needs room to compact them; see CompactionRoom.
        const bool compacts =
            world_.setup.storage == StateStorage::database && world_.setup.declares_tables;
        const std::uint64_t needed = (compacts ? 3 : 1) * snapshot_max;
        const std::uint64_t too_little = reserve / 4 * 3, scarce = reserve / 2 * 3,
                            ample = 100 * reserve;
        const std::uint64_t room =
            is_full ? too_little : needed + draw_one_of(world_.random, {scarce, ample});
        world_.add_to_story(fmt::format("replica {} has {} free bytes", member.id.value, room));
        member.volume.faults.steady_room = room;
    }

    /// All disks fill at the same instant.
    void check_full_disks(const Group& full) {
        const Tenure before = tenure();
        if (!before.leader) return;
        for (Computer* member : members_) limit_room(*member, full.contains(member->id));
        cluster_.run_for(time_to_react);
        ++world_.reached["a checkup with full disks"];
        check_leader(before, all_but(full));
        for (Computer* member : members_) {
            const bool refuses = full.contains(member->id) || !is_majority(all_but(full));
            require(member->status().lacks_room == refuses &&
                        command_ends_with(*member,
                                          refuses ? std::optional(Reason::no_room) : std::nullopt),
                    "a command requires free disk space on its replica and on a majority", *member);
            require(full.contains(member->id) ||
                        has_warned(*member, "the disks of other replicas are full") == refuses,
                    "a replica says why it refuses commands", *member);
        }
        Computer& at = any_member();
        require(reads(at) && command_ends_with(at, {}, /*frees_room=*/true),
                "replicas with full disks accept reads, and commands that free space", at);
        for (Computer* member : members_) member->volume.faults.steady_room.reset();
    }

    /// The leader's clock has just stepped, and no other replica has told it so.
    void check_stamp(Computer& leader) {
        if (!world_.setup.uses_time || !world_.setup.apply_takes_context) return;
        const WallTime began = wall_time_at(world_.scheduler.now());
        require(command_ends_with(leader, {}) && world_.ledger.last_time() > began - 1s &&
                    world_.ledger.last_time() < wall_time_at(world_.scheduler.now()) + 1s,
                "no command gets its time from a wrong clock", leader);
    }

    void check_clocks(const Group& stepped) {
        const Tenure before = tenure();
        if (!before.leader) return;
        world_.setup.clocks_differ = true;
        const Duration step = draw_one_of<Duration>(world_.random, {-20s, 20s});
        for (const ReplicaId id : stepped) {
            world_.add_to_story(
                fmt::format("the clock of replica {} steps by {} s", id.value, step / 1s));
            cluster_.computers[id.value - 1].step_wall_clock(step);
        }
        if (stepped.contains(*before.leader) && is_majority(all_but(stepped)))
            check_stamp(cluster_.computers[before.leader->value - 1]);
        cluster_.run_for(time_to_react);
        ++world_.reached["a checkup with wrong clocks"];
        const Group against_leader = stepped.contains(*before.leader) ? all_but(stepped) : stepped;
        check_leader(before, world_.setup.uses_time ? against_leader : Group{});
        for (Computer* member : members_) {
            require((member->status().clock_difference > 10s) == !against_leader.empty(),
                    "the status shows whether clocks differ", *member);
            require(has_warned(*member, "the clock of replica") == !against_leader.empty(),
                    "a replica warns if and only if clocks differ", *member);
            require(command_ends_with(*member, {}), "a wrong clock does not block commands",
                    *member);
        }
        for (Computer* member : members_) member->set_wall_clock_right();
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    Clients& clients_ = cluster_.clients;
    std::vector<Computer*> members_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_CHECKUP_HPP
