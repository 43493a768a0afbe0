// The loop measures how long entries take to be synced, committed and applied. It does so around
// each poll, so the cost does not depend on the number of entries or commands.
#ifndef LITTLE_RAFT_NODE_TIMINGS_HPP
#define LITTLE_RAFT_NODE_TIMINGS_HPP

#include <array>
#include <deque>

#include "little_raft.hpp"

namespace little_raft::node::detail {

using Seconds = std::chrono::duration<double>;

struct Histogram {
    /// The buckets' upper bounds, in seconds. One more bucket has the rest.
    static constexpr std::array bounds = {0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005,
                                          0.01,   0.025,   0.05,   0.1,   0.25,   0.5,
                                          1.0,    2.5,     5.0,    10.0};

    std::array<std::uint64_t, bounds.size() + 1> buckets = {};
    std::uint64_t count = 0;
    double sum = 0;

    void add(Seconds took, std::uint64_t times) {
        const auto bound = std::lower_bound(bounds.begin(), bounds.end(), took.count());
        buckets[static_cast<std::size_t>(bound - bounds.begin())] += times;
        count += times;
        sum += took.count() * static_cast<double>(times);
    }

    /// Returns the mean of the values added since the copy `earlier` was made, if there are any.
    std::optional<double> mean_since(const Histogram& earlier) const {
        if (count == earlier.count) return std::nullopt;
        return (sum - earlier.sum) / static_cast<double>(count - earlier.count);
    }
};

/// Entries that have reached one stage, such as being committed, and wait for the next one.
class WaitingEntries {
 public:
    /// All entries up to `last` have reached the stage. `last` falls when the log is truncated.
    void enter(Index last, Time now) {
        while (!runs_.empty() && runs_.back().before >= last) runs_.pop_back();
        if (!runs_.empty()) runs_.back().last = std::min(runs_.back().last, last);
        if (last > last_) runs_.push_back({.before = last_, .last = last, .since = now});
        last_ = last;
    }

    /// All entries up to `last` have reached the next stage.
    void leave(Index last, Time now, Histogram& waits) {
        while (!runs_.empty() && runs_.front().before < last) {
            Run& run = runs_.front();
            const Index reached = std::min(run.last, last);
            waits.add(now - run.since, reached.value - run.before.value);
            run.before = reached;
            if (reached == run.last) runs_.pop_front();
        }
    }

    /// Entries up to `last` are not timed: they were there at the start, or came in a snapshot.
    void skip(Index last) {
        while (!runs_.empty() && runs_.front().last <= last) runs_.pop_front();
        if (!runs_.empty()) runs_.front().before = std::max(runs_.front().before, last);
        last_ = std::max(last_, last);
    }

    Duration longest_wait(Time now) const {
        return runs_.empty() ? Duration{} : now - runs_.front().since;
    }

 private:
    struct Run {
        Index before, last;
        Time since;
    };
    std::deque<Run> runs_;
    Index last_;
};

struct Timings {
    Histogram sync;    ///< The duration of a sync, with its writes.
    Histogram commit;  ///< From an entry's arrival in this log until it is known to be committed.
    Histogram apply;   ///< From then until the end of the poll that has applied it.
};

class Stopwatch {
 public:
    void start(const Status& status) {
        uncommitted_.skip(status.last_log_index);
        unapplied_.skip(status.last_applied);
    }

    void on_poll(const Status& status, Time began, Time ended) {
        const std::array indexes{status.snapshot.index, status.last_log_index, status.commit_index,
                                 status.last_applied};
        if (std::exchange(indexes_, indexes) == indexes) return;
        uncommitted_.skip(status.snapshot.index);
        unapplied_.skip(status.snapshot.index);
        uncommitted_.enter(status.last_log_index, began);
        uncommitted_.leave(status.commit_index, began, timings_.commit);
        unapplied_.enter(status.commit_index, began);
        unapplied_.leave(status.last_applied, ended, timings_.apply);
    }

    /// `syncs` counts all so far. If two have ended since the last call, `last` stands for both.
    void on_syncs(std::uint64_t syncs, Duration last) {
        if (syncs > timings_.sync.count) timings_.sync.add(last, syncs - timings_.sync.count);
    }

    const Timings& timings() const { return timings_; }
    Duration apply_wait(Time now) const { return unapplied_.longest_wait(now); }

 private:
    WaitingEntries uncommitted_, unapplied_;
    Timings timings_;
    std::array<Index, 4> indexes_ = {};  // Many polls change no index, and need no measuring.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_TIMINGS_HPP
