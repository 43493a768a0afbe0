// The library's events as lines for an operator.
#ifndef LITTLE_RAFT_NODE_EVENT_LOG_HPP
#define LITTLE_RAFT_NODE_EVENT_LOG_HPP

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "../util/logger.hpp"
#include "../util/warning_backoff.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// Logs the same event, for the same reason and replica, once in five seconds at most. Its next
/// line says how many were left out. A dropped message or refused vote that any election can cause
/// has the level debug, unless it persists. A warning backs off.
class RaftEventLog {
 public:
    explicit RaftEventLog(Logger log) : log_(std::move(log)) {}

    /// A replica that hears no leader asks for votes only once in each election timeout. The time
    /// between two such requests must not count as a pause.
    void set_election_timeout(Duration longest) { pause_ = std::max(pause_min, 2 * longest); }

    void add(const RaftEvent& event, Time now) {
        Seen& seen = seen_[{event.name, event.reason, event.peer}];
        seen.streak.add(now, pause_);
        const Event::Level level = level_of(event, seen.streak);
        const Duration ends_after = std::max(pause_, WarningBackoff::usual_end);
        if (!ends_logged_snapshot(event) &&
            (level == Event::warning ? !seen.backoff.is_due(now, ends_after)
                                     : now < seen.quiet_until)) {
            ++seen.left_out;
            return;
        }
        std::string line(event.name);
        if (event.peer) line += " (replica " + std::to_string(event.peer->value) + ")";
        if (auto by = event.by / std::chrono::milliseconds(1); by > 0)
            line += " by " + std::to_string(by) + " ms";
        line.append(": ").append(event.reason);
        if (seen.left_out > 0)
            line += " (" + std::to_string(seen.left_out) + " more since this was last logged)";
        log_.tell(level, line);
        seen.quiet_until = now + line_interval;
        seen.left_out = 0;
        if (event.name == "snapshot_begun") has_open_snapshot_ = true;
    }

 private:
    static constexpr Duration pause_min = std::chrono::seconds(10);
    static constexpr std::chrono::seconds line_interval{5};
    static constexpr std::uint64_t persistent_seconds = 5;

    /// An event persists if it came in five different seconds, without a pause. A burst counts
    /// once, because a single change of leader can make many messages stale.
    class Streak {
     public:
        void add(Time now, Duration pause) {
            if (now >= counted_at_ + pause) seconds_ = 0;
            if (seconds_ > 0 && now < counted_at_ + std::chrono::seconds(1)) return;
            counted_at_ = now;
            ++seconds_;
        }
        bool persists() const { return seconds_ >= persistent_seconds; }

     private:
        Time counted_at_;
        std::uint64_t seconds_ = 0;
    };

    struct Seen {
        Time quiet_until;
        std::uint64_t left_out = 0;
        Streak streak;
        WarningBackoff backoff;
    };

    /// Without its last line, a snapshot would look as if it hung.
    bool ends_logged_snapshot(const RaftEvent& event) {
        return (event.name == "snapshot_ended" || event.name == "snapshot_failed" ||
                event.name == "snapshot_given_up") &&
               std::exchange(has_open_snapshot_, false);
    }

    /// A RaftEvent has only its name and its reason to tell these cases apart.
    static bool is_routine(const RaftEvent& event) {
        static constexpr std::string_view reasons[] = {"its term is over",
                                                       "that election is over",
                                                       "it was not asked for",
                                                       "it did not grant its vote",
                                                       "not a member",
                                                       "it is not the known leader",
                                                       "it is not the next chunk of the snapshot",
                                                       "leader is alive",
                                                       "already voted for another"};
        return (event.name == "message_dropped" || event.name == "vote_refused") &&
               std::find(std::begin(reasons), std::end(reasons), event.reason) != std::end(reasons);
    }

    static Event::Level level_of(const RaftEvent& event, const Streak& streak) {
        if (is_routine(event) && !streak.persists()) return Event::debug;
        const bool is_trouble = event.name == "poll_late" || event.name == "follower_silent" ||
                                event.name.starts_with("clock_");
        return is_trouble ? Event::warning : Event::info;
    }

    Logger log_;
    Duration pause_ = pause_min;
    bool has_open_snapshot_ = false;  // The last line about a snapshot says that it has begun.
    std::map<std::tuple<std::string_view, std::string_view, std::optional<ReplicaId>>, Seen> seen_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_EVENT_LOG_HPP
