// What replicas tell each other about members that lag. That decides what the KeptLog keeps, and
// lets each replica show the progress that only the leader can measure.
// This class runs on the loop, and Vitals carries its notes.
#ifndef LITTLE_RAFT_NODE_LAGGING_MEMBERS_HPP
#define LITTLE_RAFT_NODE_LAGGING_MEMBERS_HPP

#include "../../storage/kept_log.hpp"
#include "../health/catch_ups.hpp"
#include "log_claims.hpp"

namespace little_raft::node::detail {

/// A part of the VitalsNote.
struct LogNote {
    Index stored;                         ///< The sender has the committed entries up to here.
    std::vector<CatchUp> catch_ups = {};  ///< Only a leader fills this.
};

template <class Disk>
class LaggingMembers {
 public:
    /// The status and the kept log outlive this.
    LaggingMembers(const Status& status, KeptLog<Disk>& kept, Logger log)
        : status_(status), kept_(kept), catch_ups_(status, std::move(log)) {}

    /// Called after each poll. Releases the kept entries that no member claims, and measures the
    /// followers once a second. Returns whether the other members should get note() now.
    bool advance(Time now) {
        const bool has_saved = std::exchange(saved_, status_.snapshot) != status_.snapshot;
        const std::uint64_t transfers = status_.counters.snapshots_sent;
        if (std::exchange(transfers_, transfers) != transfers || catch_ups_.has_transfers())
            catch_ups_.watch_transfers(kept_);
        if (!has_saved && now < measure_at_) return false;
        const std::uint64_t snapshot_bytes = kept_.snapshot_bytes();
        kept_.release(claims_.update(kept_.base(), snapshot_bytes, now));
        // Under a high load, the usual interval of notes would keep many segments from reuse.
        const bool frees_segments = has_saved && snapshot_bytes > Disk::tuning().segment_bytes;
        if (now < measure_at_) return frees_segments;
        measure_at_ = now + measure_every;
        const bool had_catch_ups = !std::exchange(measured_, catch_ups_.measure(now)).empty();
        return frees_segments || had_catch_ups || !measured_.empty();
    }

    /// For a follower that was sent a snapshot, the Replica holds up to four log limits in memory.
    /// That is needless if the kept log reaches each such follower, and can hold much more.
    bool holds_needless_entries(std::uint64_t log_limit) const {
        bool holds = false;
        for (const Progress& peer : status_.progress) {
            if (peer.chunk_sent == Time{}) continue;
            const Index has =
                peer.state == Progress::snapshot ? peer.next_index - 1 : peer.match_index;
            if (has >= status_.snapshot.index) continue;
            if (has < kept_.base() && has + 1 >= status_.first_log_index) return false;
            holds |= has >= kept_.base();
        }
        constexpr std::uint64_t limits_min =
            2 * little_raft::detail::constants::growth_for_follower;
        return holds && status_.first_log_index <= status_.snapshot.index &&
               kept_.capacity() / limits_min > log_limit;
    }

    LogNote note() const {
        return {.stored = std::min(status_.commit_index, status_.progress.front().match_index),
                .catch_ups = measured_};
    }
    void on_note(ReplicaId from, const LogNote& note, Time now) {
        claims_.on_report(from, note.stored, now);
        if (from != status_.leader) return;
        heard_ = note.catch_ups;
        heard_in_ = status_.term;
    }

    std::vector<CatchUp> catch_ups() const {
        return status_.leader && heard_in_ == status_.term ? heard_ : measured_;
    }

 private:
    static constexpr std::chrono::seconds measure_every{1};

    const Status& status_;
    KeptLog<Disk>& kept_;
    LogClaims claims_{status_, Disk::tuning().claim_time_min};
    CatchUps catch_ups_;
    LogPosition saved_;
    std::uint64_t transfers_ = 0;
    Time measure_at_ = {};
    std::vector<CatchUp> measured_, heard_;
    Term heard_in_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LAGGING_MEMBERS_HPP
