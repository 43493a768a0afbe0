// Decides when a replica of Node or kv_server takes a snapshot. Frequent snapshots waste writes,
// and rare snapshots cost memory, room and time at a restart. The manual has the rules on the page
// node_reference.md. At most one request is open at a time. This class reads no clock and calls
// nothing: the Driver asks it on the loop after each poll, and carries out the answer.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_SCHEDULE_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_SCHEDULE_HPP

#include <map>

#include "../../domain/room.hpp"
#include "snapshot_turns.hpp"

namespace little_raft::node::detail {

/// Turns --snapshot-every into a Replica's options. It reads incremental_snapshots.
template <class Machine>
void set_snapshot_every(Options<Machine>& raft, std::uint64_t entries, bool is_default) {
    constexpr std::uint64_t entries_per_trailing_entry = 10;
    raft.snapshot_delta = entries;
    raft.snapshot_trailing = entries / entries_per_trailing_entry;
    // A state is saved again only when the log has grown by this share of its size. So a byte of
    // log causes four bytes of snapshots at most, and the log adds little to the state's memory.
    raft.snapshot_growth_percent = is_default ? 25 : 0;
    if (!is_default) return;
    // A checkpoint interrupts the database, so it waits for log_bytes_max.
    if (raft.incremental_snapshots) raft.snapshot_delta = UINT64_MAX;
}

/// What a machine knows about its snapshots, and a Replica's Status does not tell.
struct SnapshotFacts {
    std::uint64_t size = 0;  ///< Of the last snapshot, in bytes.
    /// The work that a restart would repeat, beyond reading the log. A step takes about as long as
    /// saving four bytes.
    std::uint64_t replay_steps = 0;
    /// The migrations of the user's machine since the last snapshot. A restart would need the
    /// earlier rules to repeat them.
    std::uint64_t migrations = 0;
};

class SnapshotSchedule {
 public:
    /// See set_room() for `worthwhile`.
    template <class Machine>
    explicit SnapshotSchedule(const Options<Machine>& raft, std::uint64_t worthwhile = 0)
        : limits_{.snapshot_delta = raft.snapshot_delta,
                  .snapshot_growth_percent = raft.snapshot_growth_percent,
                  .log_bytes_max = raft.log_bytes_max},
          worthwhile_(worthwhile),
          is_incremental_(raft.incremental_snapshots),
          turns_(raft.heartbeat_timeout, raft.election_timeout_range.min) {
        LITTLE_RAFT_ASSERT(limits_.log_bytes_max > 0, "the options were checked");
    }

    /// The options for the Replica, which then begins no snapshot unless it is asked to.
    template <class Machine>
    static Options<Machine> only_on_request(Options<Machine> raft) {
        raft.snapshot_delta = 0;
        return raft;
    }

    /// A program whose saves hold the state carries the notices between the replicas.
    SnapshotTurns& turns() { return turns_; }

    /// Safety: no snapshot may be requested while this is false, as the machine's save may be a
    /// stub.
    bool is_on() const { return limits_.snapshot_delta > 0; }

    /// Makes a snapshot due as soon as that entry is applied, even while other replicas save.
    void demand(Index index, const char* why) { demands_.emplace(index, why); }

    /// `last` is the room that the last snapshot has taken.
    SnapshotRoom room_needed(const Status& status, std::uint64_t last) const {
        if (!is_on()) return {.is_on = false};
        return {.last = last,
                .growth = status.log_bytes_since_snapshot,
                .has_news = status.last_applied > status.snapshot.index,
                .percent = little_raft::detail::staggered_percent(status)};
    }

    /// A large state is not saved again and again: the log must outgrow its last snapshot, too.
    std::uint64_t log_limit(const SnapshotFacts& facts) const {
        return std::max(limits_.log_bytes_max, cost_of_saving(facts));
    }

    /// How many times the log has outgrown its limit.
    std::uint64_t log_growth(const Status& status, const SnapshotFacts& facts) const {
        return is_on() ? status.log_bytes_since_snapshot / log_limit(facts) : 0;
    }

    /// With little room, a snapshot is due when it frees `worthwhile` bytes, or after a while. With
    /// less, it is due in any case, because a few commands may have made the state much smaller.
    void set_room(RoomLevel level, bool log_waits = false) {
        room_ = level;
        log_waits_ = log_waits;
    }

    /// Called after each poll. Returns whether a save has begun or ended.
    bool follow_save(bool is_saving, Time now) {
        if (is_saving == saves_since_.has_value()) return false;
        if (!is_saving) std::tie(saved_at_, save_took_) = std::pair(now, now - *saves_since_);
        saves_since_ = is_saving ? std::optional(now) : std::nullopt;
        return true;
    }

    /// Returns the reason for which the Driver must now request a snapshot of all that is applied,
    /// or null. The Replica repeats a snapshot that fails, so a request lasts until it is met.
    const char* maybe_request(const Status& status, const SnapshotFacts& facts, Time now) {
        if (!is_on() || status.snapshot.index < requested_) return nullptr;
        while (!demands_.empty() && demands_.begin()->first <= status.snapshot.index)
            demands_.erase(demands_.begin());
        if (room_ >= RoomLevel::full && has_rested(now) &&
            (now >= requested_at_ + pause_without_room ||
             status.log_bytes_since_snapshot >= worthwhile_) &&
            status.last_applied > status.snapshot.index)
            demand(status.last_applied, lacks_room);
        const bool is_demanded =
            !demands_.empty() && demands_.begin()->first <= status.last_applied;
        const char* why = is_demanded ? demands_.begin()->second : why_due(status, facts);
        if (check_lingers_with_little_room(status, now) && !why) why = lacks_room;
        if (!why || (!is_demanded && turns_.must_wait(now) && !is_overdue(status, facts)))
            return nullptr;
        requested_ = status.last_applied;
        requested_at_ = now;
        lingers_since_ = never;
        return why;
    }
    /// The Driver has withdrawn the request. The reasons for it still count.
    void on_cancelled() { requested_ = {}; }

