// The writes of a command on NodeSqlite, which share one transaction.
#ifndef LITTLE_RAFT_NODE_SQLITE_WRITES_HPP
#define LITTLE_RAFT_NODE_SQLITE_WRITES_HPP

#include "../api/command_writes.hpp"
#include "sqlite_reader.hpp"
#include "sqlite_transaction.hpp"

namespace little_raft::node::detail {

class SqliteWrites final : public CommandWrites {
 public:
    /// The connection outlives this.
    SqliteWrites(const std::filesystem::path& its_directory, NodeSqliteConnection& db)
        : CommandWrites(its_directory, db.value("SELECT position FROM raft").value_or(""),
                        session_of(db).faults()),
          db_(db),
          wal_pages_max_(db.value<int>("PRAGMA wal_autocheckpoint").value()) {}

    void add_reader(const std::shared_ptr<const SqliteReader>& reader) {
        readers_.push_back(reader);
    }

 private:
    void begin_write(const NodeApplyContext& context) override {
        if (!transaction_) transaction_.emplace(db_);
        session().authorizer().is_between_writes = false;
        // A restart forgets the last insertion and the number of changes, so every replica must.
        // SQLite restores that number after each run of a trigger, and only a statement resets it.
        sqlite3_set_last_insert_rowid(handle(), 0);
        if (context.cluster_version >= version_of_whole_commands)
            db_.run("UPDATE raft SET position = NULL WHERE 0");
    }

    void end_write(const std::string& position) override {
        if (db_.run("UPDATE raft SET position = ?", NodeSqliteBlob{position}) != 1)
            throw std::logic_error("write() must not change the table raft");
    }

    void hold() override {
        int has_violations = 0, highest = 0;
        sqlite3_db_status(handle(), SQLITE_DBSTATUS_DEFERRED_FKS, &has_violations, &highest, 0);
        if (has_violations != 0)
            throw NodeSqliteConstraint("SQLite: FOREIGN KEY constraint failed");
        changes_when_held_ = sqlite3_total_changes64(handle());
        session().authorizer().is_between_writes = true;
    }

    /// Nothing keeps a call through handle() from changing rows after the last write.
    void check_held(const std::string& position) override {
        session().authorizer().is_between_writes = false;
        session().require_sound_transaction();
        if (sqlite3_total_changes64(handle()) == changes_when_held_) return;
        end_write(position);
        hold();
    }

    void commit(const std::string&) override {
        session().authorizer().is_between_writes = false;
        // A reader keeps SQLite from emptying the WAL. Each commit would try that again, at a cost
        // that grows with the WAL.
        std::erase_if(readers_, [](const auto& reader) { return reader.expired(); });
        sqlite3_wal_autocheckpoint(handle(), readers_.empty() ? wal_pages_max_ : 0);
        transaction_.value().commit();
        transaction_.reset();
    }

    void discard() noexcept override {
        session().authorizer().is_between_writes = false;
        transaction_.reset();
    }

    void require_undone(const std::string&) const override {}

    SqliteSession& session() const { return session_of(db_); }
    sqlite3* handle() const { return session().connection(); }

    NodeSqliteConnection& db_;
    std::optional<SqliteTransaction> transaction_;
    sqlite3_int64 changes_when_held_ = 0;
    int wal_pages_max_;
    std::vector<std::weak_ptr<const SqliteReader>> readers_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_WRITES_HPP
