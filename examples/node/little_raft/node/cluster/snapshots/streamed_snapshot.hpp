// What the sender and the receiver of snapshots share.
#ifndef LITTLE_RAFT_NODE_STREAMED_SNAPSHOT_HPP
#define LITTLE_RAFT_NODE_STREAMED_SNAPSHOT_HPP

#include "../../storage/disk_error.hpp"
#include "../../util/progress.hpp"

namespace little_raft::node::detail {

/// The SnapshotData of a machine whose snapshots stay on disk: a handle, or in a message one chunk.
struct StreamedSnapshot {
    std::uint64_t size = 0;
    std::string chunk = {};
    std::shared_ptr<void> handle = {};

    static StreamedSnapshot of_chunk(std::string_view bytes) {
        return {bytes.size(), std::string(bytes)};
    }

    std::uint64_t get_raft_size() const { return size; }
    const std::string& encode() const { return chunk; }
    static std::optional<StreamedSnapshot> decode(std::string_view bytes) {
        return of_chunk(bytes);
    }
};

/// The part of a transfer that its jobs share with the loop.
class TransferState {
 public:
    JobProgress progress;

    /// Runs `work` in the worker's thread, and keeps its exception for the loop. It does nothing
    /// after a failure, or when the replica has dropped the transfer.
    void attempt(const auto& work) {
        if (has_failed_ || progress.is_cancelled) return;
        try {
            work();
        } catch (const std::exception&) {
            failure_ = std::current_exception();
            has_failed_ = true;
        }
    }
    bool has_failed() const { return has_failed_; }
    void rethrow_failure() const {
        if (has_failed_) std::rethrow_exception(failure_);
    }

 private:
    std::exception_ptr failure_;
    std::atomic<bool> has_failed_ = false;
};

/// Runs the jobs that the loop posts, in order. Its thread starts with the first job, because most
/// replicas never have a transfer.
template <class Host>
class TransferWorker {
 public:
    ~TransferWorker() {
        if (worker_) worker_->stop();
    }

    /// For a program that ends without destroying its replica. No job runs afterwards.
    void stop() {
        for (const auto& transfer : transfers_)
            if (const auto alive = transfer.lock()) alive->progress.is_cancelled = true;
        if (worker_) worker_->stop();
    }

    /// Throws if the thread cannot be started.
    void post(std::function<void()> job) {
        if (!worker_) worker_.emplace();
        worker_->post(std::move(job));
    }

    /// Returns a handle for the replica, which this worker must outlive. Dropping the handle
    /// cancels the transfer's jobs. The worker then closes the files, because freeing a large file
    /// is slow.
    template <class Transfer>
    std::shared_ptr<void> handle_for(std::shared_ptr<Transfer> transfer) {
        std::erase_if(transfers_, [](const auto& other) { return other.expired(); });
        transfers_.push_back(transfer);
        auto drop = [this, transfer](const void*) mutable {
            transfer->progress.is_cancelled = true;
            if (worker_) worker_->post([last = std::move(transfer)] {});
            transfer.reset();
        };
        return {transfer.get(), std::move(drop)};
    }

 private:
    std::vector<std::weak_ptr<TransferState>> transfers_;
    std::optional<typename Host::Worker> worker_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_STREAMED_SNAPSHOT_HPP
