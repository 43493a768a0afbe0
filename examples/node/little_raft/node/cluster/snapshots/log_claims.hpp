// Which entries a replica keeps for the other members. Every replica keeps them, because every
// replica may lead when a member returns. Safety does not depend on anything here.
//
// A member claims the entries after the last entry that it is known to have. The claim expires if
// the member stays behind and shows no sign of life. This class runs on the loop.
#ifndef LITTLE_RAFT_NODE_LOG_CLAIMS_HPP
#define LITTLE_RAFT_NODE_LOG_CLAIMS_HPP

#include <algorithm>
#include <map>

#include "little_raft.hpp"

namespace little_raft::node::detail {

class LogClaims {
 public:
    /// The status outlives this.
    LogClaims(const Status& status, Duration time_min) : status_(status), time_min_(time_min) {}

    /// The member reports that its disk has the committed entries up to `stored`.
    void on_report(ReplicaId id, Index stored, Time now) {
        const auto claim = claims_.find(id);
        if (claim != claims_.end() && learn(claim->second, stored)) claim->second.renewed = now;
    }

    /// Returns the entry up to which no member claims the log. See KeptLog for the arguments.
    Index update(Index kept_base, std::uint64_t snapshot_bytes, Time now) {
        std::erase_if(claims_, [this](const auto& claim) {
            return !little_raft::detail::find_peer(status_.progress, claim.first);
        });
        const Duration lasts = std::max<Duration>(
            time_min_, std::chrono::seconds(snapshot_bytes / snapshot_bytes_per_second));
        kept_base_ = kept_base;
        Index unclaimed = status_.snapshot.index;  // A transfer may begin at any time.
        for (const Progress& peer : status_.progress) {
            if (peer.id == status_.id || peer.lost) continue;
            Claim& claim = claims_.try_emplace(peer.id, Claim{.renewed = now}).first->second;
            if (status_.role == Role::leader) follow(peer, claim);
            if (claim.stored && *claim.stored >= status_.commit_index) claim.renewed = now;
            const Index stored = claim.stored.value_or(kept_base);
            if (stored >= kept_base && now < claim.renewed + lasts)
                unclaimed = std::min(unclaimed, stored);
        }
        return unclaimed;
    }

 private:
    /// A claim ends, because a dead member must not cost disk space for ever. A long replay may
    /// also take more time than the snapshot.
    static constexpr std::uint64_t snapshot_bytes_per_second = 10'000'000;

    struct Claim {
        /// It is unknown after a start. The member then claims whatever is still kept.
        std::optional<Index> stored = {};
        Time renewed;
    };

    /// Returns whether the index is news. An index up to the kept log's base says nothing: a new
    /// leader and a restarted member both underrate what that member has.
    bool learn(Claim& claim, Index stored) const {
        const bool is_news = stored > claim.stored.value_or(kept_base_);
        if (is_news) claim.stored = stored;
        return is_news;
    }

    /// During a transfer, the member claims what follows the snapshot.
    void follow(const Progress& peer, Claim& claim) const {
        const Index stored =
            peer.state == Progress::snapshot ? peer.next_index - 1 : peer.match_index;
        learn(claim, std::min(stored, status_.commit_index));
        claim.renewed = std::max(claim.renewed, peer.responded);
    }

    const Status& status_;
    Duration time_min_;
    Index kept_base_;  // The base of the kept log at the last update.
    std::map<ReplicaId, Claim> claims_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LOG_CLAIMS_HPP
