// When this replica takes a snapshot.
#ifndef KV_SNAPSHOT_SCHEDULE_HPP
#define KV_SNAPSHOT_SCHEDULE_HPP

#include "../store/commands.hpp"

namespace kv {

/// By the library's limits on the log, and by one that it cannot see: a restart repeats the steps
/// of all scripts since the last snapshot. So the replica is told that a snapshot is always due,
/// and the machine defers it until this class agrees.
class SnapshotSchedule {
 public:
    template <class Options>
    static Options always_due(Options options) {
        if (options.snapshot_delta > 0) options.snapshot_delta = 1;
        options.snapshot_growth_percent = 0;
        return options;
    }

    /// None is due before this. The status outlives this.
    void start(const auto& options, const little_raft::Status& status) {
        limits_ = {options.snapshot_delta, options.snapshot_growth_percent, options.log_bytes_max};
        status_ = &status;
    }

    void on_applied(const Command& command) {
        total_.bytes += sizeof(little_raft::Entry<Command, Membership>) + command.get_size();
    }
    void on_steps(std::uint64_t steps) { total_.steps += steps; }

    void on_begun() { begun_ = total_; }
    void on_saved(std::uint64_t bytes) {
        saved_ = begun_;
        snapshot_bytes_ = bytes;
    }
    void on_loaded(std::uint64_t bytes) {
        on_begun();
        on_saved(bytes);
    }

    bool is_due() const {
        using little_raft::detail::SnapshotPolicy;
        if (!status_ || status_->progress.empty()) return false;
        const std::uint64_t percent = SnapshotPolicy::staggered_percent(*status_);
        const SnapshotPolicy log{.snapshot = snapshot_bytes_, .since = total_.bytes - saved_.bytes};
        if (log.why_due(status_->last_applied - status_->snapshot.index, percent, limits_))
            return true;
        // Saving four bytes takes about a step, so snapshots of a large store do not outweigh this.
        const std::uint64_t steps = (total_.steps - saved_.steps) * 100 / percent;
        return steps > std::max(repeated_steps_max, snapshot_bytes_ / 4);
    }

 private:
    static constexpr std::uint64_t repeated_steps_max = 20'000'000;

    struct Limits {
        std::uint64_t snapshot_delta = 0, snapshot_growth_percent = 0, log_bytes_max = 0;
    };
    /// Of the entries that this process has applied.
    struct Work {
        std::uint64_t bytes = 0, steps = 0;
    };

    Limits limits_;
    const little_raft::Status* status_ = nullptr;
    Work total_, begun_, saved_;  // Now, and when the last two snapshots began.
    std::uint64_t snapshot_bytes_ = 0;
};

}  // namespace kv

#endif  // KV_SNAPSHOT_SCHEDULE_HPP
