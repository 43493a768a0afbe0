// The only kind of transaction that the connection of a NodeSqlite may commit.
#ifndef LITTLE_RAFT_NODE_SQLITE_TRANSACTION_HPP
#define LITTLE_RAFT_NODE_SQLITE_TRANSACTION_HPP

#include "sqlite_connection.hpp"

namespace little_raft::node::detail {

/// Rolls back unless it is committed. After it, the connection refuses all other commits.
class SqliteTransaction {
 public:
    SqliteTransaction(NodeSqliteConnection& db, const NodeApplyContext& context)
        : db_(db), command_(*db.session_, context) {
        // Safety: a read or a failed rollback may have left it open, on this replica alone.
        if (sqlite3_get_autocommit(db_.own_handle()) == 0)
            throw ReplicaFault("a transaction is open outside write(), which alone may begin one");
        open_.reset(db_.own_handle());
        db_.run("BEGIN");
        statements_.emplace(*db_.session_);
        // A restart forgets the last insertion, so every replica must forget it.
        sqlite3_set_last_insert_rowid(db_.own_handle(), 0);
    }

    void commit() {
        db_.session_->faults().rethrow_host_error();
        // The result of COMMIT tells all. If only its automatic checkpoint fails, nothing is lost.
        const SqliteFileWatch suspended(nullptr);
        sqlite3_commit_hook(db_.own_handle(), nullptr, nullptr);
        db_.run("COMMIT");
        db_.session_->authorizer().on_committed();
    }

 private:
    static void end(sqlite3* handle) {
        if (sqlite3_get_autocommit(handle) == 0)
            sqlite3_exec(handle, "ROLLBACK", nullptr, nullptr, nullptr);
        const auto refuse = [](void*) { return 1; };
        sqlite3_commit_hook(handle, refuse, nullptr);
    }

    NodeSqliteConnection& db_;
    SqliteSession::Command command_;
    std::unique_ptr<sqlite3, void (*)(sqlite3*)> open_{nullptr, end};
    std::optional<SqliteSession::Transaction> statements_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_TRANSACTION_HPP
