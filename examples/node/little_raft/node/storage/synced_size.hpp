// The file `synced`: how many bytes of the log's last segment were durable before its last write.
//
// After a crash it tells a torn last write from a tail that has lost several synced ones. It is a
// lower bound and is never synced itself, so one that is old, torn or absent only tells less.
#ifndef LITTLE_RAFT_NODE_SYNCED_SIZE_HPP
#define LITTLE_RAFT_NODE_SYNCED_SIZE_HPP

#include <mutex>
#include <system_error>

#include "files.hpp"

namespace little_raft::node::detail {

template <class Disk>
class SyncedSize {
    using File = typename Disk::File;

 public:
    explicit SyncedSize(const std::string& directory) : path_(directory + "/synced") {}
    SyncedSize(const SyncedSize&) = delete;
    ~SyncedSize() {
        if (worker_) worker_->stop();
    }

    /// 0 if nothing is known of this segment of the log with this marker.
    std::uint64_t read(const std::string& marker, std::uint64_t segment) const {
        if (!Disk::exists(path_)) return 0;
        const std::string bytes = File(path_, O_RDONLY).read_all();
        const std::uint64_t size = Reader(bytes).number();
        return bytes.starts_with(encode({marker, segment, size})) ? size : 0;
    }

    void write(const std::string& marker, std::uint64_t segment, std::uint64_t size) {
        const std::lock_guard lock(file_mutex_);
        drop_waiting();
        write_record({marker, segment, size});
    }

    /// Starts the thread that write_soon() needs. False: the system has no thread to spare.
    bool can_write_soon() {
        try {
            if (!worker_) worker_.emplace();
            return true;
        } catch (const std::system_error&) {
            return false;
        }
    }

    /// For the loop, which must not wait for the disk. To wake a thread for each batch would cost
    /// most of what a direct append saves. So the thread pauses after each record that it writes,
    /// and then takes the latest.
    void write_soon(const std::string& marker, std::uint64_t segment, std::uint64_t size) {
        std::unique_lock lock(mutex_);
        waiting_ = {marker, segment, size};
        if (std::exchange(is_worker_busy_, true)) return;
        lock.unlock();
        worker_->post([this] {
            while (write_waiting()) Disk::sleep_for(pause);
        });
    }

    void remove() {
        const std::lock_guard lock(file_mutex_);
        drop_waiting();
        file_.reset();
        Disk::discard(path_);
    }

 private:
    struct Record {
        std::string marker;
        std::uint64_t segment, size;
    };

    static constexpr std::chrono::milliseconds pause{2};

    static std::string encode(const Record& record) {
        std::string bytes;
        Writer(bytes).number(record.size).number(record.segment);
        return bytes + sha256({record.marker, bytes});
    }

    void write_record(const Record& record) {
        if (!file_) file_.emplace(path_, O_WRONLY | O_CREAT);
        file_->seek(0);
        file_->write(encode(record));
    }

    void drop_waiting() {
        const std::lock_guard lock(mutex_);
        waiting_.reset();
    }

    /// False: no record was waiting.
    bool write_waiting() {
        const std::lock_guard file_lock(file_mutex_);
        std::unique_lock lock(mutex_);
        const std::optional<Record> record = std::exchange(waiting_, std::nullopt);
        is_worker_busy_ = record.has_value();
        lock.unlock();
        try {
            if (record) write_record(*record);
        } catch (const std::exception&) {
            file_.reset();  // If the failure lasts, write() reports it within a second.
        }
        return record.has_value();
    }

    std::string path_;
    std::mutex file_mutex_;
    std::optional<File> file_;

    std::mutex mutex_;  // Of the next two. It is never held while the disk works.
    std::optional<Record> waiting_;
    bool is_worker_busy_ = false;

    std::optional<typename Disk::Worker> worker_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SYNCED_SIZE_HPP
