// Saving, loading or digesting a large state would block the loop, so snapshot jobs do that work.
//
// Invariant: at most one job has the user's machine. Meanwhile the loop goes on, but neither
// applies nor reads. All functions here run on the loop, and each Job has its own thread.
#ifndef LITTLE_RAFT_NODE_STATE_JOBS_HPP
#define LITTLE_RAFT_NODE_STATE_JOBS_HPP

#include "../../cluster/snapshots/snapshot_job.hpp"
#include "state_files.hpp"

namespace little_raft::node::detail {

template <class Disk>
class StateJobs {
    using Files = StateFiles<Disk>;
    using Draft = typename Files::Draft;

 public:
    using Job = SnapshotJob<Disk>;

    /// The files outlive this, and this outlives its jobs. See LoopSignals for `wake`.
    StateJobs(Files& files, std::function<void()> wake) : files_(files), wake_(std::move(wake)) {}

    /// Whether a job has the machine. The loop sees a release only at the next advance().
    bool is_busy() const { return is_busy_; }
    /// Returns null unless a job is loading a snapshot.
    const Job* load_job() const { return load_job_.get(); }
    std::uint64_t load_size() const { return load_size_; }

    /// Starts a job that writes the state to the draft, and then calls `end(draft)` in its thread.
    /// The job first cancels and awaits `earlier`, if given, because both use the same file.
    std::unique_ptr<Job> save(typename Files::Target target, std::shared_ptr<Draft> draft,
                              std::function<void(Draft&)> end, std::unique_ptr<Job> earlier = {}) {
        LITTLE_RAFT_ASSERT(!is_busy_, "one job has the machine at a time");
        typename Files::Save save = files_.begin_save(target);
        const auto is_released = std::make_shared<std::atomic<bool>>(!save.needs_machine);
        const auto release = [this, is_released] {
            if (!is_released->exchange(true)) wake_();
        };
        auto work = [write = std::move(save.write), draft = std::move(draft), end = std::move(end),
                     earlier = std::move(earlier), release](JobProgress& progress) mutable {
            earlier.reset();
            write(*draft, progress.counter(), release);
            write = {};
            draft->finish(progress.checker(draft->data_size()));
            end(*draft);
        };
        auto job = std::make_unique<Job>(
            target == Files::Target::backup ? "writing a backup" : "saving a snapshot", 0,
            std::move(work),
            [this, release] {
                // A failed checkpoint may have filled the disk, which the next command needs.
                files_.remove_unused_checkpoints();
                release();
            },
            wake_);
        is_released_ = is_released;
        is_busy_ = save.needs_machine;
        return job;
    }

    /// Starts a job that writes the state's digest to `result`, which must outlive the job.
    std::unique_ptr<Job> digest(StateDigest& result) {
        return borrow_machine([this, &result](auto& on_bytes, auto& release) {
            result = files_.digest(on_bytes, release);
        });
    }

    /// Starts a job that has the machine until `work` calls its second argument, or ends.
    std::unique_ptr<Job> borrow_machine(
        std::function<void(const OnBytes&, const typename Files::Release&)> work) {
        LITTLE_RAFT_ASSERT(!is_busy_, "one job has the machine at a time");
        const auto is_released = std::make_shared<std::atomic<bool>>(false);
        const auto release = [this, is_released] {
            *is_released = true;
            wake_();
        };
        auto job = std::make_unique<Job>(
            "reading the state", 0,
            [work = std::move(work), release](JobProgress& progress) {
                work(progress.counter(), release);
            },
            [is_released] { *is_released = true; }, wake_);
        is_released_ = is_released;
        is_busy_ = true;
        return job;
    }

    /// Loads the node's own part, and calls `on_own_part` before the thread loads the rest.
    void load(const typename Files::OpenSnapshot& snapshot, std::string_view front,
              const auto& on_own_part) {
        LITTLE_RAFT_ASSERT(!is_busy_, "one job has the machine at a time");
        load_ = files_.begin_load(snapshot, front);
        load_size_ = snapshot->size();
        is_busy_ = true;
        on_own_part();
        begin_load();
    }

    /// Called before each poll. Throws what a load has thrown, unless that was a shortage.
    void advance(const Logger& log) {
        if (!is_busy_) return;
        if (load_) advance_load(log);
        is_busy_ = load_ || (is_released_ && !*is_released_);
    }

    /// Starts a job that removes unused checkpoints. The loop calls it periodically, because a
    /// checkpoint outlives its snapshot while a follower receives it.
    void maybe_remove_checkpoints() {
        files_.log_failures_of_jobs();
        if (removal_ && removal_->has_ended()) removal_.reset();
        if (removal_ || !files_.has_unused_checkpoint()) return;
        try {
            removal_ = std::make_unique<Job>(
                "removing a checkpoint", 0,
                [this](JobProgress&) { files_.remove_unused_checkpoints(); }, [] {}, [] {});
        } catch (const std::system_error&) {
            return;  // No thread is available, so the next call tries again.
        }
    }

 private:
    static constexpr std::chrono::seconds retry_interval{5};

    void begin_load() {
        try {
            load_job_ = std::make_unique<Job>(
                "loading the leader's snapshot", load_size_,
                [read = load_->read](JobProgress& progress) { read(progress.counter()); }, [] {},
                wake_);
        } catch (const std::system_error&) {
            return;  // No thread is available, so advance_load() tries again.
        }
    }

    /// Finishes a load whose job has ended. After a shortage, the state stays busy for a retry.
    void advance_load(const Logger& log) {
        if (!load_job_) return Disk::now() < retry_at_ ? void() : begin_load();
        load_job_->report(Disk::now(), log);
        if (!load_job_->has_ended()) return;
        try {
            std::exchange(load_job_, nullptr)->rethrow_failure();
        } catch (const DiskError& failure) {
            if (!failure.is_shortage()) throw;
            log.warn("the leader's snapshot cannot be loaded; retrying in {} s: {}",
                     retry_interval.count(), failure.what());
            retry_at_ = Disk::now() + retry_interval;
            return;
        }
        load_->finish();
        load_.reset();
    }

    Files& files_;
    std::function<void()> wake_;
    bool is_busy_ = false;
    std::shared_ptr<const std::atomic<bool>> is_released_;  // The machine's last borrower sets it.
    std::optional<typename Files::Load> load_;
    std::uint64_t load_size_ = 0;
    Time retry_at_ = {};
    std::unique_ptr<Job> load_job_, removal_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_STATE_JOBS_HPP
