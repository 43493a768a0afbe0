// Keeps other users out of a database's directories. A database chooses the modes of its own files,
// and most databases let every user read them.
#ifndef LITTLE_RAFT_NODE_PERMISSIONS_HPP
#define LITTLE_RAFT_NODE_PERMISSIONS_HPP

#include "posix_disk.hpp"

namespace little_raft::node::detail {

/// See PosixDisk::restrict_to_owner. A simulated disk has no other users.
template <class Disk>
void make_private(const std::string& directory) {
    if constexpr (RealDisk<Disk>) Disk::restrict_to_owner(directory);
}

/// Calls `make(path)`, which creates a directory with any mode, and moves the result to
/// `directory`. The path lies in a private directory, because a file that another user opens in the
/// meantime would stay readable. After an exception, the caller removes `directory`.tmp.
///
/// This throws no DiskError, so a failure is retried like a failure of `make`.
template <class Disk>
void make_privately(const std::string& directory, const auto& make) {
    if constexpr (RealDisk<Disk>) {
        namespace fs = std::filesystem;
        const fs::path cover = directory + ".tmp";
        const fs::path covered = cover / fs::path(directory).filename();
        fs::create_directory(cover);
        Disk::restrict_to_owner(cover);
        make(covered.string());
        if (fs::exists(covered)) {
            Disk::restrict_to_owner(covered);
            fs::rename(covered, directory);
        }
        fs::remove_all(cover);
    } else {
        make(directory);
    }
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PERMISSIONS_HPP
