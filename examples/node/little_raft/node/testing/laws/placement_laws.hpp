// The laws about priorities. They are checked after a simulated cluster has recovered from its
// faults, whatever backoffs and suspensions those have left behind.
#ifndef LITTLE_RAFT_NODE_PLACEMENT_LAWS_HPP
#define LITTLE_RAFT_NODE_PLACEMENT_LAWS_HPP

#include "../../cluster/leadership/leader_placement.hpp"
#include "../world/simulated_cluster.hpp"

namespace little_raft::node::detail::simulation {

/// A voter with the highest priority must come to lead, but not by frequent transfers or against an
/// operator's choice. The checks restart replicas, in the simulation's thread between events.
class PlacementLaws {
 public:
    explicit PlacementLaws(SimulatedCluster& cluster) : cluster_(cluster) {}

    /// Called when the faults have ended, and a majority is healthy.
    void check() {
        if (world_.setup.priorities.empty()) return;
        for (Computer* computer : cluster_.active()) computer->set_wall_clock_right();
        if (!find_voters()) return;
        transfers_before_ = transfers_.size();
        if (!await_preferred_leader(longest_wait, "the preferred voter eventually leads")) return;
        if (!was_just_placed()) restart_preferred_leader();
        if (!was_just_placed()) return;
        ++world_.reached["a transfer for a priority"];
        world_.random.one_in(2) ? let_leader_flap() : transfer_by_hand();
    }

 private:
    /// A connection may still be silent, and make one more transfer fail.
    static constexpr Duration longest_wait = 150s;
    static constexpr Duration half_a_backoff = 30s;

    std::uint64_t priority_of(const Computer& computer) const {
        return world_.setup.priority_of(computer.id);
    }
    Time now() const { return world_.scheduler.now(); }
    /// How long the fastest clock takes to measure this time.
    Duration at_least(Duration time) const {
        return share_of(time, 1 / (1 + world_.setup.clock_gain_max()));
    }

    /// Returns the leader with the latest term, or null if no replica leads.
    Computer* find_leader() const {
        Computer* leader = nullptr;
        Term latest;
        for (Computer* computer : cluster_.active()) {
            if (!computer->run() || computer->has_lost_data) continue;
            const Status raft = computer->status().raft;
            if (raft.role != Role::leader || raft.term < latest) continue;
            leader = computer;
            latest = raft.term;
        }
        return leader;
    }

    /// Fills voters_. Returns false if no law applies, because the cluster does not settle, the
    /// priorities are equal, or a voter was wiped.
    bool find_voters() {
        auto is_settled = [this] {
            const Computer* leader = find_leader();
            return leader && leader->status().membership.outgoing.empty() &&
                   !cluster_.clients.has_open_calls();
        };
        if (!cluster_.run_until(is_settled, 30s)) return false;
        const std::vector<Member> members = find_leader()->status().membership.members;
        for (Computer* computer : cluster_.active()) {
            const ReplicaId id = computer->status().raft.id;
            const bool votes = std::any_of(members.begin(), members.end(), [id](const Member& m) {
                return m.id == id && !m.learner;
            });
            if (votes && computer->has_lost_data) return false;
            if (votes) voters_.push_back(computer);
        }
        std::stable_sort(voters_.begin(), voters_.end(),
                         [this](auto* a, auto* b) { return priority_of(*a) < priority_of(*b); });
        return !voters_.empty() && priority_of(*voters_.front()) < priority_of(*voters_.back());
    }

    /// A leader that an operator has chosen is restarted, because only an election ends its time.
    bool await_preferred_leader(Duration within, const char* law) {
        auto is_placed = [this] {
            Computer* leader = find_leader();
            if (!leader) return false;
            if (priority_of(*leader) == priority_of(*voters_.back())) return true;
            if (world_.placement.suspension == std::pair(leader->id, leader->status().raft.term))
                restart(*leader, 500ms);
            return false;
        };
        world_.verdict.require(cluster_.run_until(is_placed, within), law, [within] {
            return fmt::format("this did not happen within {} s", within / 1s);
        });
        return !world_.verdict.has_failed();
    }

