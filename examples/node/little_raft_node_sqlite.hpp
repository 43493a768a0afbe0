// A base class for a state machine that keeps its state in SQLite. The manual describes it on the
// page node_databases.md. Link little_raft::node_sqlite, or -lsqlite3.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_NODE_SQLITE_HPP
#define LITTLE_RAFT_NODE_SQLITE_HPP

#include "little_raft/node/adapters/sqlite_opening.hpp"  // IWYU pragma: export
#include "little_raft/node/adapters/sqlite_schema.hpp"
#include "little_raft/node/adapters/sqlite_writes.hpp"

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

    /// Calls `change(NodeSqliteConnection&)` in a transaction, and returns its result. An import
    /// passes `{}` as the context, as often as it needs. After an exception, nothing is written,
    /// and the call does not count. SQLite's clock shows `context.time` meanwhile, except in an
    /// import. RAISE(ROLLBACK) and ON CONFLICT ROLLBACK reject the whole call, even if `change`
    /// catches the error.
    ///
    /// From cluster version 7 on, a command, timer or migration may write several times, and the
    /// transaction lasts until it ends. Once its second write has begun, an exception from a write
    /// or from `apply` undoes them all.
    template <class Change>
    auto write(const NodeApplyContext& context, Change&& change) {
        const auto command = node_enter_command(context);
        return writes_->write(context, [&] { return change(*connection_); });
    }

    /// The database, for reads.
    const NodeSqliteConnection& db() const {
        if (!connection_) throw std::logic_error("the node has not opened the database");
        return *connection_;
    }

    // ----- What the node calls -------------------------------------------------------------------

    /// Opens or creates the database.
    void open(const std::filesystem::path& directory) {
        if (is_reopening()) return;
        auto opened =
            std::make_unique<NodeSqliteConnection>(node::detail::open_sqlite(directory, settings_));
        writes_ = std::make_unique<node::detail::SqliteWrites>(directory, *opened);
        connection_ = std::move(opened);
    }
    /// Closes the database.
    void close() {
        if (is_reopening()) return;
        writes_.reset();
        connection_.reset();
    }
    /// The position that was stored last in the open database.
    std::string position() const { return writes_ ? writes_->position() : std::string(); }
    /// The data directory records it, so that the node can refuse an edited schema.
    std::uint64_t node_schema_digest() const { return node::detail::digest_sql(settings_.schema); }

    /// Lets the node commit the writes of a command together.
    node::detail::CommandWrites& node_writes() const {
        if (!writes_) throw std::logic_error("the node has not opened the database");
        return *writes_;
    }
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
        if (writes_->position() != context.position()) write(context, [](NodeSqliteConnection&) {});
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
    node::detail::SqliteSession& session() const { return node::detail::session_of(db()); }
    bool is_reopening() const { return writes_ && writes_->is_reopening(); }

    std::shared_ptr<const node::detail::SqliteReader> begin_reading(
        const std::function<void(NodeSqliteConnection&)>& configure = {}) const {
        auto reader = std::make_shared<const node::detail::SqliteReader>(
            sqlite3_db_filename(session().connection(), "main"), configure);
        writes_->add_reader(reader);
        return reader;
    }

    NodeSqliteSettings settings_;
    std::unique_ptr<NodeSqliteConnection> connection_;
    std::unique_ptr<node::detail::SqliteWrites> writes_;
};

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SQLITE_HPP
