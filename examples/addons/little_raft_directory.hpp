// The files of one directory on a POSIX system, in which a FileStorage keeps its data. Users get it
// through little_raft_file_storage.hpp.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_DIRECTORY_HPP
#define LITTLE_RAFT_DIRECTORY_HPP

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <vector>

namespace little_raft {

namespace file_storage_detail {

/// Keeps the text of a fault until the process ends, because a copy of a Status may outlive us.
inline std::string_view lasting(std::string text) {
    static std::mutex mutex;
    static auto* const texts = new std::set<std::string>();
    const std::lock_guard lock(mutex);
    return *texts->insert(std::move(text)).first;
}

}  // namespace file_storage_detail

/// The files of one directory. It creates the directory if it is missing, and locks it against
/// other processes. The test kit's MemoryDisk has the same members and can replace it. After the
/// first error each sync fails, because nobody knows which of the earlier writes are on disk.
/// Threads may share it: a state machine saves a snapshot while little_raft_syncs_beside.hpp syncs
/// the log.
class Directory {
 public:
    /// Throws if the directory cannot be created, opened or locked.
    explicit Directory(std::filesystem::path path) : path_(std::move(path)) {
        std::filesystem::create_directories(path_);
        directory_ = ::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (directory_ < 0) throw error_of("cannot open ");
        if (::flock(directory_, LOCK_EX | LOCK_NB) != 0) {
            const std::system_error error = error_of("cannot lock ");
            ::close(directory_);
            throw error;
        }
        sync_parents();
        reserve_descriptors();
    }
    Directory(const Directory&) = delete;
    /// Closes the files without syncing them, and releases the lock.
    ~Directory() {
        for (const auto& file : files_) close(file.second);
        for (int spare : spares_) ::close(spare);
        ::close(directory_);
    }

    /// Returns no bytes if there is no such file.
    std::string read(const std::string& name) {
        std::lock_guard lock(mutex_);
        struct stat found = {};
        if (::fstatat(directory_, name.c_str(), &found, 0) != 0 && errno == ENOENT) return {};
        const File* file = open(name);
        if (!file) throw error_of("cannot open ", name);
        std::string bytes;
        bytes.reserve(static_cast<std::size_t>(found.st_size));
        char buffer[65536];
        for (ssize_t n = 1; n > 0; bytes.append(buffer, static_cast<std::size_t>(n))) {
            n = ::pread(file->descriptor, buffer, sizeof(buffer), static_cast<off_t>(bytes.size()));
            if (n < 0) throw error_of("cannot read ", name);
        }
        bytes.resize(bytes.size() - (std::min)(bytes.size(), file->zeros));
        return bytes;
    }
    /// Adds bytes to the end of the file, which need not exist. The next sync reports any error.
    void append(const std::string& name, std::string_view bytes) {
        if (bytes.empty()) return;
        change("cannot write ", name, [&](File& file) {
            for (off_t at = end_of(file); !bytes.empty();) {
                const ssize_t n = ::pwrite(file.descriptor, bytes.data(), bytes.size(), at);
                if (n <= 0) return false;
                at += n;
                bytes.remove_prefix(static_cast<std::size_t>(n));
                file.zeros -= (std::min)(file.zeros, static_cast<std::size_t>(n));
            }
            return true;
        });
    }
    /// Announces an append of `size` bytes that will be synced. A sync is faster if the file has
    /// not grown, so before a small append, the file is extended with zeros for many more. read()
    /// does not return those zeros, but after a crash they are a part of the file.
    void preallocate(const std::string& name, std::size_t size) {
        if (size > preallocated_size / 8) return;
        change("cannot write ", name, [&](File& file) {
            if (file.zeros >= size) return true;
            const std::string zeros(preallocated_size, '\0');
            const off_t at = ::lseek(file.descriptor, 0, SEEK_END);
            const ssize_t n = ::pwrite(file.descriptor, zeros.data(), zeros.size(), at);
            if (n > 0) file.zeros += static_cast<std::size_t>(n);
            return n >= 0 || errno == ENOSPC || errno == EDQUOT;  // The append may still fit.
        });
    }
    /// Cuts the file to `size` bytes. The next sync reports any error.
    void truncate(const std::string& name, std::size_t size) {
        change("cannot truncate ", name, [&](File& file) {
            if (::ftruncate(file.descriptor, static_cast<off_t>(size)) != 0) return false;
            file.zeros = 0;
            return true;
        });
    }
    /// Replaces `to` atomically. That is durable after sync_directory(), which reports any error.
    void rename(const std::string& from, const std::string& to) {
        std::lock_guard lock(mutex_);
        if (!failure_ && ::renameat(directory_, from.c_str(), directory_, to.c_str()) != 0)
            fail("cannot rename ", from);
        close(from);
        close(to);
    }
    /// Makes the file's content durable. Returns false if this or any earlier change has failed.
    bool sync(const std::string& name) {
        return change("cannot sync ", name,
                      [](const File& file) { return make_data_durable(file.descriptor); });
    }
    /// Makes new and renamed files durable. Returns false if this or any earlier change has failed.
    bool sync_directory() {
        std::lock_guard lock(mutex_);
        if (!failure_ && !make_durable(directory_)) fail("cannot sync ");
        return !failure_;
    }

