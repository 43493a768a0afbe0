// The VFS of a NodeSqlite's connection: the default VFS, with SqliteClock and SqliteFileWatch.
#ifndef LITTLE_RAFT_NODE_SQLITE_VFS_HPP
#define LITTLE_RAFT_NODE_SQLITE_VFS_HPP

#include <cstdint>
#include <map>
#include <mutex>
#include <stdexcept>
#include <string>

#include "sqlite_clock.hpp"
#include "sqlite_file_watch.hpp"

namespace little_raft::node::detail {

class SqliteVfs {
 public:
    /// Names the wrapper of the current default VFS.
    static const char* name() {
        static std::mutex mutex;
        // SQLite keeps pointers to the wrappers, possibly until after static destructors have run.
        static auto& wrappers = *new std::map<sqlite3_vfs*, SqliteVfs>;
        sqlite3_vfs* base = sqlite3_vfs_find(nullptr);
        if (!base) throw std::runtime_error("SQLite has no default VFS");
        const std::lock_guard lock(mutex);
        SqliteVfs& wrapper = wrappers.try_emplace(base, *base).first->second;
        sqlite3_vfs_register(&wrapper.vfs_, /*makeDflt=*/0);
        return wrapper.vfs_.zName;
    }

    explicit SqliteVfs(sqlite3_vfs& base)
        : name_("little_raft-" + std::to_string(reinterpret_cast<std::uintptr_t>(this))) {
        vfs_.iVersion = 2;
        vfs_.szOsFile = SqliteFileWatch::file_bytes(base);
        vfs_.mxPathname = base.mxPathname;
        vfs_.zName = name_.c_str();
        vfs_.pAppData = &base;
        forward<&sqlite3_vfs::xDelete, &sqlite3_vfs::xAccess, &sqlite3_vfs::xFullPathname,
                &sqlite3_vfs::xDlOpen, &sqlite3_vfs::xDlError, &sqlite3_vfs::xDlSym,
                &sqlite3_vfs::xDlClose, &sqlite3_vfs::xRandomness, &sqlite3_vfs::xSleep,
                &sqlite3_vfs::xCurrentTime, &sqlite3_vfs::xGetLastError>(base);
        vfs_.xOpen = [](sqlite3_vfs* own, auto... arguments) {
            return SqliteFileWatch::open(*static_cast<sqlite3_vfs*>(own->pAppData), arguments...);
        };
        vfs_.xCurrentTimeInt64 = SqliteClock::current_time;
    }
    SqliteVfs(const SqliteVfs&) = delete;

 private:
    /// Each method must get the VFS that it belongs to, which may have private data.
    template <auto... Methods>
    void forward(const sqlite3_vfs& base) {
        (forward_one<Methods>(base), ...);
    }
    template <auto Method>
    void forward_one(const sqlite3_vfs& base) {
        if (!(base.*Method)) return;
        vfs_.*Method = [](sqlite3_vfs* own, auto... arguments) {
            auto* wrapped = static_cast<sqlite3_vfs*>(own->pAppData);
            return (wrapped->*Method)(wrapped, arguments...);
        };
    }

    std::string name_;  // It is unique even if several shared libraries contain this code.
    sqlite3_vfs vfs_ = {};
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_VFS_HPP
