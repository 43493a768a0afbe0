// Raft may elect a leader with a full disk, a wrong clock or a low priority. This class alone
// decides who should lead instead, and it runs on the loop. It ranks the voters by their ailments,
// and then by their priorities. A leader gives way only to a fitter voter, and only if a majority
// can store a vote: otherwise the cluster would have no leader, and serve no reads.
//
// Besides this, the Replica steps down if its disk or its machine hangs, or if it is removed.
#ifndef LITTLE_RAFT_NODE_SUCCESSION_HPP
#define LITTLE_RAFT_NODE_SUCCESSION_HPP

#include <set>

#include "leader_placement.hpp"
#include "leader_transfer.hpp"
#include "vitals.hpp"

namespace little_raft::node::detail {

template <class Transport, class Host>
class Succession {
 public:
    /// All that it refers to outlives this. `wake` asks for a turn. See Replica::cancel_transfer.
    Succession(const Status& status, Transport& transport, const Vitals<Transport, Host>& vitals,
               const LeaderTransfer<typename Transport::View>& transfer, std::uint64_t priority,
               ElectionTimeoutRange timeouts, std::function<void()> wake,
               std::function<void()> cancel_transfer)
        : status_(status),
          transport_(transport),
          vitals_(vitals),
          transfer_(transfer),
          attempt_time_(timeouts.max),
          stuck_after_(timeouts.min / 2),
          wake_(std::move(wake)),
          cancel_transfer_(std::move(cancel_transfer)),
          placement_(status, priority, timeouts, transport.logger()) {
        if (priority > 0) transport.announce(placement_.notice());
    }

    void check_soon() { placement_.check_soon(); }

    void on_placement_notice(ReplicaId from, const std::optional<PlacementNotice>& notice) {
        placement_.hear(from, notice, Host::now());
    }

    void on_manual_transfer(ReplicaId to, Time now) {
        placement_.on_manual_transfer(to, now);
        if (to == status_.id) return;
        attempt_ = {to, status_.term, now + attempt_time_};
        transport_.announce(placement_.notice());
    }

    /// See LeaderTransfer::current_target.
    std::optional<ReplicaId> current_target(Time now) const {
        if (attempt_.term != status_.term || now >= attempt_.until) return std::nullopt;
        return attempt_.to;
    }

    /// Called before each poll. Lets an ailing leader hand over to a fitter voter. A single failed
    /// snapshot may be chance, so it is no sickness yet.
    void maybe_give_way(bool are_snapshots_sick, Time now) {
        const char* why = why_give_way(are_snapshots_sick, now);
        if (!why || now < gives_way_at_ || !can_elect(now)) return;
        const std::optional<ReplicaId> successor = next_successor(now);
        if (!successor) return;
        tried_.insert(*successor);
        // The Replica ignores a request during a transfer, and holds back writes and membership
        // changes. Each attempt is therefore followed by a pause of the same length.
        gives_way_at_ = now + 2 * attempt_time_;
        if (handed_over_in_ != status_.term)
            transport_.logger().warn(
                "this leader is stepping down, because {}; it will ask the healthier voters in "
                "turn",
                why);
        transfer_to(*successor);
        placement_.on_giving_way(now);
    }

    bool are_priorities_due(Time now) const { return placement_.is_due(now); }
    /// Called after a poll. Completes the facts for LeaderPlacement, and carries out its answer.
    /// Returns whether a transfer begins, for which the replica needs another poll.
    bool follow_priorities(PlacementFacts facts, Time now) {
        facts.can_lead &= ailment_of(status_.id, now) == Ailment::none &&
                          vitals_.has_trusted_clock(status_.id) && transport_.has_majority();
        facts.forbids_transfer |= !transport_.membership().outgoing.empty() || !can_elect(now);
        auto is_connected = [this](ReplicaId id) { return transport_.is_connected(id); };
        for (const Progress& peer : status_.progress)
            facts.connected_voters +=
                peer.votes && (peer.id == status_.id || is_connected(peer.id));
        const std::optional<ReplicaId> target = placement_.check(facts, now);
        transport_.announce(placement_.notice());
        prefers_other_ = placement_.yields_first_campaign(is_connected);
        if (target) begin_transfer(*target);
        return target.has_value();
    }