    /// Returns the first error of a write or a sync, with the file and the system's reason.
    std::optional<std::string_view> first_failure() {
        std::lock_guard lock(mutex_);
        return failure_;
    }

 private:
    struct File {
        int descriptor;
        std::size_t zeros = 0;  // How many bytes at the end are only preallocated.
    };

    /// Returns where the next append goes, or -1, which makes it fail.
    static off_t end_of(const File& file) {
        return ::lseek(file.descriptor, -static_cast<off_t>(file.zeros), SEEK_END);
    }

    /// If the zeros cannot be removed, the file is as it would be after a crash. Safety: a forked
    /// child leaves them alone, because its parent may have appended since.
    void close(const File& file) const {
        [[maybe_unused]] const bool is_trimmed = file.zeros > 0 && ::getpid() == process_ &&
                                                 ::ftruncate(file.descriptor, end_of(file)) == 0;
        ::close(file.descriptor);
    }

    /// This covers a file's size, but not its times, which would take another write.
    static bool make_data_durable(int descriptor) {
#if !defined(F_FULLFSYNC) && defined(_POSIX_SYNCHRONIZED_IO) && _POSIX_SYNCHRONIZED_IO > 0
        return ::fdatasync(descriptor) == 0;
#else
        return make_durable(descriptor);
#endif
    }

    static bool make_durable(int descriptor) {
#ifdef F_FULLFSYNC
        // On macOS, fsync leaves the data in the drive's cache. It is the fallback only for a file
        // system without F_FULLFSYNC, because it could hide a failed write.
        if (::fcntl(descriptor, F_FULLFSYNC) != -1) return true;
        if (errno != ENOTSUP && errno != ENOTTY && errno != EINVAL) return false;
#endif
        return ::fsync(descriptor) == 0;
    }

    /// A new directory survives a power loss only if the directories around it are synced. This
    /// program has made none that it may not read, and none on another file system.
    void sync_parents() {
        struct stat inner = {}, around = {};
        if (::fstat(directory_, &inner) != 0) fail("cannot inspect ");
        for (auto path = path_ / ".."; !failure_ && ::stat(path.c_str(), &around) == 0;
             path /= "..") {
            // The root directory is its own parent.
            if (around.st_dev != inner.st_dev || around.st_ino == inner.st_ino) return;
            inner = around;
            const int parent = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
            if (parent < 0) continue;
            if (!make_durable(parent)) fail("cannot sync the directories around ");
            ::close(parent);
        }
    }

    /// Calls `work` with the open file, unless something has failed before.
    bool change(const char* what, const std::string& name, auto work) {
        std::lock_guard lock(mutex_);
        if (failure_) return false;
        if (File* file = open(name); !file)
            fail("cannot open ", name);
        else if (!work(*file))
            fail(what, name);
        return !failure_;
    }

    /// Files stay open: one that is opened anew may not report an earlier error. If the process has
    /// no descriptor left, a spare makes room. Another thread may take that room first, so the
    /// shortage also gets some time to pass.
    File* open(const std::string& name) {
        if (const auto known = files_.find(name); known != files_.end()) return &known->second;
        for (int pauses = 0;;) {
            const int flags = O_RDWR | O_CREAT | O_CLOEXEC;
            const int file = ::openat(directory_, name.c_str(), flags, 0600);
            if (file >= 0) return &(files_[name] = {file});
            if ((errno != EMFILE && errno != ENFILE) || pauses == pauses_max) return nullptr;
            if (spares_.empty()) {
                ++pauses;
                std::this_thread::sleep_for(pause_for_descriptor);
            } else {
                ::close(spares_.back());
                spares_.pop_back();
            }
        }
    }

    void close(const std::string& name) {
        if (auto file = files_.extract(name)) close(file.mapped());
        reserve_descriptors();
    }

    void reserve_descriptors() {
        while (spares_.size() < spares_max) {
            const int spare = ::fcntl(directory_, F_DUPFD_CLOEXEC, 0);
            if (spare < 0) return;
            spares_.push_back(spare);
        }
    }

    /// Describes errno, for a file or else for the directory itself.
    std::system_error error_of(const char* what, const std::string& name = {}) const {
        const int code = errno;
        return {code, std::generic_category(),
                what + (name.empty() ? path_ : path_ / name).string()};
    }

    /// A draft of replace_file() is useless after a failure, and could keep the disk full.
    void fail(const char* what, const std::string& name = {}) {
        failure_ = file_storage_detail::lasting(error_of(what, name).what());
        if (!name.ends_with(".new")) return;
        ::unlinkat(directory_, name.c_str(), 0);
        close(name);
    }

    static constexpr std::size_t preallocated_size = std::size_t{64} << 10;
    static constexpr std::size_t spares_max = 2;
    static constexpr std::chrono::milliseconds pause_for_descriptor{10};
    static constexpr int pauses_max = 500;

    std::mutex mutex_;
    std::filesystem::path path_;  // Only for messages, because the working directory may change.
    int directory_ = -1;
    pid_t process_ = ::getpid();
    std::map<std::string, File> files_;
    std::vector<int> spares_;  // Descriptors that are held only to be given up in a shortage.
    std::optional<std::string_view> failure_;
};

}  // namespace little_raft

#endif  // LITTLE_RAFT_DIRECTORY_HPP