 private:
    /// As in Options.
    struct Limits {
        std::uint64_t snapshot_delta, snapshot_growth_percent, log_bytes_max;
    };

    static constexpr std::uint64_t replay_steps_max = 20'000'000;
    static constexpr std::uint64_t saved_bytes_per_step = 4;
    static constexpr std::uint64_t growth_while_waiting = 3;
    static constexpr std::uint64_t gap_percent_min = 90;
    static constexpr std::chrono::seconds pause_without_room{1}, rest_max{20}, linger_min{30};
    static constexpr int saves_per_linger = 20;
    static constexpr const char* lacks_room = "disk space is low";

    /// A save may hold the state. On a full disk, deletions get some time between two saves, unless
    /// they wait for the next save.
    bool has_rested(Time now) const {
        return now - saved_at_ >=
               std::min<Duration>(save_took_, log_waits_ ? pause_without_room : rest_max);
    }

    /// Liveness: just above the level `full`, the room may be too small for the clients' commands.
    /// The log then stops growing, although its deletions would free much. So a snapshot is due
    /// after a while, which is long enough to keep saving a small share of the time.
    bool check_lingers_with_little_room(const Status& status, Time now) {
        const bool lingers =
            room_ == RoomLevel::little && status.last_applied > status.snapshot.index;
        lingers_since_ = lingers ? std::min(lingers_since_, now) : never;
        return lingers && now - lingers_since_ >=
                              std::max<Duration>(linger_min, saves_per_linger * save_took_);
    }

    /// Returns the first rule that makes a snapshot due, or null. Each replica scales the limits by
    /// its own percentage, so that the replicas save at different times.
    const char* why_due(const Status& status, const SnapshotFacts& facts) const {
        if (status.last_applied == status.snapshot.index) return nullptr;
        if (facts.migrations > 0) return "the state machine's version was raised";
        const std::uint64_t percent = little_raft::detail::staggered_percent(status);
        const std::uint64_t bytes = status.log_bytes_since_snapshot * 100 / percent;
        if (const char* why = little_raft::detail::why_snapshot_due(
                is_count_reached(status, percent), bytes, cost_of_saving(facts), limits_))
            return why;
        if (room_ == RoomLevel::little && bytes >= worthwhile_) return lacks_room;
        const std::uint64_t steps = facts.replay_steps * 100 / percent;
        if (steps > std::max(replay_steps_max, cost_of_saving(facts) / saved_bytes_per_step))
            return "replaying the log after a restart would take too long";
        return nullptr;
    }

    /// A replica saves at fixed indexes: first at `percent` of snapshot_delta, and then after each
    /// snapshot_delta. So the replicas stay apart, whatever has moved their last snapshots.
    bool is_count_reached(const Status& status, std::uint64_t percent) const {
        const std::uint64_t delta = limits_.snapshot_delta;
        const std::uint64_t saved = status.snapshot.index.value;
        const std::uint64_t entries = status.last_applied.value - saved;
        const std::uint64_t first = delta - percent_of(delta, 100 - percent);
        const std::uint64_t distance =
            saved < first ? first - saved : delta - (saved - first) % delta;
        if (entries < distance) return false;
        // The default count skips an index that comes early, and so adds no snapshot to those of
        // the other rules. It tolerates a last snapshot that was a round of applying late.
        const bool is_early = saved > 0 && distance < percent_of(delta, gap_percent_min);
        const bool is_default = limits_.snapshot_growth_percent > 0;
        return !(is_default && is_early) || entries - distance >= delta;
    }

    /// Rounds down, and does not overflow.
    static std::uint64_t percent_of(std::uint64_t whole, std::uint64_t percent) {
        return whole / 100 * percent + whole % 100 * percent / 100;
    }

    /// This bounds the log's memory while the replica waits for its turn. Liveness: the Replica
    /// counts its log as full only after a request, so waiting never makes a leader refuse
    /// commands.
    bool is_overdue(const Status& status, const SnapshotFacts& facts) const {
        return status.log_bytes_since_snapshot / growth_while_waiting > log_limit(facts);
    }

    /// The cost is in bytes. A checkpoint costs little however large its database is.
    std::uint64_t cost_of_saving(const SnapshotFacts& facts) const {
        return is_incremental_ ? 0 : facts.size;
    }

    Limits limits_;
    std::uint64_t worthwhile_;
    bool is_incremental_;
    SnapshotTurns turns_;
    Index requested_;
    Time requested_at_ = {}, saved_at_ = {}, lingers_since_ = never;
    Duration save_took_ = {};
    bool log_waits_ = false;
    std::optional<Time> saves_since_;
    RoomLevel room_ = RoomLevel::plenty;
    std::map<Index, const char*> demands_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_SCHEDULE_HPP
