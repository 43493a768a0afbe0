// A base class for a state machine that keeps its state in SQLite. The manual describes it on the
// page node_databases.md. Link little_raft::node_sqlite, or -lsqlite3.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_NODE_SQLITE_HPP
#define LITTLE_RAFT_NODE_SQLITE_HPP

#include "little_raft/node/adapters/sqlite_opening.hpp"  // IWYU pragma: export
#include "little_raft/node/adapters/sqlite_reader.hpp"
#include "little_raft/node/adapters/stored_position.hpp"

namespace little_raft {

/// Derive from this class, and add a schema, `Command`, `apply` and your reads. Every change goes
/// through write(), which commits it together with the position. Any other commit is refused. The
/// machine runs in its own thread. An exception fails only its command, whereas an error of the
/// host stops the replica even if the machine catches it.
class NodeSqlite {
 public:
    /// The machine is an on-disk machine.
    using NodeState = NodeStateOnDisk;
    /// The database may wait for its disk.
    static constexpr bool node_has_thread = true;
    /// A short name for the derived class.
    using Blob = NodeSqliteBlob;

    /// Keeps the settings until the node opens the database.
    explicit NodeSqlite(NodeSqliteSettings settings) : settings_(std::move(settings)) {}

    /// Calls `change(NodeSqliteConnection&)` in a transaction, and returns its result. Call it at
    /// most once for each command, timer or migration. An import passes `{}` as the context, as
    /// often as it needs. After an exception, nothing is written, and the call does not count.
    /// SQLite's clock shows `context.time` meanwhile, except in an import. RAISE(ROLLBACK) and ON
    /// CONFLICT ROLLBACK reject the whole call, even if `change` catches the error.
    template <class Change>
    auto write(const NodeApplyContext& context, Change&& change) {
        const auto command = node_enter_command(context);
        std::optional<node::detail::SqliteTransaction> transaction;
        const auto begin_and_change = [&] {
            transaction.emplace(*connection_, context);
            return change(*connection_);
        };
        const auto commit_at = [&](const std::string& next) { commit(*transaction, next); };
        return node_command_faults().watch(
            [&] { return position_.write(context, begin_and_change, commit_at); });
    }

    /// The database, for reads.
    const NodeSqliteConnection& db() const {
        if (!connection_) throw std::logic_error("the node has not opened the database");
        return *connection_;
    }

    // ----- What the node calls -------------------------------------------------------------------

    /// Opens or creates the database.
    void open(const std::filesystem::path& directory) {
        connection_ = node::detail::open_sqlite(directory, settings_);
        position_ =
            node::detail::StoredPosition(db().value("SELECT position FROM raft").value_or(""));
        wal_pages_max_ = db().value<int>("PRAGMA wal_autocheckpoint").value();
    }
    /// Closes the database.
    void close() { connection_.reset(); }
    /// The position that was stored last.
    std::string position() const { return position_.text(); }

    /// The result lives while a command, timer or migration runs, which may also read outside
    /// write().
    [[nodiscard]] node::detail::SqliteSession::Command node_enter_command(
        const NodeApplyContext& context) {
        return {session(), context};
    }
    /// Tells the errors of a command from those of the host.
    node::detail::CommandFaults& node_command_faults() const { return session().faults(); }
    /// Undoes the pragmas of a command or timer that has ended with an exception.
    void node_restore_settings() { session().restore_pragmas(); }
    /// Stores the position of a command, timer or migration that has written nothing.
    void node_store_position(const NodeApplyContext& context) {
        session().notice_raw_failure();
        node_command_faults().rethrow_host_error();
        if (position_.text() != context.position()) write(context, [](NodeSqliteConnection&) {});
    }

    /// Returns a function that copies the whole database, as it is now. Only that function creates
    /// the directory, so the node notices if the function has not run. Commands continue during the
    /// copy, unless disk space is low.
    [[nodiscard]] NodeCheckpointWork checkpoint(const std::filesystem::path& directory) const {
        return [reader = begin_reading(),
                file = directory / settings_.file](const NodeOnProgress& on_progress) {
            std::filesystem::create_directory(file.parent_path());
            reader->copy_to(file, on_progress);
        };
    }
    /// The `checkpoint` of a derived class must return a function too.
    static constexpr bool node_checkpoint_returns_work = true;

    /// Returns a function that hashes the rows of all tables, as they are now.
    [[nodiscard]] node::detail::AdapterDigestWork node_digest() const {
        const auto reader = begin_reading(settings_.configure);
        return {[reader](const NodeOnProgress& on_progress) { return reader->digest(on_progress); },
                [reader] { return reader->list_contents(); }};
    }

 private:
    node::detail::SqliteSession& session() const { return *db().session_; }

    void commit(node::detail::SqliteTransaction& transaction, const std::string& next_position) {
        node_command_faults().rethrow_host_error();
        if (connection_->run("UPDATE raft SET position = ?", Blob{next_position}) != 1)
            throw std::logic_error("write() must not change the table raft");
        // A reader keeps SQLite from emptying the WAL. Each commit would try that again, at a cost
        // that grows with the WAL.
        std::erase_if(readers_, [](const auto& reader) { return reader.expired(); });
        sqlite3_wal_autocheckpoint(db().own_handle(), readers_.empty() ? wal_pages_max_ : 0);
        transaction.commit();
    }

    std::shared_ptr<const node::detail::SqliteReader> begin_reading(
        const std::function<void(NodeSqliteConnection&)>& configure = {}) const {
        auto reader = std::make_shared<const node::detail::SqliteReader>(
            sqlite3_db_filename(db().own_handle(), "main"), configure);
        readers_.push_back(reader);
        return reader;
    }

    NodeSqliteSettings settings_;
    std::optional<NodeSqliteConnection> connection_;
    node::detail::StoredPosition position_;
    int wal_pages_max_ = 0;
    mutable std::vector<std::weak_ptr<const node::detail::SqliteReader>> readers_;
};

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SQLITE_HPP
