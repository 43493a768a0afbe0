// Files and directories: the part of the environment below the storage. See
// cluster/environment.hpp. Each function runs in its caller's thread, and may wait for the disk.
#ifndef LITTLE_RAFT_NODE_POSIX_DISK_HPP
#define LITTLE_RAFT_NODE_POSIX_DISK_HPP

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <span>

#include "../util/host.hpp"
#include "../util/owning_process.hpp"
#include "direct_writer.hpp"
#include "disk_error.hpp"
#include "mapped_page.hpp"

namespace little_raft::node::detail {

static_assert(sizeof(off_t) >= 8,
              "little_raft: the node needs files over 2 GiB; compile with -D_FILE_OFFSET_BITS=64");

/// Large files are synced, dropped from the page cache and freed in steps of this size.
inline constexpr std::uint64_t disk_step_bytes = std::uint64_t{8} << 20;
/// A file descriptor that closes itself.
class File {
 public:
    File(const std::string& path, int flags)
        : path_(path), fd_(::open(path.c_str(), flags | O_CLOEXEC, 0600)) {
        if (fd_ < 0) throw DiskError::of_errno("cannot open " + path);
        ::fstat(fd_, &opened_);
    }
    File(const File&) = delete;
    ~File() {
        if (locker_ && locker_->is_this()) ::flock(fd_, LOCK_UN);
        ::close(fd_);
    }

    const std::string& path() const { return path_; }
    int descriptor() const { return fd_; }
    std::uint64_t size() const {
        struct stat status {};
        if (::fstat(fd_, &status) != 0) throw DiskError::of_errno("cannot read " + path_);
        return static_cast<std::uint64_t>(status.st_size);
    }
    /// Returns the count of bytes, which is short only at the file's end. Threads may read at once.
    std::size_t read(std::uint64_t offset, std::span<char> into) const {
        std::size_t done = 0;
        while (done < into.size()) {
            const ssize_t count =
                ::pread(fd_, &into[done], into.size() - done, static_cast<off_t>(offset + done));
            if (count < 0 && errno == EINTR) continue;
            if (count < 0) throw DiskError::of_errno("cannot read " + path_);
            if (count == 0) break;
            done += static_cast<std::size_t>(count);
        }
        return done;
    }
    std::string read_all() const {
        std::string bytes(static_cast<std::size_t>(size()), '\0');
        bytes.resize(read(0, bytes));
        return bytes;
    }
    /// Reads from the disk instead of the page cache. Sync the file first.
    std::string read_past_cache(std::uint64_t offset, std::size_t size) const {
        drop_whole_cache();
        std::string bytes(size, '\0');
        bytes.resize(read(offset, bytes));
        return bytes;
    }

