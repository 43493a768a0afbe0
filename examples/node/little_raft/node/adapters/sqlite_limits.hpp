// The limits of SQLite that a command can reach: the largest rowid, and the number of pages.
#ifndef LITTLE_RAFT_NODE_SQLITE_LIMITS_HPP
#define LITTLE_RAFT_NODE_SQLITE_LIMITS_HPP

#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "sqlite_errors.hpp"

namespace little_raft::node::detail {

/// Returns the first column, which is never NULL, or no rows if the query is invalid.
inline std::vector<std::string> first_column_of(sqlite3* connection, const char* query) {
    std::vector<std::string> values;
    const auto add = [](void* all, int, char** row, char**) noexcept {
        static_cast<std::vector<std::string>*>(all)->emplace_back(row[0]);
        return 0;
    };
    if (is_local_failure(connection, sqlite3_exec(connection, query, add, &values, nullptr)))
        throw ReplicaFault(last_error(connection));
    return values;
}

inline constexpr const char* page_limit_refusal =
    "PRAGMA max_page_count is not supported, because replicas may reach that limit at different "
    "commands; enforce a quota in apply instead";

inline bool has_page_limit(sqlite3* connection) {
    constexpr long long lowest_default = 1'073'741'823;
    const auto limit = first_column_of(connection, "PRAGMA max_page_count");
    return !limit.empty() && std::stoll(limit[0]) < lowest_default;
}

/// Whether AUTOINCREMENT explains an SQLITE_FULL, given that no file has failed in this thread.
inline bool has_run_out_of_rowids(sqlite3* connection) {
    return sqlite3_limit(connection, SQLITE_LIMIT_WORKER_THREADS, -1) == 0 &&
           !has_page_limit(connection) &&
           !first_column_of(connection,
                            "SELECT 1 FROM sqlite_master WHERE name = 'sqlite_sequence'")
                .empty();
}

struct SqliteHookFault : ReplicaFault {
    using ReplicaFault::ReplicaFault;
};

/// Once a table has the largest rowid, SQLite picks further rowids at random. This finds a
/// transaction that stores that rowid, or that inserts into a table that has it from earlier.
class SqliteRowidGuard {
 public:
    explicit SqliteRowidGuard(sqlite3* connection) : connection_(connection) {
        sqlite3_update_hook(connection_, on_change, this);
    }
    SqliteRowidGuard(const SqliteRowidGuard&) = delete;
    ~SqliteRowidGuard() { sqlite3_update_hook(connection_, nullptr, nullptr); }

    void begin_transaction() {
        if (sqlite3_update_hook(connection_, on_change, this) != this)
            throw SqliteHookFault(
                "NodeSqlite needs the connection's update hook; use a temporary trigger or "
                "sqlite3_preupdate_hook instead");
        inserted_into_.clear();
        // A transaction without this check, such as an import, may have committed that rowid.
        if (!std::exchange(is_violated_, false) && !may_be_in_database_) return;
        may_be_in_database_ = true;  // The search may throw.
        tables_with_it_ = search();
        may_be_in_database_ = !tables_with_it_.empty();
    }

    /// Throws for the rest of the transaction, because a statement cannot be undone by itself.
    void check() {
        // The statement itself may have deleted that row, as REPLACE does after picking a rowid.
        for (const std::string& table : std::exchange(inserted_into_, {}))
            is_violated_ |= tables_with_it_.contains(table) || is_in_table(table);
        if (is_violated_)
            throw NodeSqliteConstraint(
                "the rowid 9223372036854775807 must not be stored, and a table that already has it "
                "takes no new rows, because SQLite would pick their rowids at random");
    }

    /// Called after a statement, so that the next one may insert where that row is gone.
    void forget_cleared_tables() {
        if (sqlite3_get_autocommit(connection_) != 0) return;
        std::erase_if(tables_with_it_, [this](const auto& table) { return !is_in_table(table); });
    }

 private:
    static void on_change(void* guard, int operation, const char*, const char* table,
                          sqlite3_int64 rowid) noexcept {
        SqliteRowidGuard& self = *static_cast<SqliteRowidGuard*>(guard);
        if (operation != SQLITE_DELETE && rowid == INT64_MAX) self.is_violated_ = true;
        if (operation == SQLITE_INSERT && self.may_be_in_database_)
            self.inserted_into_.emplace(table);
    }

    std::set<std::string> search() const {
        const auto tables = first_column_of(
            connection_, "SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0");
        std::set<std::string> found;
        for (const std::string& table : tables)
            if (is_in_table(table)) found.insert(table);
        return found;
    }

    /// The query is invalid for a table WITHOUT ROWID.
    bool is_in_table(const std::string& table) const {
        const std::unique_ptr<char, void (*)(void*)> query(
            sqlite3_mprintf(R"(SELECT 1 FROM "%w" WHERE _rowid_ = 9223372036854775807)",
                            table.c_str()),
            sqlite3_free);
        if (!query) throw std::bad_alloc();
        return !first_column_of(connection_, query.get()).empty();
    }

    sqlite3* connection_;
    bool may_be_in_database_ = true;
    std::set<std::string> tables_with_it_, inserted_into_;
    bool is_violated_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_LIMITS_HPP
