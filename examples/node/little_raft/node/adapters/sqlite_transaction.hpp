// The only kind of transaction that the connection of a NodeSqlite may commit.
#ifndef LITTLE_RAFT_NODE_SQLITE_TRANSACTION_HPP
#define LITTLE_RAFT_NODE_SQLITE_TRANSACTION_HPP

#include "sqlite_connection.hpp"

namespace little_raft::node::detail {

/// Rolls back unless it is committed. After it, the connection refuses all other commits.
class SqliteTransaction {
 public:
    explicit SqliteTransaction(NodeSqliteConnection& db) : db_(db), session_(session_of(db)) {
        // Safety: a read or a failed rollback may have left it open, on this replica alone.
        if (sqlite3_get_autocommit(session_.connection()) == 0)
            throw ReplicaFault("a transaction is open outside write(), which alone may begin one");
        open_.reset(session_.connection());
        db_.run("BEGIN");
        statements_.emplace(session_);
    }

    void commit() {
        session_.faults().rethrow_host_error();
        session_.require_time_zone_hook();
        // The result of COMMIT tells all. If only its automatic checkpoint fails, nothing is lost.
        const SqliteFileWatch suspended(nullptr);
        sqlite3_commit_hook(session_.connection(), nullptr, nullptr);
        db_.run("COMMIT");
        session_.authorizer().on_committed();
    }

 private:
    static void end(sqlite3* handle) {
        if (sqlite3_get_autocommit(handle) == 0)
            sqlite3_exec(handle, "ROLLBACK", nullptr, nullptr, nullptr);
        const auto refuse = [](void*) { return 1; };
        sqlite3_commit_hook(handle, refuse, nullptr);
    }

    NodeSqliteConnection& db_;
    SqliteSession& session_;
    std::unique_ptr<sqlite3, void (*)(sqlite3*)> open_{nullptr, end};
    std::optional<SqliteSession::Transaction> statements_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_TRANSACTION_HPP
