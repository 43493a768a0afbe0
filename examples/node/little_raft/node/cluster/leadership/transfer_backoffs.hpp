// Each transfer of leadership interrupts writes. So a preferred replica must wait after an attempt,
// before a leader transfers to it again for its priority. LeaderPlacement uses this table on the
// loop.
//
// Every replica keeps this table and announces it to the others. So a backoff outlasts a change of
// the leader and a restart of any replica, although nothing is stored.
#ifndef LITTLE_RAFT_NODE_TRANSFER_BACKOFFS_HPP
#define LITTLE_RAFT_NODE_TRANSFER_BACKOFFS_HPP

#include <map>

#include "../../domain/placement_notice.hpp"

namespace little_raft::node::detail {

class TransferBackoffs {
 public:
    using Announced = PlacementNotice::Backoff;

    explicit TransferBackoffs(Duration length) : length_(length) {}

    void begin(ReplicaId id, Term term, Time now) { decide(id, term, now + length_); }
    /// The entry stays, so that it replaces the backoff on the other replicas.
    void cancel(ReplicaId id, Term term, Time now) { decide(id, term, now); }

    bool must_wait(ReplicaId id, Time now) const {
        const auto found = entries_.find(id);
        return found != entries_.end() && now < found->second.until;
    }

    /// An announcement is rounded up and delayed. Liveness: if replicas adopted each other's echoes
    /// of one backoff, it would never end. So only a much later end counts as a new backoff.
    void hear(const Announced& heard, Time now) {
        const auto seconds_max = static_cast<std::uint64_t>(to_seconds(length_));
        const Time until = now + std::chrono::seconds(std::min(heard.seconds_left, seconds_max));
        const auto known = entries_.find(heard.id);
        const bool is_news = known == entries_.end() || heard.term > known->second.term ||
                             (heard.term == known->second.term &&
                              until > std::max(known->second.until, now) + length_ / 2);
        if (is_news) entries_[heard.id] = {heard.term, until};
    }

    /// Returns the entries of present members. If too many exist, the latest terms are preferred.
    std::vector<Announced> announce(const Status& status, Time now) const {
        std::vector<Announced> all;
        for (const auto& [id, entry] : entries_) {
            if (!little_raft::detail::find_peer(status.progress, id)) continue;
            const Duration left = std::max(entry.until, now) - now;
            all.push_back({id, entry.term, static_cast<std::uint64_t>(to_seconds(left))});
        }
        std::sort(all.begin(), all.end(), [](const Announced& a, const Announced& b) {
            return std::pair(a.term, a.id) > std::pair(b.term, b.id);
        });
        all.resize(std::min(all.size(), PlacementNotice::backoffs_max));
        return all;
    }

 private:
    struct Entry {
        Term term;
        Time until;
    };

    static std::chrono::seconds::rep to_seconds(Duration time) {
        return std::chrono::ceil<std::chrono::seconds>(time).count();
    }

    void decide(ReplicaId id, Term term, Time until) {
        Entry& entry = entries_[id];
        entry = {std::max(entry.term, term), until};
    }

    Duration length_;
    std::map<ReplicaId, Entry> entries_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_TRANSFER_BACKOFFS_HPP
