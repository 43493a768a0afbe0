// The file `synced`: how many bytes of the log's last segment were durable before its last write.
//
// After a crash it tells a torn last write from a tail that has lost several synced ones. It is a
// lower bound and is never synced itself, so one that is old, torn or absent only tells less.
#ifndef LITTLE_RAFT_NODE_SYNCED_SIZE_HPP
#define LITTLE_RAFT_NODE_SYNCED_SIZE_HPP

#include "files.hpp"

namespace little_raft::node::detail {

template <class Disk>
class SyncedSize {
    using File = typename Disk::File;

 public:
    explicit SyncedSize(const std::string& directory) : path_(directory + "/synced") {}

    /// 0 if nothing is known of this segment of the log with this marker.
    std::uint64_t read(const std::string& marker, std::uint64_t segment) const {
        if (!Disk::exists(path_)) return 0;
        const std::string bytes = File(path_, O_RDONLY).read_all();
        const std::uint64_t size = Reader(bytes).number();
        return bytes.starts_with(record(marker, segment, size)) ? size : 0;
    }

    void write(const std::string& marker, std::uint64_t segment, std::uint64_t size) {
        if (!file_) file_.emplace(path_, O_WRONLY | O_CREAT);
        file_->seek(0);
        file_->write(record(marker, segment, size));
    }

    void remove() {
        file_.reset();
        Disk::discard(path_);
    }

 private:
    static std::string record(const std::string& marker, std::uint64_t segment,
                              std::uint64_t size) {
        std::string bytes;
        Writer(bytes).number(size).number(segment);
        return bytes + sha256({marker, bytes});
    }

    std::string path_;
    std::optional<File> file_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SYNCED_SIZE_HPP
