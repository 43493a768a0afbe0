// Sees the failures of SQLite's files where they happen. An error code does not always show them:
// ALTER TABLE turns a failed read into SQLITE_ERROR, and calls through handle() bypass the adapter.
#ifndef LITTLE_RAFT_NODE_SQLITE_FILE_WATCH_HPP
#define LITTLE_RAFT_NODE_SQLITE_FILE_WATCH_HPP

#include <sqlite3.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "../api/command_faults.hpp"

namespace little_raft::node::detail {

/// While it lives, a failure in this thread of a file from open() is an error of the host.
class SqliteFileWatch {
 public:
    /// Null suspends the watch.
    explicit SqliteFileWatch(CommandFaults* faults) : outer_(std::exchange(faults_, faults)) {}
    SqliteFileWatch(const SqliteFileWatch&) = delete;
    ~SqliteFileWatch() { faults_ = outer_; }

    static bool is_active() { return faults_ != nullptr; }

    /// For a failure of the host on any other connection. An ordinary exception would pass for the
    /// error of the command that this thread is running.
    static void throw_if_in_command(const std::string& error) {
        if (is_active()) throw ReplicaFault(error);
    }

    static int file_bytes(const sqlite3_vfs& base) {
        return static_cast<int>(sizeof(Front)) + base.szOsFile;
    }

    /// Opens a file of `base` in the file_bytes() at `file`.
    static int open(sqlite3_vfs& base, const char* name, sqlite3_file* file, int flags,
                    int* flags_out) {
        Front& front = *new (file) Front;
        sqlite3_file* wrapped = wrapped_by(file);
        wrapped->pMethods = nullptr;
        const int code = base.xOpen(&base, name, wrapped, flags, flags_out);
        // SQLite closes a file that has methods, even if it has failed to open.
        if (wrapped->pMethods) front.wrap(*wrapped->pMethods);
        return report(code);
    }

 private:
    using Methods = sqlite3_io_methods;

    /// The wrapped file follows it in memory.
    struct alignas(sqlite3_int64) Front {
        void wrap(const Methods& base) {
            methods.iVersion = std::min(base.iVersion, 3);
            forward<true, &Methods::xRead, &Methods::xWrite, &Methods::xTruncate, &Methods::xSync,
                    &Methods::xFileSize>(base);
            forward<false, &Methods::xClose, &Methods::xLock, &Methods::xUnlock,
                    &Methods::xCheckReservedLock, &Methods::xFileControl, &Methods::xSectorSize,
                    &Methods::xDeviceCharacteristics>(base);
            if (base.iVersion >= 2)
                forward<false, &Methods::xShmMap, &Methods::xShmLock, &Methods::xShmBarrier,
                        &Methods::xShmUnmap>(base);
            if (base.iVersion >= 3) forward<false, &Methods::xFetch, &Methods::xUnfetch>(base);
            file.pMethods = &methods;
        }

        template <bool IsWatched, auto... Each>
        void forward(const Methods& base) {
            (forward_one<IsWatched, Each>(base), ...);
        }
        template <bool IsWatched, auto Method>
        void forward_one(const Methods& base) {
            if (!(base.*Method)) return;
            methods.*Method = [](sqlite3_file* own, auto... arguments) {
                sqlite3_file* wrapped = wrapped_by(own);
                if constexpr (IsWatched)
                    return report((wrapped->pMethods->*Method)(wrapped, arguments...));
                else
                    return (wrapped->pMethods->*Method)(wrapped, arguments...);
            };
        }

        sqlite3_file file = {};
        Methods methods = {};
    };

    static sqlite3_file* wrapped_by(sqlite3_file* file) {
        return reinterpret_cast<sqlite3_file*>(reinterpret_cast<Front*>(file) + 1);
    }

    /// SQLite reads beyond the end of a file on purpose.
    static int report(int code) noexcept {
        if (faults_ && code != SQLITE_OK && code != SQLITE_IOERR_SHORT_READ)
            faults_->on_host_error(std::make_exception_ptr(
                std::runtime_error(std::string("SQLite: ") + sqlite3_errstr(code))));
        return code;
    }

    static inline thread_local CommandFaults* faults_ = nullptr;
    CommandFaults* outer_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_FILE_WATCH_HPP
