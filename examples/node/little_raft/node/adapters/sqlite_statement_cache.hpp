// Keeps prepared statements for their next use, because preparing one with triggers or several
// indexes takes longer than running it.
#ifndef LITTLE_RAFT_NODE_SQLITE_STATEMENT_CACHE_HPP
#define LITTLE_RAFT_NODE_SQLITE_STATEMENT_CACHE_HPP

#include <sqlite3.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace little_raft::node::detail {

struct FinalizeStatement {
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
};
using PreparedStatement = std::unique_ptr<sqlite3_stmt, FinalizeStatement>;

/// Safety: a replica that has just restarted has an empty cache, so a cached statement must behave
/// exactly like a new one.
class SqliteStatementCache {
    using Statements = std::unordered_map<std::string, PreparedStatement>;

 public:
    /// A statement is out of the cache while it runs, so that nested calls get their own.
    using Entry = Statements::node_type;

    Entry take(const std::string& sql) {
        if (std::exchange(is_invalid_, false)) statements_.clear();
        return statements_.extract(sql);
    }

    /// The schema is about to change. SQLite would not prepare a statement again that opens no
    /// table, such as a query of a view over VALUES. This may be called while SQLite prepares one.
    void invalidate() { is_invalid_ = true; }

    /// Leaves out pragmas, for example, many of which take effect while they are prepared.
    static bool accepts(std::string_view sql) {
        if (sql.size() > sql_bytes_max) return false;
        sql.remove_prefix(std::min(sql.find_first_not_of(" \t\r\n"), sql.size()));
        for (const std::string_view verb :
             {"SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "WITH", "BEGIN", "COMMIT"})
            if (sql.size() >= verb.size() &&
                sqlite3_strnicmp(sql.data(), verb.data(), static_cast<int>(verb.size())) == 0)
                return true;
        return false;
    }

    Entry make_entry(const std::string& sql, PreparedStatement statement) {
        // A program that writes its values into the text would fill the cache without end.
        if (statements_.size() >= statements_max) statements_.clear();
        return statements_.extract(statements_.insert_or_assign(sql, std::move(statement)).first);
    }

    /// Drops a statement that SQLite had to prepare again, perhaps for another authorizer.
    void put_back(Entry entry) {
        sqlite3_stmt* statement = entry.mapped().get();
        if (sqlite3_stmt_status(statement, SQLITE_STMTSTATUS_REPREPARE, 0) > 0) return;
        sqlite3_reset(statement);
        sqlite3_clear_bindings(statement);
        statements_.insert(std::move(entry));
    }

 private:
    static constexpr std::size_t statements_max = 256, sql_bytes_max = 4096;

    Statements statements_;
    bool is_invalid_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_STATEMENT_CACHE_HPP
