// Files and directories. All of this throws DiskError when the disk refuses.
#ifndef LITTLE_RAFT_NODE_FILES_HPP
#define LITTLE_RAFT_NODE_FILES_HPP

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <stdexcept>

#include "../codec/codec.hpp"
#include "../util/crypto.hpp"

namespace little_raft::node {

/// What the disk refused, or what it held that no replica wrote; in words for people.
struct DiskError : std::runtime_error {
    using runtime_error::runtime_error;
    static DiskError of_errno(const std::string& what) { return of_code(what, errno); }
    static DiskError of_code(const std::string& what, int number) {
        DiskError made(what + ": " + std::strerror(number));
        made.code = number;
        return made;
    }
    /// A file is not as it was written.
    static DiskError of_damage(const std::string& what) {
        return DiskError(what + "; if the other replicas are well, replace this one");
    }
    static DiskError of_removal(const std::string& path) {
        return DiskError(path +
                         " was deleted, moved or replaced while the data directory was in use");
    }

    bool lacks_descriptors() const { return code == EMFILE || code == ENFILE; }
    bool is_shortage() const {
        return lacks_descriptors() || code == ENOSPC || code == EDQUOT || code == EFBIG;
    }

    int code = 0;  ///< As in errno; 0 if nobody should act on it.
};

/// A file descriptor that closes itself.
class File {
 public:
    File(const std::string& path, int flags)
        : path_(path), fd_(::open(path.c_str(), flags | O_CLOEXEC, 0600)) {
        if (fd_ < 0) throw DiskError::of_errno("cannot open " + path);
        ::fstat(fd_, &opened_);
    }
    File(const File&) = delete;
    ~File() { ::close(fd_); }

    std::string read_all() const {
        struct stat status {};
        if (::fstat(fd_, &status) != 0) throw DiskError::of_errno("cannot read " + path_);
        std::string bytes(static_cast<std::size_t>(status.st_size), '\0');
        for (std::size_t at = 0; at < bytes.size();) {
            ssize_t count = ::pread(fd_, &bytes[at], bytes.size() - at, static_cast<off_t>(at));
            if (count < 0 && errno == EINTR) continue;
            if (count < 0) throw DiskError::of_errno("cannot read " + path_);
            if (count == 0) bytes.resize(at);
            at += static_cast<std::size_t>(count);
        }
        return bytes;
    }

    /// The next write goes there.
    void seek(std::uint64_t offset) { offset_ = static_cast<off_t>(offset); }
    void write(std::string_view bytes) {
        while (!bytes.empty()) {
            ssize_t written = ::pwrite(fd_, bytes.data(), bytes.size(), offset_);
            if (written < 0 && errno == EINTR) continue;
            if (written < 0) throw DiskError::of_errno("cannot write " + path_);
            bytes.remove_prefix(static_cast<std::size_t>(written));
            offset_ += written;
        }
    }
    void sync() {
        if (::fsync(fd_) != 0) throw DiskError::of_errno("cannot sync " + path_);
    }
    /// Without the file's times, which would cost a write of their own.
    void sync_data() {
        if (::fdatasync(fd_) != 0) throw DiskError::of_errno("cannot sync " + path_);
    }
    void truncate(std::uint64_t size) {
        if (::ftruncate(fd_, static_cast<off_t>(size)) != 0)
            throw DiskError::of_errno("cannot cut " + path_);
    }
    /// False: another process holds the lock.
    bool lock(int kind = LOCK_EX) {
        if (::flock(fd_, kind | LOCK_NB) == 0) return true;
        if (errno != EWOULDBLOCK) throw DiskError::of_errno("cannot lock " + path_);
        return false;
    }

    /// Writes to a deleted file succeed, and so do its syncs. This throws unless the path still
    /// leads to this file.
    void require_in_place() const {
        struct stat found {};
        const bool exists = ::stat(path_.c_str(), &found) == 0;
        if (!exists && errno != ENOENT) throw DiskError::of_errno("cannot find " + path_);
        if (!exists || found.st_dev != opened_.st_dev || found.st_ino != opened_.st_ino)
            throw DiskError::of_removal(path_);
    }

