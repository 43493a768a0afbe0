// Which entries a replica keeps for the other members. Every replica keeps them, because every
// replica may lead when a member returns. Safety does not depend on anything here.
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

    /// The member has the committed entries up to there on its disk.
    void on_report(ReplicaId id, Index has, Time now) {
        const auto claim = claims_.find(id);
        if (claim != claims_.end() && has > claim->second.has) claim->second = {has, now};
    }

    /// Returns the entry up to which no member claims the log. See KeptLog for the arguments.
    Index update(Index kept_base, std::uint64_t snapshot_bytes, Time now) {
        std::erase_if(claims_, [this](const auto& claim) {
            return !little_raft::detail::find_peer(status_.progress, claim.first);
        });
        const Duration lasts = std::max<Duration>(
            time_min_, std::chrono::seconds(snapshot_bytes / snapshot_bytes_per_second));
        Index unclaimed = status_.snapshot.index;  // A transfer may begin at any time.
        for (const Progress& peer : status_.progress) {
            if (peer.id == status_.id || peer.lost) continue;
            Claim& claim = claims_.try_emplace(peer.id, Claim{kept_base, now}).first->second;
            if (status_.role == Role::leader) follow(peer, claim);
            if (claim.has >= status_.commit_index) claim.renewed = now;
            if (claim.has >= kept_base && now < claim.renewed + lasts)
                unclaimed = std::min(unclaimed, claim.has);
        }
        return unclaimed;
    }

 private:
    /// A claim ends, because a dead member must not cost disk space for ever. A long replay may
    /// also take more time than the snapshot.
    static constexpr std::uint64_t snapshot_bytes_per_second = 10'000'000;

    struct Claim {
        Index has;
        Time renewed;
    };

    /// During a transfer, the member claims what follows the snapshot.
    void follow(const Progress& peer, Claim& claim) const {
        const Index has = peer.state == Progress::snapshot ? peer.next_index - 1 : peer.match_index;
        claim.has = std::max(claim.has, std::min(has, status_.commit_index));
        claim.renewed = std::max(claim.renewed, peer.responded);
    }

    const Status& status_;
    Duration time_min_;
    std::map<ReplicaId, Claim> claims_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LOG_CLAIMS_HPP