    /// See Replica::yield_first_campaign.
    bool yields_first_campaign() const {
        return prefers_other_ || vitals_.has_wrong_clock(status_.id) ||
               vitals_.condition_of(status_.id).is_outvoted;
    }

    /// Called while this replica stops. Returns whether it leads and has a successor. The successor
    /// is asked to take over if it has heard a message that was sent after `since`.
    ///
    /// Liveness: a successor that neither stores entries nor campaigns is passed over. Either step
    /// takes it about one sync.
    bool hand_over(Time since, Duration usual_sync, Time now) {
        const std::optional<ReplicaId> best =
            leads() ? best_successor(/*can_wait=*/true, passed_over_) : std::nullopt;
        if (!best) return false;
        if (!heir_ || !progress_of(heir_->id) || (!heir_->is_asked && heir_->id != *best))
            choose_heir(*best, now);
        const Index stored = progress_of(heir_->id)->match_index;
        if (std::exchange(heir_->stored, stored) < stored) heir_->progressed_at = now;
        if (now >= heir_->progressed_at + stuck_after_ + 2 * usual_sync) pass_over_heir(now);
        if (progress_of(heir_->id)->last_contact < since) return true;
        transfer_to(heir_->id);
        if (!std::exchange(heir_->is_asked, true)) wake_();
        return true;
    }

    /// As hand_over(), for a replica that ends after one more poll.
    bool hand_over_at_once() {
        const std::optional<ReplicaId> successor =
            leads() ? best_successor(/*can_wait=*/false) : std::nullopt;
        if (successor) transfer_to(*successor);
        return successor.has_value();
    }

 private:
    /// The worst comes last.
    enum class Ailment : std::uint64_t {
        none,
        snapshots,
        no_room,
        no_room_to_delete,
        wrong_clock,
        outvoted,
        cannot_vote
    };

    /// The successor that a stopping leader waits for.
    struct Heir {
        ReplicaId id;
        Index stored;
        Time progressed_at;
        bool is_asked = false;
    };

    /// All disks may fill at once. Within this time, each replica measures its room, and is asked.
    static constexpr std::chrono::milliseconds time_to_confirm{2500};

    bool leads() const { return status_.leader == status_.id; }
    const Progress* progress_of(ReplicaId id) const {
        return little_raft::detail::find_peer(status_.progress, id);
    }
    bool can_elect(Time now) const {
        return vitals_.is_majority(
            [&](ReplicaId id) { return ailment_of(id, now) < Ailment::cannot_vote; });
    }

    /// Only a leader can judge others. The last report of a silent voter proves nothing.
    Ailment ailment_of(ReplicaId id, Time now) const {
        const Progress* peer = progress_of(id);
        const bool responds = id == status_.id || (peer && now < peer->responded + attempt_time_);
        const ReplicaCondition condition = vitals_.condition_of(id);
        if (!responds || !condition.can_store_vote) return Ailment::cannot_vote;
        if (condition.is_outvoted) return Ailment::outvoted;
        if (vitals_.has_wrong_clock(id)) return Ailment::wrong_clock;
        if (vitals_.room_of(id).freeing == 0) return Ailment::no_room_to_delete;
        if (vitals_.room_of(id).usual == 0) return Ailment::no_room;
        return condition.has_snapshots ? Ailment::none : Ailment::snapshots;
    }

    /// Returns why this leader should give way, or null. A lack of room counts only if a majority
    /// has room, because another leader would otherwise refuse the same commands.
    const char* why_give_way(bool are_snapshots_sick, Time now) {
        const CommandRoom &own = vitals_.command_room(), &majority = vitals_.room_of_majority();
        const bool refuses_alone =
            (own.usual == 0 && majority.usual > 0) || (own.freeing == 0 && majority.freeing > 0);
        refuses_since_ = refuses_alone ? std::min(refuses_since_, now) : never;
        if (!leads()) return nullptr;
        if (vitals_.condition_of(status_.id).is_outvoted) return "it has diverged from a majority";
        if (vitals_.has_wrong_clock(status_.id))
            return "its clock differs from the clocks of a majority";
        if (refuses_since_ <= now - time_to_confirm) return "its disk or its log is full";
        return are_snapshots_sick && own.usual > 0 ? "its snapshots are failing" : nullptr;
    }

