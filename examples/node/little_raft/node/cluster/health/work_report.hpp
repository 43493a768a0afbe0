// The long work of a replica, as operators see it. These are also formats on the wire.
#ifndef LITTLE_RAFT_NODE_WORK_REPORT_HPP
#define LITTLE_RAFT_NODE_WORK_REPORT_HPP

#include "../../util/progress.hpp"

namespace little_raft::node::detail {

/// Replicas send these numbers to each other, so a new activity goes at the end.
enum class SnapshotActivity : std::uint8_t { saving, loading, receiving, sending, backup, digest };

/// The word in the status and the metrics. A later release may send an activity that is new.
inline std::string activity_name(SnapshotActivity activity) {
    constexpr const char* names[] = {"saving",  "loading", "receiving",
                                     "sending", "backup",  "digest"};
    const auto index = static_cast<std::size_t>(activity);
    return index < std::size(names) ? names[index] : "processing";
}

struct SnapshotReport {
    SnapshotActivity activity = {};
    std::uint64_t bytes_done = 0, bytes_total = 0;  ///< The total is 0 if it is unknown.
    std::optional<ReplicaId> to = {};
    std::uint64_t steps = 0, bytes_to_check = 0;  ///< See JobProgress.
};

inline SnapshotReport report_job(SnapshotActivity activity, const JobProgress& progress,
                                 std::uint64_t total = 0) {
    const std::uint64_t done = progress.bytes;
    return {.activity = activity,
            .bytes_done = total > 0 ? std::min(done, total) : done,
            .bytes_total = total,
            .steps = progress.steps,
            .bytes_to_check = progress.bytes_to_check};
}

/// Asks for a WorkReport.
struct WorkQuestion {};

struct WorkReport {
    std::vector<SnapshotReport> jobs = {};
    std::uint64_t entries_to_apply = 0;
    bool lacks_room = false;
    bool has_slow_sync = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_WORK_REPORT_HPP
