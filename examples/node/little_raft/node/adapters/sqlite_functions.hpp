// The SQL functions whose results would depend on the host, or on when the replica has started.
#ifndef LITTLE_RAFT_NODE_SQLITE_FUNCTIONS_HPP
#define LITTLE_RAFT_NODE_SQLITE_FUNCTIONS_HPP

#include <algorithm>
#include <utility>

#include "sqlite_errors.hpp"
#include "sqlite_time_zone.hpp"

namespace little_raft::node::detail {

/// While it lives, this thread gets no random numbers and no time zone from the connection, and the
/// counts of changes begin at 0. Otherwise these functions behave like SQLite's own.
class DeterministicSql {
 public:
    explicit DeterministicSql(sqlite3* connection)
        : time_zone_(connection),
          changes_before_(sqlite3_total_changes64(connection)),
          outer_(std::exchange(current_, this)) {}
    DeterministicSql(const DeterministicSql&) = delete;
    ~DeterministicSql() { current_ = outer_; }

    /// Returns why a function has failed since the last call, or null.
    const char* take_refusal() {
        if (time_zone_.take())
            refusal_ =
                "'localtime' and 'utc' depend on the host's time zone, so only reads and imports "
                "may use them; store times in UTC, which is what 'now' returns";
        return std::exchange(refusal_, nullptr);
    }

    /// Replaces the connection's built-in functions.
    static void install(sqlite3* connection) {
        const auto replace = [&](const char* name, int arguments, auto* function) {
            require_ok(connection, sqlite3_create_function(connection, name, arguments,
                                                           SQLITE_UTF8 | SQLITE_INNOCUOUS, nullptr,
                                                           function, nullptr, nullptr));
        };
        replace("random", 0, random);
        replace("randomblob", 1, randomblob);
        replace("changes", 0, changes);
        replace("total_changes", 0, total_changes);
    }

 private:
    static bool refuses_random(sqlite3_context* call) {
        if (!current_) return false;
        current_->refusal_ =
            "random() and randomblob() differ between replicas, so only reads and imports may use "
            "them; generate the value before you submit the command";
        sqlite3_result_error(call, current_->refusal_, -1);
        return true;
    }

    static void random(sqlite3_context* call, int, sqlite3_value**) {
        if (refuses_random(call)) return;
        sqlite3_int64 number = 0;
        sqlite3_randomness(sizeof number, &number);
        // The smallest integer would make abs(random()) overflow.
        sqlite3_result_int64(call, std::max<sqlite3_int64>(number, -INT64_MAX));
    }

    static void randomblob(sqlite3_context* call, int, sqlite3_value** arguments) {
        if (refuses_random(call)) return;
        const sqlite3_int64 wanted = std::max<sqlite3_int64>(sqlite3_value_int64(arguments[0]), 1);
        if (wanted > sqlite3_limit(sqlite3_context_db_handle(call), SQLITE_LIMIT_LENGTH, -1))
            return sqlite3_result_error_toobig(call);
        const int size = static_cast<int>(wanted);
        void* bytes = sqlite3_malloc(size);
        if (!bytes) return sqlite3_result_error_nomem(call);
        sqlite3_randomness(size, bytes);
        sqlite3_result_blob(call, bytes, size, sqlite3_free);
    }

    static sqlite3_int64 count_changes(sqlite3* connection) {
        return sqlite3_total_changes64(connection) - (current_ ? current_->changes_before_ : 0);
    }
    static void total_changes(sqlite3_context* call, int, sqlite3_value**) {
        sqlite3_result_int64(call, count_changes(sqlite3_context_db_handle(call)));
    }
    static void changes(sqlite3_context* call, int, sqlite3_value**) {
        sqlite3* connection = sqlite3_context_db_handle(call);
        sqlite3_result_int64(call,
                             count_changes(connection) == 0 ? 0 : sqlite3_changes64(connection));
    }

    static inline thread_local DeterministicSql* current_ = nullptr;
    SqliteTimeZoneHook::Refusal time_zone_;
    sqlite3_int64 changes_before_;
    DeterministicSql* outer_;
    const char* refusal_ = nullptr;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_FUNCTIONS_HPP
