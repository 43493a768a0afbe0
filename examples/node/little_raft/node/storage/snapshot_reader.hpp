// Reads the file of a snapshot or backup in pieces. All of this throws DiskError.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_READER_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_READER_HPP

#include "../codec/streams.hpp"
#include "blocks.hpp"
#include "snapshot_format.hpp"

namespace little_raft::node::detail {

/// It stays readable when its file is replaced. Any thread may use it.
template <class Config, class Disk>
class OpenSnapshot {
 public:
    /// Opens `file`, which is at `path` or about to be moved there. It reads only the head.
    OpenSnapshot(const std::string& file, std::string path)
        : file_(file, O_RDONLY), path_(std::move(path)) {
        const std::uint64_t file_size = file_.size();
        if (file_size < sha256_size) throw damage();
        const std::uint64_t checked_size = file_size - sha256_size;
        read_exactly(file_, path_, checked_size, sha256_);
        read_head(checked_size);
        if (head_bytes_.size() + head_.data_size != checked_size) throw damage();
        size_ = head_.data_size;
        for (const CheckpointFile& part : head_.checkpoint.files) size_ += part.size;
    }
    explicit OpenSnapshot(const std::string& path) : OpenSnapshot(path, path) {}
    OpenSnapshot(const OpenSnapshot&) = delete;
    ~OpenSnapshot() {
        if (is_replaced_) file_.free_if_deleted();
    }

    const std::string& path() const { return path_; }
    const SnapshotHead<Config>& head() const { return head_; }
    /// Of the data, with the files of its checkpoint.
    std::uint64_t size() const { return size_; }
    std::string path_of(const CheckpointFile& file) const {
        return directory_of<Disk>(path_) + "/" + head_.checkpoint.directory + "/" + file.name;
    }
    /// A reader has found a wrong checksum.
    bool is_damaged() const { return is_damaged_; }
    /// Another one is durable in its place, so no crash can bring it back.
    void on_replaced() const { is_replaced_ = true; }

 private:
    template <class, class>
    friend class SnapshotReader;

    DiskError damage() const { return DiskError::of_damage(path_ + " is damaged"); }

    void read_head(std::uint64_t checked_size) {
        constexpr std::uint64_t head_bytes_max = std::uint64_t{16} << 20;
        for (std::uint64_t tried = 4096; tried <= head_bytes_max; tried *= 16) {
            head_bytes_.resize(std::min(tried, checked_size));
            read_exactly(file_, path_, 0, head_bytes_);
            if (const auto length = head_.parse(head_bytes_)) return head_bytes_.resize(*length);
        }
        const bool is_sound = hash_file<Disk>(file_, path_, checked_size, ignore_bytes) == sha256_;
        if (!is_sound || head_.has_known_format(head_bytes_)) throw damage();
        throw DiskError(path_ + " is of another version of this program");
    }

    typename Disk::File file_;
    std::string path_;
    std::string head_bytes_, sha256_ = std::string(sha256_size, '\0');
    SnapshotHead<Config> head_;
    std::uint64_t size_ = 0;
    mutable std::atomic<bool> is_damaged_ = false, is_replaced_ = false;
};

/// What becomes of the pages that a reader has passed; see drop_behind.
enum class PageCache { drop, keep };

/// For one thread at a time. The data consists of parts: the snapshot's own, and then each file of
/// its checkpoint.
template <class Config, class Disk>
class SnapshotReader {
 public:
    using Snapshot = OpenSnapshot<Config, Disk>;

    explicit SnapshotReader(std::shared_ptr<const Snapshot> snapshot,
                            PageCache cache = PageCache::drop)
        : snapshot_(std::move(snapshot)), cache_(cache), ends_{snapshot_->head().data_size} {
        for (const CheckpointFile& file : files()) ends_.push_back(ends_.back() + file.size);
        hash_.add(snapshot_->head_bytes_);
    }

    /// Compares the checksums of all parts that end by then.
    void check_up_to(std::uint64_t end, const OnBytes& on_bytes = ignore_bytes) {
        if (snapshot_->is_damaged()) throw snapshot_->damage();
        check({});
        for_each_block<Disk>(checked_, end, on_bytes, [this](std::uint64_t at, std::string& block) {
            read(at, block);
            check(block);
        });
    }

    /// Checks the bytes as they pass. So the last ones come only if all were right.
    void read_checked(std::uint64_t offset, std::span<char> into) {
        check_up_to(offset);
        read(offset, into);
        const std::string_view bytes(into.data(), into.size());
        check(bytes.substr(std::min<std::uint64_t>(checked_ - offset, bytes.size())));
    }

