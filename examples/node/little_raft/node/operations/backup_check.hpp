// Whether a backup is where the operator has asked for it.
#ifndef LITTLE_RAFT_NODE_BACKUP_CHECK_HPP
#define LITTLE_RAFT_NODE_BACKUP_CHECK_HPP

#include <sys/stat.h>

#include <filesystem>
#include <optional>

#include "../domain/backup_checksum.hpp"

namespace little_raft::node::detail {

/// A replica in a container or under systemd may have other files at a path than the operator has.
/// The operator may also find yesterday's backup there, so the existence of a file proves nothing.
///
/// This runs in the process of --admin, and changes no file. Construct it before the backup begins.
/// The replica counts a backup that fails this check as a success, so no alert reports it.
class BackupCheck {
 public:
    explicit BackupCheck(std::string absolute_path) : path_(std::move(absolute_path)) {}

    const std::string& path() const { return path_; }

    /// kv_server names no checksum. But its rename gives the path a new inode.
    bool sees_new_file(const std::string& checksum) const {
        if (!checksum.empty()) return read_backup_checksum(path_) == checksum;
        const std::optional<ino_t> inode = find_inode();
        return inode && inode != earlier_inode_;
    }

    /// A replica's private temporary folders vanish when it stops.
    bool is_temporary() const {
        std::error_code unreadable;
        const std::filesystem::path given(path_);
        for (const auto& path :
             {given.lexically_normal(), std::filesystem::weakly_canonical(given, unreadable)})
            if (path.native().starts_with("/tmp/") || path.native().starts_with("/var/tmp/"))
                return true;
        return false;
    }

 private:
    std::optional<ino_t> find_inode() const {
        struct stat status {};
        if (::stat(path_.c_str(), &status) != 0) return std::nullopt;
        return status.st_ino;
    }

    std::string path_;
    std::optional<ino_t> earlier_inode_ = find_inode();
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_BACKUP_CHECK_HPP
