// The connection through which the machine of a NodeSqlite runs its statements.
#ifndef LITTLE_RAFT_NODE_SQLITE_CONNECTION_HPP
#define LITTLE_RAFT_NODE_SQLITE_CONNECTION_HPP

#include <filesystem>
#include <tuple>
#include <vector>

#include "sqlite_statement.hpp"  // IWYU pragma: export

namespace little_raft {

class NodeSqliteConnection;

namespace node::detail {
/// Only for the connection of a NodeSqlite.
inline SqliteSession& session_of(const NodeSqliteConnection& db);
}  // namespace node::detail

/// A connection to SQLite, for one thread at a time. Every error is an exception. Parameters and
/// columns are numbers, enums or strings, or a std::optional of those for NULL. An unsigned 64-bit
/// parameter needs NodeSqliteChecked or NodeSqliteBits, and a column must fit the type that it is
/// read as. Pass values as parameters, because prepared statements are cached by their text.
class NodeSqliteConnection {
 public:
    /// Opens a database with the flags of sqlite3_open_v2.
    explicit NodeSqliteConnection(const std::filesystem::path& file,
                                  int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE) {
        open(file, flags, nullptr);
    }
    /// Opens the connection of a NodeSqlite.
    NodeSqliteConnection(const std::filesystem::path& file, node::detail::WithSqliteSession) {
        open(file, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, node::detail::SqliteVfs::name());
        session_ = std::make_unique<node::detail::SqliteSession>(connection_);
    }

    /// Runs one statement, and returns the number of rows that it has changed.
    template <class... Parameters>
    int run(const std::string& sql, const Parameters&... parameters) {
        const int total_before = sqlite3_total_changes(own_handle());
        with_statement([](Statement& statement) { statement.run_to_end(); }, sql, parameters...);
        // Other kinds of statements leave the count of an earlier command, which a restart forgets.
        return sqlite3_total_changes(own_handle()) == total_before ? 0
                                                                   : sqlite3_changes(own_handle());
    }

    /// Runs any number of statements without parameters.
    void run_script(const std::string& sql) {
        watch([&] { Statement::run_script(own_handle(), session_.get(), sql); });
    }

    /// Returns the first column of the first row, or nothing for NULL and for no row.
    template <class T = std::string, class... Parameters>
    std::optional<T> value(const std::string& sql, const Parameters&... parameters) const {
        std::optional<T> first;
        const auto read_first = [&](Statement& statement) {
            if (!statement.next_row()) return;
            statement.read(0, first);
            // A statement with RETURNING can still fail after its first row.
            if (sqlite3_stmt_readonly(statement.handle()) == 0) statement.run_to_end();
        };
        with_statement(read_first, sql, parameters...);
        return first;
    }

    /// Returns all rows.
    template <class... Columns, class... Parameters>
    std::vector<std::tuple<Columns...>> rows(const std::string& sql,
                                             const Parameters&... parameters) const {
        std::vector<std::tuple<Columns...>> all;
        const auto read_all = [&](Statement& statement) {
            const auto read_row = [&](Columns&... values) {
                int column = 0;
                (statement.read(column++, values), ...);
            };
            while (statement.next_row()) std::apply(read_row, all.emplace_back());
        };
        with_statement(read_all, sql, parameters...);
        return all;
    }

    /// The connection, for SQLite's own functions. NodeSqlite does not see their results, so an
    /// exception of your own stops the replica if the command has called this. Call it in each
    /// command that needs it, instead of keeping the pointer or a prepared statement. After such a
    /// call has rolled back the transaction, make no further ones, because they hide the cause and
    /// the replica stops.
    ///
    /// NodeSqlite needs the commit, update and WAL hooks, and an authorizer of your own turns off
    /// its checks of pragmas.
    sqlite3* handle() const {
        if (session_) session_->faults().on_raw_handle();
        return own_handle();
    }

 private:
    friend node::detail::SqliteSession& node::detail::session_of(const NodeSqliteConnection& db);
    using Statement = node::detail::SqliteStatement;

    /// Another connection may hold a lock briefly while it opens or closes.
    static constexpr int lock_wait_ms = 5000;

    void open(const std::filesystem::path& file, int flags, const char* vfs) {
        sqlite3* opened = nullptr;
        const int code = sqlite3_open_v2(file.c_str(), &opened, flags, vfs);
        connection_.reset(opened, sqlite3_close_v2);
        if (code != SQLITE_OK)
            node::detail::SqliteFileWatch::throw_if_in_command(node::detail::last_error(opened));
        node::detail::require_ok(opened, code);
        sqlite3_busy_timeout(opened, lock_wait_ms);
    }

    sqlite3* own_handle() const { return connection_.get(); }

    void watch(const auto& work) const { session_ ? session_->faults().watch(work) : work(); }

    void with_statement(const auto& use, const std::string& sql, const auto&... parameters) const {
        watch([&] {
            Statement statement(own_handle(), session_.get(), sql, parameters...);
            use(statement);
        });
    }

    std::shared_ptr<sqlite3> connection_;  // Only the session shares it.
    std::unique_ptr<node::detail::SqliteSession> session_;
};

inline node::detail::SqliteSession& node::detail::session_of(const NodeSqliteConnection& db) {
    return *db.session_;
}

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SQLITE_CONNECTION_HPP
