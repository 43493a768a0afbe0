// What a replica does about a disk that hangs, and about snapshots that fail.
#ifndef LITTLE_RAFT_NODE_HEALTH_HPP
#define LITTLE_RAFT_NODE_HEALTH_HPP

#include "../storage/files.hpp"
#include "../util/logger.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// A machine's record of its own snapshots. The Replica tries again after each failure.
class SnapshotFailures {
 public:
    /// What cannot pass stops the storage, and with it the replica.
    void add(const std::exception& failure, auto& storage, const Logger& log) {
        if (!may_pass(failure)) return storage.fail(failure.what());
        log.warn("a snapshot failed, so the log grows until another succeeds: {}", failure.what());
        is_new_ = true;
        ++in_a_row_;
    }
    void on_success() { in_a_row_ = 0; }

    /// True once after each failure.
    bool take() { return std::exchange(is_new_, false); }
    std::uint64_t in_a_row() const { return in_a_row_; }

 private:
    bool is_new_ = false;
    std::uint64_t in_a_row_ = 0;
};

class Health {
 public:
    /// The Replica gives up its leadership by itself, but an operator has to know why.
    void watch_sync(Duration waited, const Logger& log) {
        if (waited < first_warning) warn_after_ = first_warning;
        if (waited < warn_after_) return;
        log.warn(
            "a sync has not ended after {} s: does the disk hang, or are there no file "
            "descriptors?",
            waited / std::chrono::seconds(1));
        warn_after_ = waited + std::chrono::minutes(1);
    }

    /// A leader whose snapshots keep failing will have to refuse commands. It hands over, but only
    /// once, because the others may be no better.
    bool should_hand_over(const SnapshotFailures& failures, bool leads) {
        constexpr std::uint64_t tolerated = 2;
        if (failures.in_a_row() == 0) has_handed_over_ = false;
        return leads && failures.in_a_row() > tolerated && !std::exchange(has_handed_over_, true);
    }

 private:
    static constexpr Duration first_warning = std::chrono::seconds(5);

    Duration warn_after_ = first_warning;
    bool has_handed_over_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_HEALTH_HPP
