// Saves or loads a state in a thread of its own, so that the loop does not block. The loop owns the
// job, and may read its result only after has_ended().
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_JOB_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_JOB_HPP

#include <future>

#include "../../util/progress.hpp"
#include "../../util/unique_function.hpp"

namespace little_raft::node::detail {

/// The destructor cancels the job, and waits for it.
template <class Host>
class SnapshotJob {
 public:
    using Work = UniqueFunction<void(JobProgress&)>;

    /// `what` and `total` are as in ProgressLog. The new thread runs `work`, then `clean_up` even
    /// after a failure, and `wake` last. Throws if the thread cannot be started.
    SnapshotJob(std::string what, std::uint64_t total, Work work, std::function<void()> clean_up,
                std::function<void()> wake)
        : progress_log_(std::move(what), total, Host::now()),
          thread_(Host::async([shared = shared_, work = std::move(work),
                               clean_up = std::move(clean_up), wake = std::move(wake)]() mutable {
              shared->run(std::move(work));
              clean_up();
              shared->has_ended = true;
              wake();
          })) {}
    SnapshotJob(const SnapshotJob&) = delete;
    ~SnapshotJob() { cancel(); }

    /// Asks the job to end after its next block.
    void cancel() { shared_->progress.is_cancelled = true; }
    bool has_ended() const { return shared_->has_ended; }
    void rethrow_failure() const {
        LITTLE_RAFT_ASSERT(has_ended(), "a job has a result only at its end");
        if (shared_->failure) std::rethrow_exception(shared_->failure);
    }

    std::uint64_t bytes_done() const { return shared_->progress.bytes; }
    const JobProgress& progress() const { return shared_->progress; }
    /// Logs the progress now and then. Returns whether the job has advanced since the last call.
    bool report(Time now, const Logger& log) {
        const std::uint64_t bytes = bytes_done();
        progress_log_.on_progress(bytes, now, log);
        const std::uint64_t position = bytes + progress().steps;
        return std::exchange(reported_, position) != position;
    }

 private:
    struct Shared {
        /// This runs in the job's thread, so that the loop need not free what the work holds.
        void run(Work work) {
            try {
                work(progress);
            } catch (...) {
                failure = std::current_exception();
            }
        }

        JobProgress progress;
        std::exception_ptr failure;
        std::atomic<bool> has_ended = false;
    };

    std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
    ProgressLog progress_log_;
    std::uint64_t reported_ = 0;
    typename Host::Job thread_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_JOB_HPP
