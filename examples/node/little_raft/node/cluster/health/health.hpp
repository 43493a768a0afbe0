// What a replica does about a disk that hangs or fills up, and about snapshots that fail or hang.
// These classes run on the loop.
#ifndef LITTLE_RAFT_NODE_HEALTH_HPP
#define LITTLE_RAFT_NODE_HEALTH_HPP

#include <set>

#include "../../domain/room.hpp"
#include "../../storage/disk_error.hpp"
#include "../../util/logger.hpp"
#include "../../util/out_of_memory.hpp"
#include "../loop_signals.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// Whether to log the nth occurrence of a warning whose cause repeats about once a minute.
inline bool is_worth_a_line(std::uint64_t nth) {
    constexpr std::uint64_t first_lines = 5, later_every = 60;
    return nth <= first_lines || nth % later_every == 0;
}

/// A machine's record of its own snapshots. The Replica tries again after each failure.
class SnapshotFailures {
 public:
    /// So many failures in a row may be chance.
    static constexpr std::uint64_t tolerated = 2;

    /// Records a failed save. A failure that cannot be temporary stops the replica.
    void add(const std::exception& failure, const LoopSignals& loop, const Logger& log) {
        progressed_at_.reset();
        if (!may_pass(failure)) return loop.fail(failure.what());
        if (is_worth_a_line(in_a_row_ + 1))
            log.tell_with_private_detail(
                Event::warning,
                "a snapshot failed, so the log will keep growing until one succeeds: {}",
                cause_of(failure));
        last_ = cause_of(failure);
        lacked_room_ = is_lack_of_room(failure);
        is_new_ = true;
        ++in_a_row_;
    }
    void on_begin(Time now) { progressed_at_ = now; }
    void on_success() { *this = {}; }

    /// True once after each failure.
    bool take() { return std::exchange(is_new_, false); }
    std::uint64_t in_a_row() const { return in_a_row_; }
    /// As in_a_row(), but 0 while the next attempt may succeed with the same room.
    std::uint64_t without_hope() const {
        return lacked_room_ || in_a_row_ > tolerated ? in_a_row_ : 0;
    }
    const std::string& last() const { return last_; }
    bool lacked_room() const { return lacked_room_; }
    /// The time since the running save began or last reported progress. It is zero without a save.
    Duration age(Time now) const { return now - progressed_at_.value_or(now); }
    bool hangs(Time now) const { return age(now) >= hangs_after; }
    bool is_saving() const { return progressed_at_.has_value(); }
    /// Whether saves keep failing or hang, so that the log will grow until commands are refused.
    bool is_sick(Time now) const { return in_a_row_ > tolerated || hangs(now); }

 private:
    static constexpr std::chrono::minutes hangs_after{1};

    std::optional<Time> progressed_at_;
    std::string last_;
    bool is_new_ = false, lacked_room_ = false;
    std::uint64_t in_a_row_ = 0;
};

/// Warns of syncs and snapshots that do not end.
class StallWatch {
 public:
    /// The Replica gives up its leadership by itself, but an operator has to know why.
    void watch_sync(Duration waited, const Logger& log, bool lacks_room = false) {
        if (waited < first_warning) warn_after_ = first_warning;
        if (waited < warn_after_) return;
        log.warn("a disk sync has not finished after {} s: {}", waited / std::chrono::seconds(1),
                 lacks_room ? "the log is waiting for free disk space"
                            : "is the disk hanging, or is the process out of file descriptors?");
        warn_after_ = waited + std::clamp<Duration>(waited, pause_min, pause_max);
    }

    void watch_snapshots(const SnapshotFailures& failures, Time now, const Logger& log) {
        const std::int64_t minutes = failures.age(now) / std::chrono::minutes(1);
        if (std::exchange(minutes_, minutes) < minutes &&
            is_worth_a_line(static_cast<std::uint64_t>(minutes)))
            log.warn("a snapshot has not finished after {} min, and the log keeps growing",
                     minutes);
    }

 private:
    static constexpr Duration first_warning = std::chrono::seconds(5);
    static constexpr std::chrono::minutes pause_min{1}, pause_max{60};

    Duration warn_after_ = first_warning;
    std::int64_t minutes_ = 0;
};

/// Warns of a disk that fills up. Snapshots may free room again and again, so not each change is
/// logged.
class RoomLog {
 public:
    /// `commands` also depends on the disks and logs of other replicas.
    void watch(const auto& report, bool is_little, bool is_log_full, const CommandRoom& commands,
               Time now, const Logger& log) {
        if (is_little && now >= next_warning_) {
            next_warning_ = now + warn_every;
            const RoomReport room = report();
            log.warn(
                "disk space is low: {:.1f} MB free, below the low-space threshold of {:.1f} MB",
                megabytes(room.free), megabytes(room.wanted));
        }
        if (commands.usual == 0) {
            refused_at_ = now;
            if (named_causes_.insert({commands.blames_others, commands.blames_log}).second)
                name_cause(report(), is_log_full, commands, log);
        }
        if (refused_at_ && now > *refused_at_ + recovered_after) {
            refused_at_.reset();
            named_causes_.clear();
            log.info("there is enough space again, so commands are accepted");
        }
    }

 private:
    static constexpr std::chrono::seconds warn_every{60}, recovered_after{5};

    static void name_cause(const RoomReport& room, bool is_log_full, const CommandRoom& commands,
                           const Logger& log) {
        if (commands.blames_others && commands.blames_log)
            log.warn(
                "the logs of other replicas are full, so commands are refused until their "
                "snapshots succeed");
        else if (commands.blames_others)
            log.warn("the disks of other replicas are full, so commands are refused");
        else if (is_log_full && !room.is_full)
            log.warn("the log is full, so commands are refused until a snapshot succeeds");
        else
            log.warn(
                "the disk is full, so commands are refused: {:.1f} MB free, and the low-space "
                "threshold is {:.1f} MB (running out of inodes has the same effect)",
                megabytes(room.free), megabytes(room.wanted));
    }

    static double megabytes(std::optional<std::uint64_t> bytes) {
        return static_cast<double>(bytes.value_or(0)) / 1e6;
    }

    Time next_warning_ = {};
    std::optional<Time> refused_at_;
    /// The cause can change while commands are refused. Each cause is logged once in that time.
    std::set<std::pair<bool, bool>> named_causes_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_HEALTH_HPP
