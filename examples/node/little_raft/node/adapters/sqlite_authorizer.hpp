// What the adapter learns about a statement while SQLite prepares it.
#ifndef LITTLE_RAFT_NODE_SQLITE_AUTHORIZER_HPP
#define LITTLE_RAFT_NODE_SQLITE_AUTHORIZER_HPP

#include <cstdlib>

#include "sqlite_limits.hpp"
#include "sqlite_statement_cache.hpp"

namespace little_raft::node::detail {

inline bool enforces_foreign_keys(sqlite3* connection) {
    int is_on = 0;
    sqlite3_db_config(connection, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &is_on);
    return is_on != 0;
}

/// Unlike the pragma, this also works inside a transaction.
inline void enforce_foreign_keys(sqlite3* connection, bool is_on) {
    sqlite3_db_config(connection, SQLITE_DBCONFIG_ENABLE_FKEY, int{is_on},
                      static_cast<int*>(nullptr));
}

/// Refuses harmful pragmas, and keeps the cache of statements valid.
class SqliteAuthorizer {
 public:
    /// The connection and the cache outlive this.
    SqliteAuthorizer(sqlite3* connection, SqliteStatementCache& cache)
        : connection_(connection), cache_(cache) {
        sqlite3_set_authorizer(connection_, authorize, this);
    }
    SqliteAuthorizer(const SqliteAuthorizer&) = delete;
    /// A virtual table may still prepare statements while the connection closes.
    ~SqliteAuthorizer() { sqlite3_set_authorizer(connection_, nullptr, nullptr); }

    bool refuses_page_limit = true;
    bool has_seen_pragma = true;  ///< It becomes true at each pragma that has a value.
    /// A write has returned, but its transaction stays open until the command ends.
    bool is_between_writes = false;

    void on_committed() { may_defer_keys_ = false; }

    /// Called before a statement is prepared. The next two functions are about that statement.
    void begin_preparing() {
        has_authorized_ = false;
        refusal_ = nullptr;
    }
    /// A user's authorizer replaces ours. It may decide differently each time, so it must see every
    /// use of a statement. SQLite compiles PRAGMA defer_foreign_keys into statements, and does not
    /// prepare them again when the end of the transaction turns it off.
    bool may_cache() const { return has_authorized_ && !may_defer_keys_; }
    void throw_if_refused() const {
        if (refusal_) throw std::logic_error(refusal_);
    }

 private:
    static int authorize(void* authorizer, int action, const char* name, const char* value,
                         const char*, const char*) {
        SqliteAuthorizer& self = *static_cast<SqliteAuthorizer*>(authorizer);
        self.has_authorized_ = true;
        if (may_change_schema(action)) self.cache_.invalidate();
        const char* refusal = nullptr;
        if (action == SQLITE_PRAGMA && value) refusal = self.on_pragma(name, value);
        // Safety: that could undo the position, and keep a part of the write.
        if (action == SQLITE_SAVEPOINT && self.is_between_writes &&
            sqlite3_stricmp(name, "ROLLBACK") == 0)
            refusal = change_outside_write;
        if (refusal) self.refusal_ = refusal;
        return refusal ? SQLITE_DENY : SQLITE_OK;
    }

    static bool may_change_schema(int action) {
        for (const int harmless : {SQLITE_SELECT, SQLITE_READ, SQLITE_INSERT, SQLITE_UPDATE,
                                   SQLITE_DELETE, SQLITE_FUNCTION, SQLITE_RECURSIVE,
                                   SQLITE_TRANSACTION, SQLITE_SAVEPOINT, SQLITE_PRAGMA})
            if (action == harmless) return false;
        return true;
    }

    /// Returns the reason for refusing it, or null.
    const char* on_pragma(const char* name, const char* value) {
        has_seen_pragma = true;
        if (sqlite3_stricmp(name, "defer_foreign_keys") == 0) may_defer_keys_ = true;
        if (refuses_page_limit && sqlite3_stricmp(name, "max_page_count") == 0)
            return page_limit_refusal;
        if (sqlite3_stricmp(name, "foreign_keys") != 0 ||
            sqlite3_get_autocommit(connection_) != 0 ||
            means_on(value) == enforces_foreign_keys(connection_))
            return nullptr;
        // If SQLite ignored the pragma of a table rebuild, DROP TABLE would delete all child rows.
        if (!is_between_writes)
            return "PRAGMA foreign_keys cannot change the setting inside a transaction, where "
                   "SQLite would ignore it; set it in NodeSqliteSettings::configure, or before "
                   "write()";
        // No violation is pending between writes, so the setting can change after all.
        enforce_foreign_keys(connection_, means_on(value));
        return nullptr;
    }

    static bool means_on(const char* value) {
        for (const char* word : {"on", "yes", "true"})
            if (sqlite3_stricmp(value, word) == 0) return true;
        return std::strtol(value, nullptr, 10) > 0;
    }

    sqlite3* connection_;
    SqliteStatementCache& cache_;
    const char* refusal_ = nullptr;
    bool has_authorized_ = false, may_defer_keys_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_AUTHORIZER_HPP