    /// Only a transfer that began after the last fault and the last request of an operator counts.
    /// The backoff of an earlier one may be gone: the replicas forget it if all are down at once.
    bool was_just_placed() const {
        const Computer* leader = find_leader();
        return !world_.verdict.has_failed() && leader && transfers_.size() > transfers_before_ &&
               transfers_.back().to == leader->status().raft.id &&
               now() < transfers_.back().at + 2s;
    }

    bool has_transfer_to(const Computer& target, Time from, Time until) const {
        const ReplicaId id = target.status().raft.id;
        return std::any_of(transfers_.begin(), transfers_.end(), [&](const PriorityTransfer& one) {
            return one.to == id && one.at > from && one.at < until;
        });
    }

    void restart(Computer& computer, Duration down) {
        world_.add_to_story(fmt::format("kill replica {} ({} ms)", computer.id.value, down / 1ms));
        computer.crash(/*loses_power=*/false, down);
    }

    void restart_preferred_leader() {
        Computer& preferred = *find_leader();
        const Time killed = now();
        restart(preferred, 3s);
        await_preferred_leader(longest_wait, "the preferred voter eventually leads");
        world_.verdict.require(
            !has_transfer_to(preferred, killed,
                             killed + 3s + at_least(LeaderPlacement::steady_time)),
            "a voter is healthy for a few seconds before leadership is transferred to it",
            [&] { return fmt::format("replica {} was not", preferred.id.value); });
    }

    /// A backoff must outlast restarts of both ends of the transfer. A forgotten backoff shows as a
    /// second transfer soon after LeaderPlacement::steady_time. This check ends before the minute
    /// does, so it does not test the backoff's length.
    void let_leader_flap() {
        const PriorityTransfer last = transfers_.back();
        Computer& preferred = *find_leader();
        restart(preferred, 3s);
        cluster_.run_for(8s);
        restart(cluster_.computers[last.from_computer.value - 1], 500ms);
        cluster_.run_for(10s);
        world_.verdict.require(!has_transfer_to(preferred, last.at, last.at + at_least(60s)),
                               "a flapping replica gets at most one leadership transfer per minute",
                               [&] { return fmt::format("replica {} got two", last.to.value); });
    }

    /// An operator's transfer must suspend the priorities, and cause no backoff. A leader that
    /// hands over soon after a slow sync rightly counts as sick. The previous leader's clock may be
    /// faster, so this leader may still distrust its disk. The transfer waits until that has ended.
    void transfer_by_hand() {
        Computer &preferred = *find_leader(), &chosen = *voters_.front();
        cluster_.run_for(LeaderPlacement::steady_time);
        if (find_leader() != &preferred) return;
        const Term next_term{preferred.status().raft.term.value + 1};
        world_.add_to_story(fmt::format("transfer to replica {}", chosen.id.value));
        cluster_.clients.administer(preferred, Call::transfer, {chosen.status().raft.id}, 2s);
        cluster_.run_for(3s);
        if (find_leader() != &chosen || chosen.status().raft.term != next_term) return;
        const std::size_t before = transfers_.size();
        cluster_.run_for(LeaderPlacement::steady_time);
        world_.verdict.require(
            transfers_.size() == before || transfers_[before].from_computer != chosen.id,
            "an operator's transfer suspends the priorities",
            [&] { return fmt::format("replica {} handed leadership back", chosen.id.value); });
        restart(chosen, 500ms);
        restart(preferred, 3s);
        ++world_.reached["a backoff that a transfer has ended"];
        await_preferred_leader(half_a_backoff,
                               "a leader that has handed over leadership does not back off");
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    const std::vector<PriorityTransfer>& transfers_ = world_.placement.transfers;
    std::vector<Computer*> voters_;     // They are sorted by rising priority.
    std::size_t transfers_before_ = 0;  // It counts the transfers before the cluster settled.
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_PLACEMENT_LAWS_HPP