    /// Sets the offset of the next write.
    void seek(std::uint64_t offset) { offset_ = static_cast<off_t>(offset); }
    void write(std::string_view bytes) {
        while (!bytes.empty()) {
            ssize_t written = ::pwrite(fd_, bytes.data(), bytes.size(), offset_);
            if (written < 0 && errno == EINTR) continue;
            // The device may need a larger alignment.
            if (written < 0 && errno == EINVAL && bypasses_cache_ && set_direct(false)) continue;
            if (written < 0) throw DiskError::of_errno("cannot write " + path_);
            bytes.remove_prefix(static_cast<std::size_t>(written));
            offset_ += written;
        }
    }
    /// Later writes go straight to the disk, if the file system allows that. Their addresses,
    /// offsets and sizes should be multiples of 4096.
    void bypass_cache() {
        const std::uint32_t system = file_system();
        if (detail::is_direct_io_disabled() || system == tmpfs || !set_direct(true)) return;
        is_known_to_sync_ = system == ext4 || system == xfs;
        // A direct write would have to wait until the cached pages of its range are gone.
        drop_whole_cache();
    }
    bool bypasses_cache() const { return bypasses_cache_; }
    /// Whether an asynchronous write is known to be durable when its end is reported. Safety: Btrfs
    /// with nodatacow reported the end without a sync, in Linux 5.15 to 6.0.
    bool syncs_direct_writes() const { return bypasses_cache_ && is_known_to_sync_; }
    void sync() {
        if (::fsync(fd_) != 0) throw DiskError::of_errno("cannot sync " + path_);
    }
    /// Syncs the data without the file's times, which would cost a write of their own.
    void sync_data() {
        if (::fdatasync(fd_) != 0) throw DiskError::of_errno("cannot sync " + path_);
    }
    /// Waits until earlier ranges have left for the disk, and sends this one off. Nothing becomes
    /// durable, but a large file then never stands in the disk's queue before a sync of the log.
    void write_back(std::uint64_t offset, std::uint64_t size) {
        const auto at = static_cast<off_t>(offset);
        const bool works =
            ::sync_file_range(fd_, 0, at, SYNC_FILE_RANGE_WAIT_BEFORE) == 0 &&
            ::sync_file_range(fd_, at, static_cast<off_t>(size), SYNC_FILE_RANGE_WRITE) == 0;
        // Safety: the system reports a failed write once, so the next sync might succeed.
        if (!works && (errno == EIO || errno == ENOSPC || errno == EDQUOT))
            throw DiskError::of_errno("cannot write " + path_);
    }
    void truncate(std::uint64_t size) {
        if (::ftruncate(fd_, static_cast<off_t>(size)) != 0)
            throw DiskError::of_errno("cannot truncate " + path_);
    }
    /// The system need not keep this range in memory, as far as it is synced. Only a hint.
    void drop_from_cache(std::uint64_t offset, std::uint64_t size) const {
        LITTLE_RAFT_ASSERT(size > 0, "the size 0 would mean the rest of the file");
        ::posix_fadvise(fd_, static_cast<off_t>(offset), static_cast<off_t>(size),
                        POSIX_FADV_DONTNEED);
    }
    /// If the file is deleted and nobody else has it open, this empties it in steps: to free a
    /// large file at once holds up the syncs of other files. It must be the last use of this
    /// object, and never throws.
    void free_if_deleted() {
        constexpr auto step = static_cast<off_t>(detail::disk_step_bytes);
        struct stat status {};
        if (::fstat(fd_, &status) != 0 || status.st_nlink > 0 || status.st_size <= step) return;
        const int fd =
            ::open(("/proc/self/fd/" + std::to_string(fd_)).c_str(), O_WRONLY | O_CLOEXEC);
        if (fd < 0) return;
        ::close(std::exchange(fd_, fd));
        // Only the sole user of a file gets a write lease. SIGURG, unlike SIGIO, ends no process.
        if (::fcntl(fd, F_SETSIG, SIGURG) != 0 || ::fcntl(fd, F_SETLEASE, F_WRLCK) != 0) return;
        for (off_t size = status.st_size - step; size > 0; size -= step)
            if (::ftruncate(fd, size) != 0 || ::fdatasync(fd) != 0) break;
    }
    /// Returns false if another process holds the lock.
    bool lock(int kind = LOCK_EX) {
        if (::flock(fd_, kind | LOCK_NB) == 0) {
            locker_.emplace();
            return true;
        }
        if (errno != EWOULDBLOCK) throw DiskError::of_errno("cannot lock " + path_);
        return false;
    }

    /// Writes to a deleted file succeed, and so do its syncs. This throws unless the path still
    /// leads to this file.
    void require_in_place() const {
        struct stat found {};
        const bool exists = identify(found);
        if (!exists && errno != ENOENT) throw DiskError::of_errno("cannot find " + path_);
        if (!exists || found.st_dev != opened_.st_dev || found.st_ino != opened_.st_ino)
            throw DiskError::of_removal(path_);
    }

 private:
    /// The magic numbers of file systems.
    static constexpr std::uint32_t tmpfs = 0x01021994, ext4 = 0xef53, xfs = 0x58465342;

    /// Returns the file system's magic number, or 0 if it is unknown.
    std::uint32_t file_system() const {
        struct statfs system {};
        return ::fstatfs(fd_, &system) == 0 ? static_cast<std::uint32_t>(system.f_type) : 0;
    }

    void drop_whole_cache() const { ::posix_fadvise(fd_, 0, 0, POSIX_FADV_DONTNEED); }

