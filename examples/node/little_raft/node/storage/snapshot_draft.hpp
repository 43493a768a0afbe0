// Writes the file of a snapshot or backup in pieces. All of this throws DiskError.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_DRAFT_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_DRAFT_HPP

#include "snapshot_reader.hpp"

namespace little_raft::node::detail {

/// It grows under a name of its own, and is removed unless it has replaced its target. For one
/// thread at a time.
template <class Config, class Disk>
class SnapshotDraft {
 public:
    using Open = OpenSnapshot<Config, Disk>;

    /// The disk is not touched before the first write.
    SnapshotDraft(std::string target, SnapshotHead<Config> head, const std::string& suffix = ".new")
        : target_(std::move(target)), path_(target_ + suffix), head_(std::move(head)) {}
    SnapshotDraft(const SnapshotDraft&) = delete;
    ~SnapshotDraft() {
        if (file_ && !is_in_place_) Disk::discard(path_);  // It may be what has filled the disk.
    }

    /// Before the first write. The draft holds on to the name of the directory.
    void set_checkpoint(std::shared_ptr<const std::string> directory,
                        std::vector<CheckpointFile> files) {
        head_.checkpoint = {*directory, std::move(files)};
        checkpoint_directory_ = std::move(directory);
    }

    /// The offset counts within the data.
    void write(std::uint64_t offset, std::string_view bytes) {
        const std::uint64_t size = std::max(head_.data_size, offset + bytes.size());
        require_room<Disk>(path_, head_.data_size, size - head_.data_size);
        open().seek(data_at_ + offset);
        file_->write(bytes);
        // A sync of the log may have to wait for all that the disk has been given.
        if (std::exchange(head_.data_size, size) / disk_step_bytes < size / disk_step_bytes)
            file_->sync_data();
    }
    /// This outlives the result.
    WriteAt writer(OnBytes on_bytes) {
        return [this, on_bytes](std::uint64_t offset, std::string_view bytes) {
            write(offset, bytes);
            on_bytes(bytes.size());
        };
    }

    /// Makes it whole and durable. Sizes were filled in late, so the checksum takes a pass of its
    /// own.
    void finish(const OnBytes& on_bytes = ignore_bytes) {
        open().seek(0);
        file_->write(head_.to_file_bytes());
        const std::uint64_t size = data_at_ + head_.data_size;
        typename Disk::File written(path_, O_RDONLY);
        file_->seek(size);
        file_->write(hash_file<Disk>(written, path_, size, on_bytes));
        file_->sync();
        finished_ = std::make_shared<const Open>(path_, target_);
    }
    /// Null before finish().
    const std::shared_ptr<const Open>& finished() const { return finished_; }

    /// After a crash the target is this file, or still the old one. After a shortage it is the old
    /// one.
    void replace_target() {
        typename Disk::File directory(directory_of<Disk>(target_), O_RDONLY | O_DIRECTORY);
        Disk::rename(path_, target_);
        is_in_place_ = true;
        sync_renamed(directory);
    }

 private:
    typename Disk::File& open() {
        if (file_) return *file_;
        data_at_ = head_.to_file_bytes().size();
        return file_.emplace(path_, O_WRONLY | O_CREAT | O_TRUNC);
    }

    std::string target_, path_;
    SnapshotHead<Config> head_;
    std::shared_ptr<const std::string> checkpoint_directory_;
    std::optional<typename Disk::File> file_;
    std::uint64_t data_at_ = 0;
    std::shared_ptr<const Open> finished_;
    bool is_in_place_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_DRAFT_HPP
