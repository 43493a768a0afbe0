// Refuses 'localtime' and 'utc' on one connection.
//
// Only a callback in SQLite's test interface sees them. Replacing the date functions instead would
// lose SQLite's refusal of 'now' in an index, which keeps a client's value from corrupting that
// index. A process has one such callback, but may have a copy of this code in each shared library.
// So all copies share their state, and the callback of any one serves them all.
#ifndef LITTLE_RAFT_NODE_SQLITE_TIME_ZONE_HPP
#define LITTLE_RAFT_NODE_SQLITE_TIME_ZONE_HPP

#include <pthread.h>

#include <atomic>
#include <ctime>
#include <memory>
#include <system_error>

#include "sqlite_errors.hpp"
#include "sqlite_statement_cache.hpp"

namespace little_raft::node::detail {

/// SQLite has the callback while any of these exists, so it never points into an unloaded library.
class SqliteTimeZoneHook {
    /// Libraries of different releases share these three structs. If you change one of them, also
    /// change the name in `Shared`.
    struct Request {
        sqlite3* connection;  // Null for a probe.
        bool is_reached;
    };
    struct Member {
        int (*callback)(const void* time, void* fields);
        Member* next;
    };
    /// The list of VFSs is the only place in SQLite where libraries can find something by its name.
    struct Shared {
        sqlite3_vfs vfs;
        char name[32] = "little_raft-time-zone-1";
        pthread_key_t request = {};  // Each thread's current Request, if any.
        Member* members = nullptr;   // SQLite has the callback of the first.
    };

 public:
    /// While it lives, the statements that this thread runs on the connection get no time zone.
    class Refusal {
     public:
        /// A hook outlives this.
        explicit Refusal(sqlite3* connection)
            : request_{connection, false}, outer_(pthread_getspecific(key())) {
            if (pthread_setspecific(key(), &request_) != 0) throw std::bad_alloc();
        }
        Refusal(const Refusal&) = delete;
        ~Refusal() { pthread_setspecific(key(), outer_); }

        /// Whether it has refused anything since the last call.
        bool take() { return std::exchange(request_.is_reached, false); }

     private:
        Request request_;
        void* outer_;
    };

    SqliteTimeZoneHook() {
        prepare_probe();
        const Lock lock = lock_all_libraries();
        Member** end = &find_or_create_shared().members;
        while (*end) end = &(*end)->next;
        *end = &member_;
        if (shared_.load()->members == &member_) install(&member_);
    }
    SqliteTimeZoneHook(const SqliteTimeZoneHook&) = delete;
    ~SqliteTimeZoneHook() {
        const Lock lock = lock_all_libraries();
        Member** link = &shared_.load()->members;
        // A callback that other code has put in its place stays.
        if (*link == &member_ && run_probe() != Probe::bypassed) install(member_.next);
        while (*link != &member_) link = &(*link)->next;
        *link = member_.next;
    }

    /// False if this build of SQLite has no such callback, or if other code has replaced it.
    bool works() const {
        const Probe probe = run_probe();
        if (probe == Probe::lacks_memory) throw std::bad_alloc();
        return probe == Probe::reached;
    }

 private:
    enum class Probe { reached, bypassed, lacks_memory };
    using Lock = std::unique_ptr<sqlite3_mutex, void (*)(sqlite3_mutex*)>;

    static Lock lock_all_libraries() {
        sqlite3_mutex* mutex = sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_VFS3);
        sqlite3_mutex_enter(mutex);
        return {mutex, sqlite3_mutex_leave};
    }

    /// It is never freed, because the callback may still be running for another connection.
    static Shared& find_or_create_shared() {
        auto fresh = std::make_unique<Shared>(Shared{*sqlite3_vfs_find(nullptr)});
        if (sqlite3_vfs* found = sqlite3_vfs_find(fresh->name))
            return *(shared_ = reinterpret_cast<Shared*>(found));
        if (const int error = pthread_key_create(&fresh->request, nullptr))
            throw std::system_error(error, std::generic_category(), "pthread_key_create");
        fresh->vfs.zName = fresh->name;
        sqlite3_vfs_register(&fresh->vfs, /*makeDflt=*/0);
        return *(shared_ = fresh.release());
    }

    static pthread_key_t key() { return shared_.load()->request; }

    /// Null removes the callback.
    static void install(const Member* member) {
        constexpr int off = 0, use_callback = 2;
        sqlite3_test_control(SQLITE_TESTCTRL_LOCALTIME_FAULT, member ? use_callback : off,
                             member ? member->callback : nullptr);
    }

    /// Returns 0 on success.
    static int local_time(const void* time, void* fields) {
        auto* request = static_cast<Request*>(pthread_getspecific(key()));
        if (!request || (request->connection && !is_running_here(request->connection)))
            return !localtime_r(static_cast<const std::time_t*>(time),
                                static_cast<std::tm*>(fields));
        request->is_reached = true;
        return request->connection ? 1 : 0;
    }

    /// Waiting for another thread could deadlock, because SQLite may hold a global lock by now.
    static bool is_running_here(sqlite3* connection) {
        sqlite3_mutex* mutex = sqlite3_db_mutex(connection);
        if (sqlite3_mutex_try(mutex) != SQLITE_OK) return false;
        const Lock lock(mutex, sqlite3_mutex_leave);
        return has_unfinished_statement(connection);
    }

    /// The probe has a connection of its own, so that the user's hooks and errors never see it.
    void prepare_probe() {
        sqlite3* opened = nullptr;
        const int code = sqlite3_open_v2(":memory:", &opened,
                                         SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr);
        probe_connection_.reset(opened);
        require_ok(opened, code);
        sqlite3_stmt* prepared = nullptr;
        require_ok(opened, sqlite3_prepare_v2(opened, "SELECT julianday(2451545, 'localtime')", -1,
                                              &prepared, nullptr));
        probe_.reset(prepared);
    }

    Probe run_probe() const noexcept {
        Request request{nullptr, false};
        void* outer = pthread_getspecific(key());
        if (pthread_setspecific(key(), &request) != 0) return Probe::lacks_memory;
        const int code = sqlite3_step(probe_.get());
        sqlite3_reset(probe_.get());
        pthread_setspecific(key(), outer);
        if (request.is_reached) return Probe::reached;
        return code == SQLITE_NOMEM ? Probe::lacks_memory : Probe::bypassed;
    }

    static inline std::atomic<Shared*> shared_ = nullptr;
    std::unique_ptr<sqlite3, int (*)(sqlite3*)> probe_connection_{nullptr, sqlite3_close};
    PreparedStatement probe_;
    Member member_{local_time, nullptr};
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_TIME_ZONE_HPP
