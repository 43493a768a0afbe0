// Two replicas that differ cannot tell which of them is wrong. So a replica that finds a difference
// asks all members for the same digest, and counts their replies as votes.
#ifndef LITTLE_RAFT_NODE_BALLOTS_HPP
#define LITTLE_RAFT_NODE_BALLOTS_HPP

#include <map>

#include "../../domain/outvoted.hpp"
#include "../peer_messages.hpp"

namespace little_raft::node::detail {

/// A member's digest, and this replica's digest of the same scope.
struct DigestPair {
    DigestScope scope;
    std::uint64_t own, theirs;
    bool is_partial = false;        ///< See StateDigest.
    bool is_from_outvoted = false;  ///< That member is known to be wrong.
};

/// Decides whether this replica is outvoted. It runs on the loop.
///
/// Safety: a verdict needs at least two other members, which are a majority of the voters and have
/// the same digest. A member that is outvoted itself does not count, so that wrong replicas cannot
/// add up to a majority against the last correct one.
class Ballots {
 public:
    /// `verdict` is what the directory has stored.
    Ballots(ReplicaId own, std::optional<Outvoted> verdict, SendToPeer send)
        : own_(own), verdict_(verdict), send_(std::move(send)) {}

    const std::optional<Outvoted>& verdict() const { return verdict_; }
    /// Called when a verdict ends, with the scope in which this replica agrees with a majority.
    std::function<void(const DigestScope&)> on_acquitted = [](const DigestScope&) {};

    /// This replica has discarded its stored results at this entry of verify(), as it does at each
    /// such entry while there is a verdict.
    void on_results_discarded(Index index) {
        LITTLE_RAFT_ASSERT(verdict_, "only an outvoted replica discards its results");
        if (!first_discarded_at_) first_discarded_at_ = index;
    }

    /// A difference opens a ballot, and so does a comparison that could end the verdict.
    void on(ReplicaId from, const DigestPair& pair) {
        auto ballot = std::find_if(open_.begin(), open_.end(),
                                   [&](const Ballot& one) { return one.scope == pair.scope; });
        if (ballot == open_.end()) {
            if (pair.own == pair.theirs && !can_acquit(pair.scope, pair.is_partial)) return;
            const auto later = std::find_if(open_.begin(), open_.end(), [&](const Ballot& one) {
                return one.scope.last > pair.scope.last;
            });
            ballot = open_.insert(later, {pair.scope, pair.own, pair.is_partial});
        }
        ballot->votes[from] = {pair.theirs, pair.is_from_outvoted};
        // Liveness: the earliest ballot goes, so two replicas cannot reopen each other's for ever.
        if (open_.size() > open_max) open_.erase(open_.begin());
    }

    /// This replica has applied the verdict's entries again, and has answered them with `digest`.
    void on_replay(std::uint64_t digest) {
        if (verdict_ && digest == verdict_->majority_digest) acquit(verdict_->scope);
    }

    /// Counts the votes in the order of the log, and asks for those that are missing.
    void advance(Time now, const auto& view) {
        for (Ballot& ballot : open_) {
            if (is_outdated(ballot.scope)) continue;
            const bool has_majority = is_in_majority(ballot, view);
            ballot.is_won = ballot.is_won || has_majority;
            if (!verdict_ && !ballot.is_won) verdict_ = find_verdict(ballot, view);
            if (has_majority && can_acquit(ballot.scope, ballot.is_partial)) {
                verified_at_ = ballot.scope.last;
                acquit(ballot.scope);
            }
            if (now >= ballot.ask_at) ask(ballot, now, view);
        }
    }

 private:
    static constexpr std::size_t open_max = 32;
    /// Questions and replies may be lost, and a member may be down.
    static constexpr std::chrono::milliseconds first_pause{500}, pause_max{8000};

    struct Vote {
        std::uint64_t digest = 0;
        bool is_from_outvoted = false;
    };
    struct Ballot {
        DigestScope scope;
        std::uint64_t own;
        bool is_partial;
        std::map<ReplicaId, Vote> votes = {};
        Time ask_at = {};
        Duration pause = first_pause;
        /// Safety: the losers' old votes must not prevail when members are removed later.
        bool is_won = false;

        bool has_vote(ReplicaId id, std::uint64_t digest) const {
            const auto vote = votes.find(id);
            return vote != votes.end() && vote->second.digest == digest;
        }
    };

    /// Equal answers do not prove equal states, so only a whole state can clear this replica. Nor
    /// do equal states prove equal answers, so the answers up to that state must be gone.
    bool can_acquit(const DigestScope& scope, bool is_partial) const {
        return scope.of_state && !is_partial && first_discarded_at_ &&
               scope.last >= *first_discarded_at_;
    }
    void acquit(DigestScope proof) {
        verdict_.reset();
        first_discarded_at_.reset();
        on_acquitted(proof);
    }
    /// Whether the scope reaches back before the verify() that has cleared this replica.
    bool is_outdated(const DigestScope& scope) const {
        return scope.of_state ? scope.last <= verified_at_ : scope.after < verified_at_;
    }

    bool is_in_majority(const Ballot& ballot, const auto& view) const {
        return view.is_majority(
            [&](ReplicaId id) { return id == own_ || ballot.has_vote(id, ballot.own); });
    }

    static std::optional<Outvoted> find_verdict(const Ballot& ballot, const auto& view) {
        for (const auto& vote : ballot.votes) {
            const std::uint64_t digest = vote.second.digest;
            if (digest == ballot.own) continue;
            const auto agrees = [&](ReplicaId id) {
                return ballot.has_vote(id, digest) && !ballot.votes.at(id).is_from_outvoted;
            };
            std::size_t agreeing = 0;
            for (const auto& member : view.members()) agreeing += agrees(member.first);
            if (agreeing >= 2 && view.is_majority(agrees)) return Outvoted{ballot.scope, digest};
        }
        return std::nullopt;
    }

    /// The first question also goes to those that have voted, so that they see the difference too.
    void ask(Ballot& ballot, Time now, const auto& view) {
        const bool is_first = ballot.ask_at == Time{};
        ballot.ask_at = now + ballot.pause;
        ballot.pause = std::min<Duration>(2 * ballot.pause, pause_max);
        for (const auto& [id, address] : view.members())
            if (id != own_ && view.is_connected(id) && (is_first || !ballot.votes.contains(id)))
                send_(id, question_for(ballot));
    }

    static PeerMessage question_for(const Ballot& ballot) {
        const auto& [after, last, of_state, type] = ballot.scope;
        if (of_state)
            return StateReport{.index = last,
                               .digest = StateDigest{ballot.own, ballot.is_partial},
                               .wants_reply = true,
                               .state_type = type};
        return AnswerReport{.after = after,
                            .last = last,
                            .digest = ballot.own,
                            .answer_type = type,
                            .wants_reply = true};
    }

    ReplicaId own_;
    std::optional<Outvoted> verdict_;
    SendToPeer send_;
    std::vector<Ballot> open_;                 // They are sorted by their last entries.
    std::optional<Index> first_discarded_at_;  // It is empty while there is no verdict.
    Index verified_at_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_BALLOTS_HPP
