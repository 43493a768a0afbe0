// The lock of a directory, and files that are replaced as a whole. All of this throws DiskError
// when the disk refuses.
#ifndef LITTLE_RAFT_NODE_FILES_HPP
#define LITTLE_RAFT_NODE_FILES_HPP

#include "../codec/codec.hpp"
#include "posix_disk.hpp"

namespace little_raft::node::detail {

template <class Disk>
std::string directory_of(const std::string& file) {
    return std::filesystem::path(Disk::absolute(file)).parent_path();
}

/// Call it after a rename, with the directory opened before that.
void sync_renamed(auto& directory) {
    try {
        directory.sync();
    } catch (DiskError& error) {
        error.code = 0;  // Nobody knows which of the two files is durable.
        throw;
    }
}

/// For a file that a running replica has written, and needs for its next start.
template <class Disk>
void require_present(const std::string& path) {
    if (!Disk::exists(path)) throw DiskError::of_removal(path);
}

/// Makes a directory if there is none, and keeps others out of it.
template <class Disk>
class BasicDirectoryLock {
 public:
    explicit BasicDirectoryLock(const std::string& directory)
        : directory_(make(directory), O_RDONLY | O_DIRECTORY),
          file_(directory + "/lock", O_RDWR | O_CREAT) {
        // Safety: somebody may delete the file as stale, so the directory is locked too. The file
        // remains for other hosts on a network file system.
        if (!lock(directory_) || !lock(file_))
            throw DiskError(directory + " is in use by another process");
    }

    /// Throws if the path no longer leads to the directory that was locked.
    void require_in_place() const { file_.require_in_place(); }

 private:
    /// A killed replica's forked child shares its locks until that child has run.
    static bool lock(typename Disk::File& file) {
        constexpr std::chrono::milliseconds pause{20}, patience{RealDisk<Disk> ? 2000 : 0};
        for (auto left = patience; !file.lock(); left -= pause) {
            if (left < pause) return false;
            Disk::sleep_for(pause);
        }
        return true;
    }

    static const std::string& make(const std::string& directory) {
        Disk::make_directories(directory);
        return directory;
    }

    typename Disk::File directory_, file_;
};

/// A file that is replaced as a whole: a line that names its format, the content, SHA-256 of both.
template <class Disk>
struct BasicCheckedFile {
    using File = typename Disk::File;

    std::string path;
    std::string_view format;
    std::string_view other_format = {};  ///< It is read, too. If there is one, it is as long.

    /// Nothing if there is no such file.
    std::optional<std::string> read() const {
        if (!Disk::exists(path)) return std::nullopt;
        std::string bytes = File(path, O_RDONLY).read_all();
        std::string_view checked(bytes.data(), bytes.size() - std::min(bytes.size(), sha256_size));
        if (!bytes.ends_with(sha256({checked}))) throw DiskError::of_damage(path + " is damaged");
        const std::string_view found = checked.substr(0, format.size());
        if (found != format && (other_format.empty() || found != other_format))
            throw DiskError(path + " is of another version of this program");
        bytes.resize(checked.size());
        bytes.erase(0, format.size());
        return bytes;
    }

    template <class T>
    std::optional<T> read_value() const {
        auto bytes = read();
        if (!bytes) return std::nullopt;
        auto value = from_bytes<T>(*bytes);
        if (!value) throw DiskError(path + " is of another version of this program");
        return value;
    }

    /// After a crash the new content is there, or the old one still is. After a shortage it is
    /// the old one.
    void write(std::string_view content, std::string_view more = {}) const {
        const std::string draft = path + ".new";
        File directory(directory_of<Disk>(path), O_RDONLY | O_DIRECTORY);
        File file(draft, O_WRONLY | O_CREAT | O_TRUNC);
        try {
            for (std::string_view part : {format, content, more}) file.write(part);
            file.write(sha256({format, content, more}));
            file.sync();
            Disk::rename(draft, path);
        } catch (...) {
            Disk::discard(draft);  // It may be what has filled the disk.
            throw;
        }
        sync_renamed(directory);
    }
};

using DirectoryLock = BasicDirectoryLock<PosixDisk>;
using CheckedFile = BasicCheckedFile<PosixDisk>;

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_FILES_HPP