    bool set_direct(bool is_direct) {
        const int flags = ::fcntl(fd_, F_GETFL) & ~O_DIRECT;
        if (::fcntl(fd_, F_SETFL, is_direct ? flags | O_DIRECT : flags) != 0) return false;
        bypasses_cache_ = is_direct;
        return true;
    }

    /// Finds the device and inode of the path. It does not ask for the file's times, because Linux
    /// would then stamp each write anew, and each sync would have to write the inode too.
    bool identify(struct stat& found) const {
#ifdef STATX_INO
        if (struct statx brief{}; ::statx(AT_FDCWD, path_.c_str(), 0, STATX_INO, &brief) == 0) {
            found.st_dev = makedev(brief.stx_dev_major, brief.stx_dev_minor);
            found.st_ino = brief.stx_ino;
            return true;
        }
#endif
        return ::stat(path_.c_str(), &found) == 0;
    }

    std::string path_;
    int fd_;
    struct stat opened_ {};
    off_t offset_ = 0;
    std::optional<OwningProcess> locker_;
    bool bypasses_cache_ = false, is_known_to_sync_ = false;
};

/// Makes the names in a directory durable.
inline void sync_directory(const std::string& path) { File(path, O_RDONLY | O_DIRECTORY).sync(); }

/// Syncs the directory's ancestors on its device, because they may be new too. It skips an ancestor
/// that this process may not read, since somebody else has made that ancestor.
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
        std::optional<File> parent;
        try {
            parent.emplace(path, O_RDONLY | O_DIRECTORY);
        } catch (const DiskError& error) {
            // Only an attempt tells: access() ignores the rules of Landlock and AppArmor.
            if (error.code != EACCES && error.code != EPERM) throw;
        }
        if (parent) parent->sync();
    }
}

/// A Disk has the members of PosixDisk, and its File behaves like node::detail::File.
template <class D>
concept Disk = Host<D> && requires(const std::string& path) {
    typename D::File;
    typename D::DirectWriter;
    typename D::MappedPage;
    { D::exists(path) } -> std::same_as<bool>;
    { D::is_regular_file(path) } -> std::same_as<bool>;
    { D::list(path) } -> std::same_as<std::vector<std::string>>;
    { D::list_directories(path) } -> std::same_as<std::vector<std::string>>;
    { D::is_same_file(path, path) } -> std::same_as<bool>;
    { D::size_of(path) } -> std::same_as<std::uint64_t>;
    { D::free_bytes(path) } -> std::same_as<std::optional<std::uint64_t>>;
    { D::absolute(path) } -> std::same_as<std::string>;
    { D::is_in(path, path) } -> std::same_as<bool>;
    D::make_directories(path);
    D::sync_parents(path);
    D::rename(path, path);
    D::link(path, path);
    D::remove(path);
    D::remove_tree(path);
    D::discard(path);
};

/// Members throw if the disk refuses, unless they say otherwise.
struct PosixDisk : SystemHost {
    using File = node::detail::File;
    using DirectWriter = AioWriter;
    using MappedPage = detail::MappedPage;

