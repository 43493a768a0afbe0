// Moves the leadership to the healthy voter with the highest --priority. Operators read about it
// in node_operations.md. This file reads no clock and does no I/O: Succession tells it what
// happens, sends its notice to the other replicas, and carries out its answers.
// All of that happens on the loop.
//
// Safety does not depend on anything here, and no vote is ever refused because of a priority.
#ifndef LITTLE_RAFT_NODE_LEADER_PLACEMENT_HPP
#define LITTLE_RAFT_NODE_LEADER_PLACEMENT_HPP

#include "../../util/logger.hpp"
#include "transfer_backoffs.hpp"

namespace little_raft::node::detail {

/// Whether an index follows the commit index. Under load it is never level, so this measures how
/// long it takes to get where the commit index was.
class CommitLag {
 public:
    Duration measure(Index reached, Index committed, Time now) {
        if (reached >= goal_) {
            goal_ = committed;
            goal_since_ = now;
        }
        return now - goal_since_;
    }

 private:
    Index goal_;
    Time goal_since_ = {};
};

/// What a Replica's Status does not tell.
struct PlacementFacts {
    /// The replica takes part, is not stopping, reaches a majority, and has no ailment.
    bool can_lead = true;
    bool is_state_busy = false;  ///< See PlacementNotice::busy.
    Duration sync_wait = {};     ///< The age of the sync that is under way.
    bool has_requests = false;   ///< An operator's change of the members or transfer is under way.
    bool forbids_transfer = false;       ///< The replica stops, or its membership is joint.
    std::uint64_t connected_voters = 0;  ///< The count includes this replica.
};

class LeaderPlacement {
 public:
    /// A voter must be healthy for so long before it gets the leadership.
    static constexpr Duration steady_time = std::chrono::seconds(5);
    /// A transfer that is due waits so long for an operator's request, or for a better voter.
    static constexpr Duration deferral_max = std::chrono::seconds(4);
    static constexpr Duration backoff_time = std::chrono::minutes(1);
    static constexpr Duration check_interval = std::chrono::milliseconds(100);

    /// The status outlives this.
    LeaderPlacement(const Status& status, std::uint64_t priority, ElectionTimeoutRange timeouts,
                    Logger log)
        : status_(status),
          log_(std::move(log)),
          lag_max_(std::max<Duration>(timeouts.min, tolerated_lag_min)),
          attempt_time_(timeouts_per_attempt * timeouts.max),
          notice_{priority},
          is_active_(priority > 0) {}

    /// Whether check() should be called. Until a replica has a priority, it is called only once
    /// after each manual transfer.
    bool is_due(Time now) const {
        return is_active_ ? now >= check_at_ : attempt_ && now >= attempt_->deadline;
    }
    /// The notice for all other replicas. It changes in check() and on_manual_transfer().
    const PlacementNotice& notice() const { return notice_; }

    /// Called with each introduction of another replica.
    void hear(ReplicaId from, const std::optional<PlacementNotice>& notice, Time now) {
        follow_choice();  // The previous notice may be the only record of the choice.
        if (!notice) return void(peers_.erase(from));
        is_active_ |= notice->priority > 0;
        Peer& peer = peers_[from];
        peer.notice = *notice;
        if (notice->condition == PlacementNotice::unfit) peer.healthy_since = never;
        // A removed replica may have missed the end of a backoff. A new member still learns of
        // every running backoff, because the announcement changes each second.
        if (!little_raft::detail::find_peer(status_.progress, from)) return;
        for (const auto& backoff : notice->backoffs) {
            is_active_ |= backoff.seconds_left > 0;
            backoffs_.hear(backoff, now);
        }
    }

    /// This leader begins a transfer that an operator has asked for. The target may be this
    /// leader. The choice counts even if no priority is known yet.
    void on_manual_transfer(ReplicaId to, Time now) {
        check_soon();
        if (to == status_.id) {
            chosen_for_ = status_.term;
            return;
        }
        attempt_ = {
            .to = to, .term = status_.term, .deadline = now + attempt_time_, .is_manual = true};
        notice_.chosen = to;
        notice_.chosen_in = status_.term;
    }

    /// This leader gives way because it is sick.
    void on_giving_way(Time now) {
        if (notice_.priority == 0) return;
        sick_until_ = now + backoff_time;
        backoffs_.begin(status_.id, status_.term, now);
        check_soon();
    }

    void check_soon() { check_at_ = {}; }

