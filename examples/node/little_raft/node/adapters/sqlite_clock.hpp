// Gives SQLite the time of the current command, so that CURRENT_TIMESTAMP and 'now' are the same on
// all replicas. SQLite asks its VFS for the time; see sqlite_vfs.hpp.
#ifndef LITTLE_RAFT_NODE_SQLITE_CLOCK_HPP
#define LITTLE_RAFT_NODE_SQLITE_CLOCK_HPP

#include <sqlite3.h>

#include <chrono>
#include <optional>
#include <utility>

namespace little_raft::node::detail {

/// While it lives, this thread's connections on SqliteVfs see the given time instead of the clock.
class SqliteClock {
 public:
    using TimePoint = std::chrono::system_clock::time_point;

    /// Without a time, they see the real clock.
    explicit SqliteClock(std::optional<TimePoint> time) : outer_(std::exchange(time_, time)) {}
    SqliteClock(const SqliteClock&) = delete;
    ~SqliteClock() { time_ = outer_; }

    /// SQLite counts the milliseconds since the beginning of the Julian day numbers.
    static int current_time(sqlite3_vfs*, sqlite3_int64* julian_ms) {
        constexpr sqlite3_int64 unix_epoch = 210'866'760'000'000;
        const TimePoint now = time_ ? *time_ : std::chrono::system_clock::now();
        *julian_ms = unix_epoch +
                     std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch()).count();
        return SQLITE_OK;
    }

 private:
    static inline thread_local std::optional<TimePoint> time_;
    std::optional<TimePoint> outer_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_CLOCK_HPP