    static bool exists(const std::string& path) { return std::filesystem::exists(path); }
    static bool is_regular_file(const std::string& path) {
        return std::filesystem::is_regular_file(path);
    }
    /// The names of the regular files.
    static std::vector<std::string> list(const std::string& directory) {
        std::vector<std::string> names;
        for (const auto& entry : std::filesystem::directory_iterator(directory))
            if (entry.is_regular_file()) names.push_back(entry.path().filename());
        return names;
    }
    static std::vector<std::string> list_directories(const std::string& directory) {
        std::vector<std::string> names;
        for (const auto& entry : std::filesystem::directory_iterator(directory))
            if (entry.is_directory()) names.push_back(entry.path().filename());
        return names;
    }
    /// Whether both exist, and are links to one file. Never throws.
    static bool is_same_file(const std::string& one, const std::string& other) {
        std::error_code absent;
        return std::filesystem::equivalent(one, other, absent);
    }
    static std::uint64_t size_of(const std::string& file) {
        return std::filesystem::file_size(file);
    }
    /// Returns nothing if the file system does not say. The last inodes count as few bytes, so that
    /// a lack of inodes has the same effects as a lack of bytes.
    static std::optional<std::uint64_t> free_bytes(const std::string& directory) {
        constexpr std::uint64_t inodes_min = 4, few_inodes = 64, bytes_per_inode = 256 << 10;
        struct statvfs system {};
        if (::statvfs(directory.c_str(), &system) != 0 || system.f_blocks == 0) return std::nullopt;
        const std::uint64_t bytes = std::uint64_t{system.f_bavail} * system.f_frsize;
        const std::uint64_t inodes = system.f_favail;
        if (system.f_files == 0 || inodes >= few_inodes) return bytes;
        return std::min(bytes, (inodes - std::min(inodes, inodes_min)) * bytes_per_inode);
    }
    static std::optional<std::uint64_t> capacity_of(const std::string& directory) {
        std::error_code unknown;
        const std::uint64_t bytes = std::filesystem::space(directory, unknown).capacity;
        return unknown || bytes == 0 ? std::nullopt : std::optional(bytes);
    }
    static std::string absolute(const std::string& path) {
        std::error_code error;
        std::string whole = std::filesystem::absolute(path, error);
        if (error) throw DiskError("cannot create " + path + ": " + error.message());
        return whole;
    }
    /// Whether a file of this path would be in that directory. Never throws.
    static bool is_in(const std::string& file, const std::string& directory) {
        std::error_code absent;
        return std::filesystem::equivalent(std::filesystem::absolute(file, absent).parent_path(),
                                           directory, absent);
    }

    /// A new directory is private. An existing directory keeps its mode.
    static void make_directories(const std::string& directory) {
        std::error_code error;
        const bool existed = std::filesystem::exists(directory, error);
        std::filesystem::create_directories(directory, error);
        if (error) throw DiskError::of_code("cannot create " + directory, error.value());
        if (!existed) restrict_to_owner(directory);
    }
    /// Takes all rights from the group and from others. Never throws: a replica must also start on
    /// a file system without modes, and in a directory that belongs to another user.
    static void restrict_to_owner(const std::string& directory) {
        namespace fs = std::filesystem;
        std::error_code not_permitted;
        fs::permissions(directory, fs::perms::group_all | fs::perms::others_all,
                        fs::perm_options::remove, not_permitted);
    }
    static void sync_parents(const std::string& directory) {
        node::detail::sync_parents(directory);
    }
    static void rename(const std::string& from, const std::string& to) {
        if (::rename(from.c_str(), to.c_str()) != 0)
            throw DiskError::of_errno("cannot rename " + from);
    }
    /// Makes `to` a hard link to the file to which `from` leads.
    static void link(const std::string& from, const std::string& to) {
        if (::linkat(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), AT_SYMLINK_FOLLOW) != 0)
            throw DiskError::of_errno("cannot link " + from);
    }
    /// The file need not exist.
    static void remove(const std::string& file) { std::filesystem::remove(file); }
    /// Removes the file, and ignores any failure.
    static void discard(const std::string& file) { ::unlink(file.c_str()); }
    /// Removes a file, or a directory with all that it holds. The path need not exist.
    static void remove_tree(const std::string& path) {
        std::error_code error;
        std::filesystem::remove_all(path, error);
        if (error == std::errc::permission_denied) {
            allow_removal(path);
            std::filesystem::remove_all(path, error);
        }
        if (error) throw DiskError::of_code("cannot remove " + path, error.value());
    }

 private:
    /// A database may make the directories of a checkpoint read-only. Links are not followed.
    static void allow_removal(const std::filesystem::path& path) {
        namespace fs = std::filesystem;
        std::error_code ignored;
        if (!fs::is_directory(fs::symlink_status(path, ignored))) return;
        fs::permissions(path, fs::perms::owner_all, fs::perm_options::add, ignored);
        for (const auto& entry : fs::directory_iterator(path, ignored)) allow_removal(entry);
    }
};

/// A Disk with users, links and special files.
template <class D>
concept RealDisk = std::derived_from<D, PosixDisk>;

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_POSIX_DISK_HPP