    /// Precondition: the range lies within the data.
    void read(std::uint64_t offset, std::span<char> into) {
        while (!into.empty()) {
            const auto end = std::upper_bound(ends_.begin(), ends_.end(), offset);
            const std::size_t count = std::min<std::uint64_t>(into.size(), *end - offset);
            read_part(static_cast<std::size_t>(end - ends_.begin()), offset, into.first(count));
            offset += count;
            into = into.subspan(count);
        }
    }

    /// For the data from `begin` on. This outlives the result.
    StreamReader stream(std::uint64_t begin, OnBytes on_bytes = ignore_bytes) {
        auto read_block = [this, on_bytes](std::uint64_t offset, std::span<char> into) {
            read(offset, into);
            on_bytes(into.size());
        };
        return {read_block, begin, snapshot_->size(), Disk::tuning().block_bytes};
    }

 private:
    const std::vector<CheckpointFile>& files() const { return snapshot_->head().checkpoint.files; }
    std::string path_of(std::size_t part) const {
        return part == 0 ? snapshot_->path() : snapshot_->path_of(files()[part - 1]);
    }

    void read_own_part(std::uint64_t offset, std::span<char> into) const {
        const std::uint64_t at = snapshot_->head_bytes_.size() + offset;
        read_exactly(snapshot_->file_, snapshot_->path(), at, into);
        if (cache_ == PageCache::drop) drop_behind<Disk>(snapshot_->file_, at, at + into.size());
    }

    /// A checkpoint's files stay in the page cache, because the database may use them too.
    void read_part(std::size_t part, std::uint64_t offset, std::span<char> into) {
        if (part == 0) return read_own_part(offset, into);
        if (std::exchange(open_part_, part) != part || !file_)
            file_.emplace(path_of(part), O_RDONLY);
        read_exactly(*file_, path_of(part), offset - ends_[part - 1], into);
    }

    /// These bytes follow those that were checked.
    void check(std::string_view bytes) {
        for (; checked_parts_ < ends_.size(); ++checked_parts_) {
            const std::size_t part = checked_parts_;
            const std::string_view in_part = bytes.substr(0, ends_[part] - checked_);
            hash_.add(in_part);
            checked_ += in_part.size();
            bytes.remove_prefix(in_part.size());
            if (checked_ < ends_[part]) return;
            const std::string& expected = part == 0 ? snapshot_->sha256_ : files()[part - 1].sha256;
            if (std::exchange(hash_, {}).finish() == expected) continue;
            snapshot_->is_damaged_ = true;
            throw DiskError::of_damage(path_of(part) + " is damaged");
        }
    }

    std::shared_ptr<const Snapshot> snapshot_;
    PageCache cache_;
    std::vector<std::uint64_t> ends_;  // Of each part within the data.
    std::optional<typename Disk::File> file_;
    std::size_t open_part_ = 0;
    Sha256 hash_;  // Of the part in which checked_ lies.
    std::uint64_t checked_ = 0;
    std::size_t checked_parts_ = 0;
};

/// How much of a snapshot is read to check it.
enum class SnapshotCheck { own_file, with_checkpoint };

/// Null if there is no such file. It stays in the page cache for the load that follows.
template <class Config, class Disk>
std::shared_ptr<const OpenSnapshot<Config, Disk>> open_checked(const std::string& path,
                                                               SnapshotCheck check,
                                                               const Logger& log = {}) {
    if (!Disk::exists(path)) return nullptr;
    auto snapshot = std::make_shared<const OpenSnapshot<Config, Disk>>(path);
    const std::uint64_t size =
        check == SnapshotCheck::own_file ? snapshot->head().data_size : snapshot->size();
    SnapshotReader<Config, Disk>(snapshot, PageCache::keep)
        .check_up_to(size, log_progress<Disk>("checks " + path, size, log));
    for (const CheckpointFile& file : snapshot->head().checkpoint.files)
        if (const std::string part = snapshot->path_of(file); !Disk::exists(part))
            throw DiskError::of_damage(part + " is missing");
    return snapshot;
}

/// For a snapshot that fits in memory.
template <class Config, class Disk>
Snapshot<SharedBytes, Config> read_whole(std::shared_ptr<const OpenSnapshot<Config, Disk>> open) {
    std::string data(open->size(), '\0');
    SnapshotReader<Config, Disk>(open).read_checked(0, data);
    return {open->head().last_included, SharedBytes(std::move(data)), open->head().membership};
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_READER_HPP