    /// Called after a poll. Returns the replica to which this leader should transfer now.
    std::optional<ReplicaId> check(const PlacementFacts& facts, Time now) {
        check_at_ = now + check_interval;
        follow_attempt(now);
        follow_term(facts, now);
        notice_.condition = own_condition(facts, now);
        connected_voters_ = facts.connected_voters;
        if (notice_.priority > 0) notice_.connected_voters = connected_voters_;
        follow_choice();
        maybe_suspend();
        watch_followers(now);
        const std::optional<ReplicaId> target = choose_target(facts, now);
        if (target) begin_attempt(*target, now);
        notice_.backoffs = backoffs_.announce(status_, now);
        return target;
    }

    /// For a leader that has to hand over anyway: a higher number means a better successor.
    std::uint64_t rank_as_successor(ReplicaId id, Time now) const {
        const auto found = peers_.find(id);
        const bool counts =
            found != peers_.end() && can_take_over(found->second) && !backoffs_.must_wait(id, now);
        return counts ? found->second.notice.priority : 0;
    }

    /// Whether this follower should let a preferred voter campaign first if the leader fails. That
    /// saves a transfer. See Replica::yield_first_campaign().
    bool yields_first_campaign(const std::function<bool(ReplicaId)>& is_connected) const {
        if (!status_.leader || leads()) return false;
        return std::any_of(peers_.begin(), peers_.end(), [&](const auto& entry) {
            const auto& [id, peer] = entry;
            return id != status_.leader && peer.notice.priority > notice_.priority &&
                   peer.notice.condition != PlacementNotice::unfit && votes(id) && is_connected(id);
        });
    }

 private:
    static constexpr std::chrono::milliseconds tolerated_lag_min{500};
    static constexpr int timeouts_per_attempt = 2;

    struct Peer {
        PlacementNotice notice;
        // The following fields are this replica's observations in its present term as leader.
        CommitLag lag;
        Time healthy_since = never;
        bool is_backoff_logged = false;
    };
    struct Attempt {
        ReplicaId to;
        Term term;
        Time deadline;
        bool is_manual;
    };

    bool leads() const { return status_.leader == status_.id; }
    bool votes(ReplicaId id) const {
        const Progress* peer = little_raft::detail::find_peer(status_.progress, id);
        return peer && peer->votes;
    }

    // ----- This replica --------------------------------------------------------------------------

    PlacementNotice::Condition own_condition(const PlacementFacts& facts, Time now) {
        if (notice_.priority == 0) return PlacementNotice::unfit;
        const Duration lag = apply_lag_.measure(status_.last_applied, status_.commit_index, now);
        if (!facts.can_lead || !has_known_leader_ || now < sick_until_ || lag > lag_max_ ||
            facts.sync_wait > lag_max_)
            return PlacementNotice::unfit;
        return facts.is_state_busy ? PlacementNotice::busy : PlacementNotice::ready;
    }

    /// Resets the leader's observations when this replica gains or loses the leadership.
    void follow_term(const PlacementFacts& facts, Time now) {
        has_known_leader_ |= status_.leader.has_value();
        if (facts.sync_wait > lag_max_) disk_suspect_until_ = now + steady_time;
        const std::optional<Term> term = leads() ? std::optional(status_.term) : std::nullopt;
        if (leads_in_ == term) return;
        // The Replica steps down by itself when its disk hangs.
        if (leads_in_ && now < disk_suspect_until_) on_giving_way(now);
        leads_in_ = term;
        due_since_ = never;
        is_suspended_ = false;
        for (auto& [id, peer] : peers_) peer = {peer.notice, {}};
    }

    // ----- As the leader -------------------------------------------------------------------------

    /// Looks for the previous leader's notice that an operator has chosen this leader.
    void follow_choice() {
        if (!leads()) return;
        for (const auto& [id, peer] : peers_)
            if (peer.notice.chosen == status_.id &&
                peer.notice.chosen_in.value + 1 == status_.term.value)
                chosen_for_ = status_.term;
    }

    void maybe_suspend() {
        if (!is_active_ || is_suspended_ || !leads() || chosen_for_ != status_.term) return;
        is_suspended_ = true;
        log_.info("term {}: priorities are suspended, because an operator has chosen this leader",
                  status_.term.value);
    }

    void watch_followers(Time now) {
        if (!leads()) return;
        for (auto& [id, peer] : peers_) {
            peer.healthy_since =
                is_healthy(id, peer, now) ? std::min(peer.healthy_since, now) : never;
            if (!backoffs_.must_wait(id, now)) peer.is_backoff_logged = false;
        }
    }