 private:
    std::string path_;
    int fd_;
    struct stat opened_ {};
    off_t offset_ = 0;
};

namespace detail {

/// For a file that a running replica has written, and needs for its next start.
inline void require_present(const std::string& path) {
    if (!std::filesystem::exists(path)) throw DiskError::of_removal(path);
}

/// Whether a snapshot that failed in this way may be tried again. What is no DiskError comes from
/// the machine, or from a lack of memory or threads.
inline bool may_pass(const std::exception& failure) {
    const auto* of_disk = dynamic_cast<const DiskError*>(&failure);
    return !of_disk || of_disk->is_shortage();
}

/// For work that can wait, and changes nothing if it cannot open a file. False: it could not.
bool unless_short_of_descriptors(const auto& work) {
    try {
        work();
        return true;
    } catch (const DiskError& error) {
        if (!error.lacks_descriptors()) throw;
        return false;
    }
}

}  // namespace detail

/// Makes durable which files a directory has.
inline void sync_directory(const std::string& path) { File(path, O_RDONLY | O_DIRECTORY).sync(); }

/// Makes durable that a directory is there, and those around it, which may be as new. What this
/// process may not read was made by somebody else.
inline void sync_parents(const std::string& directory) {
    std::filesystem::path path = std::filesystem::canonical(directory);
    auto device_of = [](const std::filesystem::path& of) {
        struct stat status {};
        return ::stat(of.c_str(), &status) == 0 ? std::optional(status.st_dev) : std::nullopt;
    };
    const auto device = device_of(path);
    while (path.has_relative_path()) {
        path = path.parent_path();
        if (device_of(path) != device) return;
        if (::access(path.c_str(), R_OK) == 0) sync_directory(path);
    }
}

/// Makes a directory if there is none, and keeps others out of it.
class DirectoryLock {
 public:
    explicit DirectoryLock(const std::string& directory)
        : file_(make(directory) + "/lock", O_RDWR | O_CREAT) {
        if (!file_.lock()) throw DiskError(directory + " is in use by another process");
    }

    /// Throws if the path no longer leads to the directory that was locked.
    void require_in_place() const { file_.require_in_place(); }

 private:
    static const std::string& make(const std::string& directory) {
        std::error_code error;
        std::filesystem::create_directories(directory, error);
        if (error) throw DiskError("cannot make " + directory + ": " + error.message());
        return directory;
    }

    File file_;
};

/// A file that is replaced as a whole: a line that names its format, the content, SHA-256 of both.
struct CheckedFile {
    std::string path;
    std::string_view format;

    /// Nothing if there is no such file.
    std::optional<std::string> read() const {
        if (!std::filesystem::exists(path)) return std::nullopt;
        std::string bytes = File(path, O_RDONLY).read_all();
        std::string_view checked(bytes.data(), bytes.size() - std::min(bytes.size(), sha256_size));
        if (!bytes.ends_with(sha256({checked}))) throw DiskError::of_damage(path + " is damaged");
        if (!checked.starts_with(format))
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
        File directory(std::filesystem::absolute(path).parent_path(), O_RDONLY | O_DIRECTORY);
        File file(draft, O_WRONLY | O_CREAT | O_TRUNC);
        try {
            for (std::string_view part : {format, content, more}) file.write(part);
            file.write(sha256({format, content, more}));
            file.sync();
            if (::rename(draft.c_str(), path.c_str()) != 0)
                throw DiskError::of_errno("cannot rename " + draft);
        } catch (...) {
            ::unlink(draft.c_str());  // It may be what has filled the disk.
            throw;
        }
        try {
            directory.sync();
        } catch (DiskError& error) {
            error.code = 0;  // Nobody knows which of the two is durable.
            throw;
        }
    }
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_FILES_HPP
