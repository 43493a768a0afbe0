// What a leader tells operators about followers that catch up: their progress, their expected end,
// and why a transfer was dropped.
//
// Nothing here influences replication. It runs on the loop, but any thread may call describe().
#ifndef LITTLE_RAFT_NODE_CATCH_UPS_HPP
#define LITTLE_RAFT_NODE_CATCH_UPS_HPP

#include <algorithm>
#include <map>

#include "../../util/logger.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// This is a format on the wire.
struct CatchUp {
    ReplicaId id;
    bool is_transfer = false;  ///< It counts the bytes of a snapshot, and otherwise entries.
    std::uint64_t done = 0, total = 0;
    std::optional<std::uint64_t> seconds_left = {};  ///< It is empty unless the rest shrinks.

    std::uint64_t rest() const { return total - std::min(total, done); }
};

inline std::string describe_entries_left(std::uint64_t count) {
    return fmt::format("{} {} left to receive", count, count == 1 ? "entry" : "entries");
}

inline std::string describe(const CatchUp& one) {
    const std::string amount = one.is_transfer ? fmt::format("{:.1f} of {:.1f} MB of the snapshot",
                                                             static_cast<double>(one.done) / 1e6,
                                                             static_cast<double>(one.total) / 1e6)
                                               : describe_entries_left(one.rest());
    const std::uint64_t seconds = one.seconds_left.value_or(0);
    const std::string time =
        seconds < 120 ? fmt::format("{} s", seconds) : fmt::format("{} min", seconds / 60);
    // The estimate covers only the present phase, so the text names the phases that follow.
    const std::string end = one.rest() == 0 ? "is verifying it"
                            : !one.seconds_left
                                ? "is not catching up yet"
                                : "should have received everything in about " + time;
    return fmt::format(
        "replica {} has {}, and {}{}", one.id.value, amount, end,
        one.is_transfer ? "; it must then load the snapshot and receive the later entries" : "");
}

class CatchUps {
 public:
    /// The status outlives this.
    CatchUps(const Status& status, Logger log) : status_(status), log_(std::move(log)) {}

    /// Warns of each snapshot transfer that was dropped, and records new transfers. It is called
    /// when a transfer has begun, and then after each poll. `kept` is the KeptLog.
    void watch_transfers(const auto& kept) {
        std::erase_if(transfers_, [&](const auto& entry) {
            const auto& [id, transfer] = entry;
            const Progress* peer = little_raft::detail::find_peer(status_.progress, id);
            if (!peer || peer->match_index >= transfer.snapshot) return true;
            const char* why = why_dropped(transfer, *peer, kept);
            if (!why) return false;
            log_.warn("the snapshot transfer to replica {} was dropped, because {}", id.value, why);
            trends_.erase(id);
            return true;
        });
        for (const Progress& peer : status_.progress) {
            const Index snapshot = peer.next_index - 1;
            if (peer.state != Progress::snapshot || !has_log_after(snapshot, kept)) continue;
            // All followers are sent the same snapshot, which is the latest when it is chosen.
            if (std::exchange(sent_, snapshot) != snapshot) sent_bytes_ = kept.snapshot_bytes();
            const Transfer begun{status_.term, snapshot, peer.chunk_sent};
            Transfer& transfer = transfers_.try_emplace(peer.id, begun).first->second;
            // A response to an earlier message may count the bytes of another snapshot.
            if (peer.last_contact > transfer.began) transfer.offset = peer.offset;
        }
    }
    bool has_transfers() const { return !transfers_.empty(); }

    /// Called once a second. Returns the followers that have been more than a second behind since
    /// the last call.
    std::vector<CatchUp> measure(Time now) {
        const Index committed = std::exchange(committed_, status_.commit_index);
        std::map<ReplicaId, Trend> earlier = std::exchange(trends_, {});
        std::vector<CatchUp> all;
        for (const Progress& peer : status_.progress) {
            if (status_.role != Role::leader || peer.id == status_.id) continue;
            const bool is_known =
                peer.state != Progress::probe && now < peer.responded + line_interval;
            if (!is_known || peer.match_index >= committed) continue;
            const bool is_transfer = peer.state == Progress::snapshot;
            const CatchUp present{
                .id = peer.id,
                .is_transfer = is_transfer,
                .done = is_transfer ? bytes_received_by(peer) : peer.match_index.value,
                .total = is_transfer ? sent_bytes_ : status_.commit_index.value};
            const auto trend = earlier.find(peer.id);
            if (trend == earlier.end() || trend->second.first.is_transfer != is_transfer)
                trends_[peer.id] = {.first = present, .began = now, .logged_at = now};
            else
                all.push_back(estimate_end(trends_[peer.id] = trend->second, present, now));
        }
        return all;
    }

 private:
    static constexpr std::chrono::seconds line_interval{5};

    struct Transfer {
        Term term;
        Index snapshot;
        Time began;
        std::uint64_t offset = 0;
    };
    /// The rest has been shrinking since `first` was measured.
    struct Trend {
        CatchUp first;
        Time began, logged_at;
        std::uint64_t logged_done = 0;
    };

    /// A follower that has the whole snapshot reports the offset 0 until it has stored the
    /// snapshot.
    std::uint64_t bytes_received_by(const Progress& peer) const {
        const bool has_all = peer.offset == 0 && peer.offset_max >= sent_bytes_;
        return has_all ? sent_bytes_ : std::min(peer.offset, sent_bytes_);
    }

    bool has_log_after(Index index, const auto& kept) const {
        return index >= kept.base() || index + 1 >= status_.first_log_index;
    }

    /// Returns null if the transfer continues.
    const char* why_dropped(const Transfer& transfer, const Progress& peer,
                            const auto& kept) const {
        if (status_.role != Role::leader || status_.term != transfer.term)
            return "the leader has changed";
        if (peer.lost) return "that replica has lost its disk";
        if (!has_log_after(transfer.snapshot, kept)) return kept.why_cut();
        if (peer.state != Progress::snapshot) return nullptr;
        if (peer.next_index != transfer.snapshot + 1)
            return "the snapshot cannot be read, or is too old";
        const bool has_lost_bytes = peer.offset < transfer.offset && peer.offset_max < sent_bytes_;
        return has_lost_bytes ? "that replica has restarted, or cannot store the snapshot"
                              : nullptr;
    }

    /// Adds the time left, estimated from how fast the rest has shrunk, and sometimes logs a line.
    CatchUp estimate_end(Trend& trend, CatchUp present, Time now) const {
        if (present.rest() < trend.first.rest()) {
            const auto gained = static_cast<double>(trend.first.rest() - present.rest());
            const std::chrono::duration<double> took = now - trend.began;
            const double seconds = took.count() * static_cast<double>(present.rest()) / gained;
            present.seconds_left = static_cast<std::uint64_t>(seconds) + 1;
        } else {
            trend.first = present;
            trend.began = now;
        }
        if (now >= trend.logged_at + line_interval && present.done != trend.logged_done) {
            log_.info("{}", describe(present));
            trend.logged_at = now;
            trend.logged_done = present.done;
        }
        return present;
    }

    const Status& status_;
    Logger log_;
    std::map<ReplicaId, Transfer> transfers_;
    std::map<ReplicaId, Trend> trends_;
    Index sent_;  // The snapshot that is being sent.
    std::uint64_t sent_bytes_ = 0;
    Index committed_;  // The commit index at the last measurement.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CATCH_UPS_HPP