    bool is_healthy(ReplicaId id, Peer& peer, Time now) const {
        const Progress* progress = little_raft::detail::find_peer(status_.progress, id);
        if (!progress) return false;
        const Duration lag = peer.lag.measure(progress->match_index, status_.commit_index, now);
        return peer.notice.condition != PlacementNotice::unfit && progress->votes &&
               !progress->lost && lag <= lag_max_ && progress->responded + lag_max_ >= now;
    }

    /// A target with fewer connections could lose the election, or leave a voter without a leader.
    bool can_take_over(const Peer& peer) const {
        return peer.healthy_since != never && peer.notice.condition == PlacementNotice::ready &&
               peer.notice.connected_voters >= connected_voters_;
    }

    bool is_eligible(const Peer& peer, Time now) const {
        return can_take_over(peer) && now >= peer.healthy_since + steady_time;
    }

    /// Returns the eligible voter with the highest priority above this leader's priority, unless
    /// the transfer is forbidden or deferred.
    std::optional<ReplicaId> choose_target(const PlacementFacts& facts, Time now) {
        if (!leads() || is_suspended_ || attempt_ || facts.forbids_transfer || !votes(status_.id))
            return std::nullopt;
        std::optional<ReplicaId> best;
        std::uint64_t best_priority = notice_.priority, highest_healthy = 0;
        for (const auto& [id, peer] : peers_) {
            if (peer.healthy_since == never || backoffs_.must_wait(id, now)) continue;
            highest_healthy = std::max(highest_healthy, peer.notice.priority);
            if (!is_eligible(peer, now) || peer.notice.priority <= best_priority) continue;
            best = id;
            best_priority = peer.notice.priority;
        }
        if (highest_healthy <= notice_.priority) due_since_ = never;
        if (!best) {
            log_backoffs(now);
            return std::nullopt;
        }
        due_since_ = std::min(due_since_, now);
        const bool defers = facts.has_requests || highest_healthy > best_priority;
        return defers && now < due_since_ + deferral_max ? std::nullopt : best;
    }

    /// Logs once for each backoff that alone holds a transfer back.
    void log_backoffs(Time now) {
        for (auto& [id, peer] : peers_) {
            const bool is_held_back = peer.notice.priority > notice_.priority &&
                                      is_eligible(peer, now) && backoffs_.must_wait(id, now);
            if (is_held_back && !std::exchange(peer.is_backoff_logged, true))
                log_.info(
                    "term {}: the leadership transfer to replica {} is delayed by its backoff, for "
                    "at most a minute",
                    status_.term.value, id.value);
        }
    }

    /// The backoff begins now, because this leader may not live to see how the attempt ends.
    void begin_attempt(ReplicaId to, Time now) {
        attempt_ = {
            .to = to, .term = status_.term, .deadline = now + attempt_time_, .is_manual = false};
        due_since_ = never;
        backoffs_.begin(to, status_.term, now);
        log_.info(
            "term {}: transferring to replica {}, whose priority {} is higher than this leader's "
            "{}",
            status_.term.value, to.value, peers_.at(to).notice.priority, notice_.priority);
    }

    /// Ends the present attempt to transfer when its target leads or its deadline has passed.
    void follow_attempt(Time now) {
        if (!attempt_) return;
        const bool has_succeeded = status_.leader == attempt_->to;
        if (!has_succeeded && now < attempt_->deadline) return;
        const Attempt attempt = *std::exchange(attempt_, std::nullopt);
        // This replica has not failed as a leader, so it may be needed again at once.
        if (has_succeeded && notice_.priority > 0 && now >= sick_until_)
            backoffs_.cancel(status_.id, status_.term, now);
        if (!has_succeeded && !attempt.is_manual)
            log_.warn(
                "replica {} did not take over as leader; its priority will be ignored for a minute",
                attempt.to.value);
        if (status_.term != attempt.term) return;
        notice_.chosen = {};
        notice_.chosen_in = {};
    }

    const Status& status_;
    Logger log_;
    Duration lag_max_, attempt_time_;
    PlacementNotice notice_;
    bool is_active_;
    Time check_at_ = {};
    std::map<ReplicaId, Peer> peers_;  // Only replicas that announce a notice are here.
    // `backoff_time` counts from the deadline of an attempt.
    TransferBackoffs backoffs_{attempt_time_ + backoff_time};

    CommitLag apply_lag_;
    bool has_known_leader_ = false;  // Before that, the commit index says nothing.
    Time sick_until_ = {}, disk_suspect_until_ = {};

    std::optional<Term> leads_in_;
    std::optional<Attempt> attempt_;
    Time due_since_ = never;
    std::uint64_t connected_voters_ = 0;
    std::optional<Term> chosen_for_;  // The term for which an operator has chosen this leader.
    bool is_suspended_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LEADER_PLACEMENT_HPP
