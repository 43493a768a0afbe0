// Keeps disk space allocated beyond the end of RocksDB's write-ahead log (WAL).
#ifndef LITTLE_RAFT_NODE_ROCKS_WAL_RESERVE_HPP
#define LITTLE_RAFT_NODE_ROCKS_WAL_RESERVE_HPP

#include <fcntl.h>
#include <rocksdb/db.h>
#include <rocksdb/transaction_log.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>

namespace little_raft::node::detail {

/// The node refuses commands when the disk is full, but it must still apply those in its log, and
/// a failed append to the WAL stops the replica. If another program fills the disk, only blocks
/// that already belong to the WAL's file are safe from it. RocksDB's own preallocation is no help,
/// because it also applies to tables, and takes its space however little is left.
///
/// Failures are ignored, because the WAL works without a reserve as long as the disk has space. The
/// reserve needs `fallocate`, and does not cover the new file that a flush starts.
class WalReserve {
 public:
    explicit WalReserve(std::function<std::uint64_t()> free_bytes)
        : free_bytes_(std::move(free_bytes)) {}
    WalReserve(const WalReserve&) = delete;
    /// The database must be closed by now.
    ~WalReserve() { release(); }

    /// Call this after each write, with its size, and whenever the WAL may have a new file. It
    /// seldom makes a system call.
    void refill(rocksdb::DB& db, std::uint64_t written_bytes = 0) {
        // A new file comes with a new memtable, and so with a new "super version" of some family.
        std::uint64_t versions = 0;
        db.GetAggregatedIntProperty(rocksdb::DB::Properties::kCurrentSuperVersionNumber, &versions);
        written_bytes_ += written_bytes;
        if (versions == versions_ && written_bytes_ < reserved_bytes_ / refills_per_reserve) return;
        std::unique_ptr<rocksdb::LogFile> current;
        if (!db.GetCurrentWalFile(&current).ok()) return;
        versions_ = versions;
        written_bytes_ = 0;
        if (std::filesystem::path path = db.GetName() + current->PathName(); path != path_) {
            release();
            path_ = std::move(path);
        }
        allocate_from(current->SizeFileBytes());
    }

 private:
    /// The node's own reserve for commands in flight has this size too; see RoomNeeds.
    static constexpr std::uint64_t reserve_bytes_max = 8 << 20;
    /// Liveness: on a nearly full disk, the node's log needs most of the space for deletions.
    static constexpr std::uint64_t free_space_divisor = 8;
    static constexpr std::uint64_t refills_per_reserve = 16;

    void allocate_from(std::uint64_t size) {
        reserved_bytes_ = allocated_end_ - std::min(allocated_end_, size);
        const std::uint64_t wanted =
            std::min(reserve_bytes_max,
                     free_bytes_() / free_space_divisor + reserved_bytes_ / free_space_divisor);
        if (wanted <= reserved_bytes_) return;
        // If this fails, the next attempt should still wait for further writes.
        reserved_bytes_ = wanted;
        const int file = ::open(path_.c_str(), O_WRONLY | O_CLOEXEC);
        if (file < 0) return;
        if (::fallocate(file, FALLOC_FL_KEEP_SIZE, static_cast<off_t>(size),
                        static_cast<off_t>(wanted)) == 0)
            allocated_end_ = size + wanted;
        ::close(file);
    }

    /// Truncating a file to its own size frees the blocks beyond its end. Safety: RocksDB must have
    /// finished writing to it.
    void release() {
        allocated_end_ = 0;
        std::error_code failure;
        const std::uintmax_t size = std::filesystem::file_size(path_, failure);
        if (!failure) std::filesystem::resize_file(path_, size, failure);
    }

    std::function<std::uint64_t()> free_bytes_;
    std::filesystem::path path_;
    std::uint64_t allocated_end_ = 0;
    // These members describe the last refill, and the writes since then.
    std::uint64_t versions_ = 0, reserved_bytes_ = 0, written_bytes_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_WAL_RESERVE_HPP
