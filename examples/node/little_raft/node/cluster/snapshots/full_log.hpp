// What a replica does when its log has grown too long, because snapshots fail or take long.
//
// While a snapshot is requested, the Replica bounds its log by dropping entries in silence. So
// ordinary commands are refused a little earlier. Once a majority refuses them, the request lasts
// only until each save has begun. Then deletions and changes of the members pass, and so does the
// entry that raises the cluster version, for which the deletions may be waiting.
//
// This class only decides. The Driver asks it on the loop, and carries out the answers.
#ifndef LITTLE_RAFT_NODE_FULL_LOG_HPP
#define LITTLE_RAFT_NODE_FULL_LOG_HPP

#include "../health/health.hpp"

namespace little_raft::node::detail {

class FullLog {
 public:
    /// Called before each poll, with the snapshot's index. See SnapshotSchedule::log_growth.
    void advance(Index saved, std::uint64_t growth, const SnapshotFailures& saves, Time now) {
        namespace bounds = little_raft::detail::constants;
        if (std::exchange(saved_, saved) != saved) near_bound_since_ = never;
        const bool has_failed = saves.in_a_row() > 0;
        const std::uint64_t bound =
            has_failed ? bounds::growth_for_failures : bounds::growth_while_saving;
        near_bound_since_ = growth + 1 >= bound ? std::min(near_bound_since_, now) : never;
        refuses_commands_ = near_bound_since_ <= (has_failed ? now : now - save_grace);
        refuses_deletions_ = refuses_commands_ && growth >= 2 * bounds::growth_while_saving;
    }

    /// At this growth, a single failed save would make a replica refuse commands.
    static bool is_overdue(std::uint64_t growth) {
        return growth + 1 >= little_raft::detail::constants::growth_for_failures;
    }
    bool refuses_commands() const { return refuses_commands_; }
    /// This bounds the log's memory.
    bool refuses_deletions() const { return refuses_deletions_; }

    /// Called after each poll. Returns whether the Driver must withdraw its request for a snapshot,
    /// and make no new request now.
    bool withdraws_request(bool majority_refuses, const SnapshotFailures& saves, Time now) {
        if (!refuses_commands_ || refuses_deletions_ || !majority_refuses) {
            request_at_.reset();
            return false;
        }
        const bool has_failed = std::exchange(failures_, saves.in_a_row()) < saves.in_a_row();
        if (!request_at_ || saves.is_saving() || has_failed) request_at_ = now + pause;
        return now < *request_at_;
    }

 private:
    /// With a small limit, a few large commands reach the bound. They only wait for a quick save.
    static constexpr std::chrono::seconds save_grace{3};
    /// The time between two saves. A database applies no deletion during its checkpoint.
    static constexpr std::chrono::seconds pause{10};

    Index saved_;
    Time near_bound_since_ = never;
    bool refuses_commands_ = false, refuses_deletions_ = false;
    std::optional<Time> request_at_;
    std::uint64_t failures_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_FULL_LOG_HPP
