// The file of a snapshot or backup that fits in memory, read and written as a whole.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_FILE_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_FILE_HPP

#include "snapshot_draft.hpp"

namespace little_raft::node {

template <class Config = Membership, class Disk = detail::PosixDisk>
class SnapshotFile {
 public:
    using Snapshot = little_raft::Snapshot<SharedBytes, Config>;

    explicit SnapshotFile(std::string path) : path_(std::move(path)) {}

    const std::string& path() const { return path_; }

    /// Nothing if there is none. Throws DiskError if it is damaged.
    std::optional<Snapshot> read() const {
        const auto open =
            detail::open_checked<Config, Disk>(path_, detail::SnapshotCheck::own_file);
        return open ? std::optional(detail::read_whole(open)) : std::nullopt;
    }

    /// After a crash this one is there as a whole, or the old one still is.
    void write(const Snapshot& snapshot) const {
        detail::SnapshotDraft<Config, Disk> draft(path_,
                                                  {snapshot.last_included, snapshot.membership});
        draft.write(0, snapshot.data);
        draft.finish();
        draft.replace_target();
    }

 private:
    std::string path_;
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_FILE_HPP
