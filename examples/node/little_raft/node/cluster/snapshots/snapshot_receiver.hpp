// Writes the chunks of a leader's snapshot to a follower's disk. The functions run on the loop, and
// queue a bounded number of bytes for a worker thread. The last chunk is accepted only when the
// whole snapshot is durable, so the Replica never installs a partial snapshot.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_RECEIVER_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_RECEIVER_HPP

#include "../../storage/incoming_snapshot.hpp"
#include "../../storage/storage.hpp"
#include "../../util/out_of_memory.hpp"
#include "../health/work_report.hpp"
#include "../loop_signals.hpp"
#include "streamed_snapshot.hpp"

namespace little_raft::node::detail {

template <class T, class Disk>
class SnapshotReceiver {
    using Storage = DiskStorage<T, Membership, Disk>;

 public:
    /// Reads the first part of a snapshot in the worker's thread, so that the machine's begin_load
    /// has that part on the loop without reading the disk.
    using ReadFront = std::function<std::string(StreamReader&)>;

    /// A whole and durable snapshot, for DiskStorage::save_received.
    struct Received {
        std::shared_ptr<typename Storage::Draft> draft;
        std::string front = {};
    };

    /// The storage outlives this.
    SnapshotReceiver(Storage& storage, LoopSignals loop, Logger log, ReadFront read_front = {},
                     ListFiles list_files = {})
        : storage_(storage),
          loop_(std::move(loop)),
          log_(std::move(log)),
          read_front_(std::move(read_front)),
          list_files_(std::move(list_files)) {}

    /// Implements append_raft_chunk, and returns whether the chunk is accepted. The last chunk is
    /// queued once, and refused until the worker has finished. A failure discards the transfer.
    bool append_chunk(StreamedSnapshot& received,
                      const InstallSnapshot<StreamedSnapshot, Membership>& chunk) {
        if (Disk::now() < retry_at_) return false;
        try {
            if (!received.handle) received.handle = begin({chunk.last_included, chunk.membership});
            Incoming& incoming = incoming_of(received);
            incoming.rethrow_failure();
            if (incoming.has_last_chunk) return chunk.done && incoming.is_finished;
            if (incoming.queued > queue_bytes_max) return false;
            write(incoming, chunk);
            received.size += chunk.data.size;
            return !chunk.done;
        } catch (const std::exception& failure) {
            needs_room_for_ = is_lack_of_room(failure) ? chunk.last_included.index : Index{};
            on_failure(failure);
            received = {};  // After the last read of the exception, which the thread may free.
            return false;
        }
    }

    /// Hands the finished snapshot to the machine's set_snapshot.
    Received take(const StreamedSnapshot& received) {
        LITTLE_RAFT_ASSERT(incoming_of(received).is_finished, "the whole snapshot is durable");
        backoff_ = backoff_min;
        needs_room_for_ = {};
        checks_size_until_ = {};
        return std::move(incoming_of(received).result);
    }

    /// Returns nothing unless a snapshot is arriving.
    std::optional<std::uint64_t> bytes_written() const {
        const auto incoming = current_.lock();
        if (!incoming) return std::nullopt;
        return static_cast<const Incoming*>(incoming.get())->progress.bytes;
    }

    void report_job(std::vector<SnapshotReport>& jobs) const {
        if (const auto incoming = std::static_pointer_cast<const Incoming>(current_.lock()))
            jobs.push_back(detail::report_job(SnapshotActivity::receiving, incoming->progress));
    }

    /// The leader's snapshot did not fit, and this replica cannot catch up without it.
    bool lacks_room(Index committed, Time now) const {
        return committed < needs_room_for_ &&
               (now < retry_at_ + backoff_max || !current_.expired());
    }

    /// See TransferWorker.
    void stop() { worker_.stop(); }

 private:
    /// Twice what a leader sends without a response. A slower disk makes it repeat chunks.
    static constexpr std::uint64_t queue_bytes_max = std::uint64_t{32} << 20;
    static constexpr Duration backoff_min = std::chrono::seconds(1),
                              backoff_max = std::chrono::seconds(16);
    /// After a transfer has filled the disk, later transfers are refused by their announced size.
    /// That lasts only for this time, because a volume that compresses may take them after all.
    static constexpr std::chrono::minutes size_check_period{10};

    struct Incoming : TransferState, std::enable_shared_from_this<Incoming> {
        std::optional<IncomingSnapshot<Disk>> files;  // Only the worker uses it after begin().
        Received result;                              // The worker owns it until `is_finished`.
        std::atomic<std::uint64_t> queued = 0;
        std::atomic<bool> is_finished = false;
        bool has_last_chunk = false;
    };

    static Incoming& incoming_of(const StreamedSnapshot& received) {
        return *static_cast<Incoming*>(received.handle.get());
    }

    std::shared_ptr<void> begin(SnapshotHead<Membership> head) {
        const auto incoming = std::make_shared<Incoming>();
        incoming->files.emplace(
            storage_.snapshots(), std::move(head),
            IncomingOptions{.list_files = list_files_,
                            .checks_size_first = Disk::now() < checks_size_until_});
        std::shared_ptr<void> handle = worker_.handle_for(incoming);
        current_ = handle;
        return handle;
    }

    void write(Incoming& incoming, const InstallSnapshot<StreamedSnapshot, Membership>& chunk) {
        incoming.queued += chunk.data.size;
        incoming.has_last_chunk = chunk.done;
        worker_.post([this, transfer = incoming.shared_from_this(), bytes = chunk.data.chunk,
                      is_last = chunk.done] {
            transfer->attempt([&] {
                transfer->files->append(bytes, transfer->progress.canceller());
                transfer->progress.bytes += bytes.size();
                if (is_last) finish(*transfer);
            });
            transfer->queued -= bytes.size();
            if (!transfer->has_failed()) return;
            transfer->files.reset();  // The partial files may fill the disk.
            transfer->result = {};
        });
    }

    /// This runs in the worker's thread.
    void finish(Incoming& incoming) const {
        auto& [draft, front] = incoming.result;
        draft = incoming.files->finish(incoming.progress.canceller());
        if (read_front_) {
            SnapshotReader<Membership, Disk> reader(draft->finished());
            StreamReader in = reader.stream(0, incoming.progress.canceller());
            front = read_front_(in);
        }
        incoming.is_finished = true;
    }

    void on_failure(const std::exception& failure) {
        if (!may_pass(failure)) return loop_.fail(failure.what());
        log_.warn("the leader's snapshot cannot be stored, and will be requested again in {} s: {}",
                  backoff_ / std::chrono::seconds(1), cause_of(failure));
        if (is_lack_of_room(failure) && Disk::now() >= checks_size_until_)
            checks_size_until_ = Disk::now() + size_check_period;
        retry_at_ = Disk::now() + backoff_;
        backoff_ = std::min(2 * backoff_, backoff_max);
    }

    Storage& storage_;
    LoopSignals loop_;
    Logger log_;
    ReadFront read_front_;
    ListFiles list_files_;
    std::weak_ptr<void> current_;
    Time retry_at_ = {}, checks_size_until_ = {};
    Index needs_room_for_;  // The last entry of the snapshot that did not fit.
    Duration backoff_ = backoff_min;
    TransferWorker<Disk> worker_;  // It comes last, because its jobs use the other members.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_RECEIVER_HPP
