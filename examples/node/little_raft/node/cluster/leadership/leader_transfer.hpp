// A transfer of leadership: who is asked to lead, and when it is certain that it can.
#ifndef LITTLE_RAFT_NODE_LEADER_TRANSFER_HPP
#define LITTLE_RAFT_NODE_LEADER_TRANSFER_HPP

#include <functional>
#include <tuple>

#include "../outcome.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// How a transfer that an operator asks for fits in with the automatic ones; see Succession.
struct TransferHooks {
    /// Called when the replica is told to hand over, or to stay the leader.
    std::function<void(ReplicaId to, Time now)> on_transfer = [](ReplicaId, Time) {};
    /// Such a replica would give the leadership back at once. See Outvoted.
    std::function<bool(ReplicaId)> is_outvoted = [](ReplicaId) { return false; };
    /// The target of a transfer that this leader has begun, and that may still succeed.
    std::function<std::optional<ReplicaId>(Time now)> current_target = [](Time) {
        return std::nullopt;
    };
};

/// A leader that hands over takes no writes until the other leads or an election timeout is over.
/// So it begins only once the other has answered something that was sent after the request, and has
/// all that was in the log by then. Writes go on meanwhile.
template <class View>
class LeaderTransfer {
 public:
    /// The ClusterView and the status outlive this. Who does not answer for `patience` is taken for
    /// dead.
    LeaderTransfer(ReplicaId id, View& view, const Status& status, Duration patience,
                   TransferHooks hooks)
        : id_(id), view_(view), status_(status), patience_(patience), hooks_(std::move(hooks)) {}

    bool is_idle() const { return !asked_; }

    /// Called on a leader. It is done when the other replica is asked to lead, or at once if the
    /// operator has chosen this leader.
    void begin(ReplicaId to, Time now, OnOutcome ended) {
        const Member* member = view_.find_member(to);
        if (!member) return ended({Outcome::refused, "no member has that id"});
        if (member->learner) return ended({Outcome::refused, "that replica is a learner"});
        if (hooks_.is_outvoted(to))
            return ended({Outcome::refused, "that replica has diverged from a majority"});
        if (asked_) return ended({Outcome::try_again, "another transfer is about to begin"});
        if (is_overruled(to, now)) return ended(overruled());
        if (to == id_) return hooks_.on_transfer(id_, now), ended({});
        asked_ = {to, now, status_.last_log_index, std::move(ended)};
    }

    /// Called after each poll. True: there is news for the replica.
    bool advance(Time now) {
        if (!asked_) return false;
        if (status_.leader != id_) return end({Outcome::try_again, "the leader changed"}), false;
        if (is_overruled(asked_->to, now)) return end(overruled()), false;
        const Progress* peer = little_raft::detail::find_peer(status_.progress, asked_->to);
        if (peer && peer->lost)
            return end({Outcome::refused, "that replica has lost its disk; replace it"}), false;
        if (!peer || !view_.is_connected(asked_->to))
            return end({Outcome::refused,
                        "that replica is not connected; this replica remains the leader"}),
                   false;
        bool answers = peer->last_contact > asked_->since;
        if (answers && peer->match_index >= asked_->reached) {
            view_.transfer_to(asked_->to);
            hooks_.on_transfer(asked_->to, now);
            return end({}), true;
        }
        bool late = now >= asked_->since + patience_;
        if (!answers && (late || is_silent(*peer, now)))
            end({Outcome::refused,
                 "that replica is not responding; this replica remains the leader"});
        else if (late)
            end({Outcome::refused,
                 "that replica is too far behind; this replica remains the leader"});
        return false;
    }

    /// There is no time left.
    void give_up() {
        if (asked_) end({Outcome::try_again, "this replica is stopping"});
    }

    /// Who is to lead when this replica stops: a voter that answers. Among those, the highest
    /// preference decides, and then the longest log.
    std::optional<ReplicaId> best_target(
        Time now, const std::function<std::uint64_t(const Progress&)>& preference = {}) const {
        const Progress* best = nullptr;
        auto rank = [&](const Progress& peer) {
            return std::tuple(!is_silent(peer, now), preference ? preference(peer) : 0,
                              peer.match_index, peer.last_contact);
        };
        for (const auto& peer : status_.progress) {
            bool able = peer.id != id_ && peer.votes && !peer.lost && view_.is_connected(peer.id);
            if (able && (!best || rank(peer) > rank(*best))) best = &peer;
        }
        return best ? std::optional(best->id) : std::nullopt;
    }

 private:
    struct Asked {
        ReplicaId to;
        Time since;
        Index reached;  // What the log held then.
        OnOutcome ended;
    };

    /// The Replica ignores a request during a transfer, and the target may campaign at any time.
    bool is_overruled(ReplicaId to, Time now) const {
        return hooks_.current_target(now).value_or(to) != to;
    }
    static Outcome overruled() {
        return {Outcome::try_again, "a transfer to another replica is in progress"};
    }

    /// One that has answered in this term, but not lately.
    bool is_silent(const Progress& peer, Time now) const {
        return peer.last_contact > Time{} && peer.last_contact + patience_ < now;
    }

    void end(const Outcome& outcome) {
        Asked asked = std::move(*asked_);
        asked_.reset();
        asked.ended(outcome);
    }

    ReplicaId id_;
    View& view_;
    const Status& status_;
    Duration patience_;
    TransferHooks hooks_;
    std::optional<Asked> asked_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LEADER_TRANSFER_HPP
