// Where a backup may be written. The loop asks for refusals, and the backup's job asks about room.
#ifndef LITTLE_RAFT_NODE_BACKUP_TARGET_HPP
#define LITTLE_RAFT_NODE_BACKUP_TARGET_HPP

#include "posix_disk.hpp"

namespace little_raft::node::detail {

/// Whether the file would lie anywhere below `directory`. Links and ".." are followed.
inline bool is_below(const std::string& file, const std::string& directory) {
    namespace fs = std::filesystem;
    std::error_code absent;
    fs::path above = fs::weakly_canonical(fs::absolute(file, absent).parent_path(), absent);
    for (; above.has_relative_path(); above = above.parent_path())
        if (PosixDisk::is_same_file(above, directory)) return true;
    return false;
}

/// Whether a file in one directory takes room from the other directory. Subvolumes of one pool are
/// different devices, but have the same free bytes.
template <class Disk>
bool shares_room(const std::string& directory, const std::string& other) {
    if constexpr (RealDisk<Disk>) {
        struct stat first {
        }, second{};
        if (::stat(directory.c_str(), &first) == 0 && ::stat(other.c_str(), &second) == 0 &&
            first.st_dev == second.st_dev)
            return true;
    }
    return Disk::free_bytes(directory) == Disk::free_bytes(other);
}

/// A rename would destroy a link, a pipe or a device. Returns why the file must not be replaced;
/// empty if it may be.
inline std::string refusal_to_replace(const std::string& file) {
    namespace fs = std::filesystem;
    std::error_code absent;
    const fs::file_status status = fs::symlink_status(file, absent);
    if (!fs::exists(status) || fs::is_regular_file(status)) return {};
    std::string kind = "a pipe, socket or device";
    if (fs::is_symlink(status)) kind = "a symbolic link";
    if (fs::is_directory(status)) kind = "a directory";
    return file + " is " + kind + ": a backup can only overwrite a regular file";
}

/// `files` are a backup and its side files; each is written as FILE.new first. `directory` is the
/// replica's. Returns why they must not be written; empty if they may be.
template <class Disk>
std::string refusal_of_backup(const std::vector<std::string>& files, const std::string& directory) {
    constexpr const char* misplaced =
        "a backup must be written outside the replica's data directory";
    for (const std::string& file : files) {
        if (Disk::is_in(file, directory)) return misplaced;
        if constexpr (RealDisk<Disk>) {
            if (is_below(file, directory)) return misplaced;
            for (const std::string& name : {file, file + ".new"})
                if (std::string why = refusal_to_replace(name); !why.empty()) return why;
        }
    }
    return {};
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_BACKUP_TARGET_HPP