    /// Liveness: a voter can look healthy and still decline to campaign, for example while it is
    /// stuck loading a snapshot. The voters that are fitter than this leader therefore take turns.
    std::optional<ReplicaId> next_successor(Time now) {
        if (handed_over_in_ == status_.term)
            if (const auto untried = fitter_successor(now)) return untried;
        tried_.clear();
        return fitter_successor(now);
    }

    std::optional<ReplicaId> fitter_successor(Time now) const {
        const std::optional<ReplicaId> best = best_successor(/*can_wait=*/true, tried_);
        if (!best || tried_.contains(*best)) return std::nullopt;
        return ailment_of(*best, now) < ailment_of(status_.id, now) ? best : std::nullopt;
    }

    /// Ranks the voters by ailment, then by a trusted clock, and then by priority, with the avoided
    /// ones last. If the leader cannot wait, only a voter with the whole log can take over.
    std::optional<ReplicaId> best_successor(bool can_wait,
                                            const std::set<ReplicaId>& avoided = {}) const {
        const Time now = Host::now();
        return transfer_.best_target(now, [&](const Progress& peer) -> std::uint64_t {
            if (avoided.contains(peer.id)) return 0;
            const bool is_near =
                peer.state != Progress::snapshot && peer.next_index >= status_.first_log_index;
            if (can_wait ? !is_near : peer.match_index < status_.last_log_index) return 0;
            const std::uint64_t health = static_cast<std::uint64_t>(Ailment::cannot_vote) -
                                         static_cast<std::uint64_t>(ailment_of(peer.id, now));
            const std::uint64_t fitness = 2 * health + vitals_.has_trusted_clock(peer.id);
            return fitness * (priority_max + 1) + placement_.rank_as_successor(peer.id, now);
        });
    }

    void choose_heir(ReplicaId id, Time now) {
        if (heir_ && heir_->is_asked) cancel_transfer_();
        heir_ = {.id = id, .stored = progress_of(id)->match_index, .progressed_at = now};
    }

    /// The voters take turns, except for those that are further behind than the present heir.
    void pass_over_heir(Time now) {
        passed_over_.insert(heir_->id);
        const ReplicaId next = best_successor(/*can_wait=*/true, passed_over_).value();
        if (passed_over_.contains(next) || progress_of(next)->match_index < heir_->stored) {
            passed_over_.clear();
            heir_->progressed_at = now;
            return;
        }
        transport_.logger().info("replica {} has not taken over as leader; trying replica {}",
                                 heir_->id.value, next.value);
        choose_heir(next, now);
    }

    void begin_transfer(ReplicaId to) {
        transport_.transfer_to(to);
        attempt_ = {to, status_.term, Host::now() + attempt_time_};
    }

    void transfer_to(ReplicaId successor) {
        begin_transfer(successor);
        if (std::exchange(handed_over_in_, status_.term) == status_.term) return;
        transport_.logger().info("handing leadership over to replica {}", successor.value);
        wake_();
    }

    const Status& status_;
    Transport& transport_;
    const Vitals<Transport, Host>& vitals_;
    const LeaderTransfer<typename Transport::View>& transfer_;
    Duration attempt_time_, stuck_after_;
    std::function<void()> wake_, cancel_transfer_;
    struct Attempt {
        ReplicaId to;
        Term term;
        Time until;
    } attempt_ = {};
    LeaderPlacement placement_;
    bool prefers_other_ = false;
    Time refuses_since_ = never, gives_way_at_ = {};
    Term handed_over_in_;
    std::set<ReplicaId> tried_;  // The voters that have had their turn; see next_successor().
    std::optional<Heir> heir_;
    std::set<ReplicaId> passed_over_;  // The earlier heirs of the present round.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SUCCESSION_HPP
