// SQLite's statements, with the types of C++.
#ifndef LITTLE_RAFT_NODE_SQLITE_STATEMENT_HPP
#define LITTLE_RAFT_NODE_SQLITE_STATEMENT_HPP

#include <sqlite3.h>

#include <memory>
#include <optional>
#include <stdexcept>
#include <string>

#include "sqlite_errors.hpp"   // IWYU pragma: export
#include "sqlite_numbers.hpp"  // IWYU pragma: export
#include "sqlite_session.hpp"

namespace little_raft {

/// A parameter that is bound as a BLOB. A plain string is bound as TEXT, which equals no BLOB.
struct NodeSqliteBlob {
    std::string_view bytes;  ///< They must be valid while the statement runs.
};

namespace node::detail {

/// One run of a statement, in the thread that has its connection. The session may be null.
class SqliteStatement {
 public:
    /// The connection, the session and the parameters outlive this.
    template <class... Parameters>
    SqliteStatement(sqlite3* connection, SqliteSession* session, const std::string& sql,
                    const Parameters&... parameters)
        : connection_(connection), session_(session) {
        if (session_) session_->require_sound_transaction();
        if (session_) cached_ = session_->cache().take(sql);
        if (!cached_) prepare_only_statement(sql);
        // SQLite would take NULL for a missing parameter.
        if (sqlite3_bind_parameter_count(handle()) != static_cast<int>(sizeof...(parameters)))
            throw std::logic_error("this statement takes another number of parameters: " + sql);
        [[maybe_unused]] int number = 0;
        (require_success(bind(++number, parameters)), ...);
    }
    SqliteStatement(const SqliteStatement&) = delete;
    ~SqliteStatement() {
        if (cached_) session_->cache().put_back(std::move(cached_));
    }

    /// Runs any number of statements, whose parameters are NULL.
    static void run_script(sqlite3* connection, SqliteSession* session, const std::string& sql) {
        for (const char* rest = sql.c_str(); *rest != '\0';) {
            // Preparing a statement would clear the connection's last result.
            if (session) session->require_sound_transaction();
            SqliteStatement statement(connection, session);
            statement.statement_ = statement.prepare_next(rest);
            if (statement.statement_) statement.run_to_end();
        }
    }

    sqlite3_stmt* handle() const { return cached_ ? cached_.mapped().get() : statement_.get(); }

    /// Returns false after the last row.
    bool next_row() {
        if (session_) session_->require_sound_transaction();
        if (session_) session_->refuse_change_between_writes(handle());
        if (session_) session_->take_refusal();  // A call through handle() may have left one.
        const int code = sqlite3_step(handle());
        if (session_) session_->on_step();
        require_success(code);
        if (session_) session_->require_allowed_rowids(code == SQLITE_DONE);
        return code == SQLITE_ROW;
    }
    void run_to_end() {
        while (next_row()) continue;
    }

    template <class T>
    void read(int column, std::optional<T>& value) const {
        if (!is_null(column)) read(column, value.emplace());
    }
    template <class T>
    void read(int column, T& value) const {
        if (is_null(column)) throw std::logic_error("a column with NULL needs a std::optional");
        if constexpr (std::is_arithmetic_v<T> || std::is_enum_v<T>) require_fit<T>(column);
        if constexpr (std::is_floating_point_v<T>)
            value = static_cast<T>(sqlite3_column_double(handle(), column));
        else if constexpr (std::is_integral_v<T> || std::is_enum_v<T>)
            value = static_cast<T>(sqlite3_column_int64(handle(), column));
        else {
            static_assert(
                std::is_same_v<T, std::string>,
                "little_raft: a column must be read as a number, a std::string or a std::optional");
            value = bytes(column);
        }
    }

    /// The result is valid until the next row.
    std::string_view bytes(int column) const {
        const auto* data = static_cast<const char*>(sqlite3_column_blob(handle(), column));
        if (!data && sqlite3_errcode(connection_) == SQLITE_NOMEM) throw std::bad_alloc();
        return {data ? data : "", static_cast<std::size_t>(sqlite3_column_bytes(handle(), column))};
    }

 private:
    SqliteStatement(sqlite3* connection, SqliteSession* session)
        : connection_(connection), session_(session) {}

    void prepare_only_statement(const std::string& sql) {
        const char* rest = sql.c_str();
        statement_ = prepare_next(rest);
        const bool may_cache = session_ && session_->authorizer().may_cache();
        if (!statement_ || (*rest != '\0' && prepare_next(rest)))
            throw std::logic_error("this is not exactly one statement: " + sql);
        if (may_cache && SqliteStatementCache::accepts(sql))
            cached_ = session_->cache().make_entry(sql, std::move(statement_));
    }

    /// An error here is a mistake in the program, so it is never a NodeSqliteConstraint.
    PreparedStatement prepare_next(const char*& sql) const {
        if (session_) session_->authorizer().begin_preparing();
        sqlite3_stmt* prepared = nullptr;
        const int code = sqlite3_prepare_v2(connection_, sql, -1, &prepared, &sql);
        if (session_) session_->authorizer().throw_if_refused();
        if (!is_success(code)) fail(code, last_error(connection_));
        return PreparedStatement(prepared);
    }

    /// For the result of binding or running the statement.
    void require_success(int code) const {
        if (is_success(code)) return;
        const std::string error = last_error(connection_);
        if (const char* refusal = session_ ? session_->take_refusal() : nullptr;
            refusal && primary_code(code) == SQLITE_ERROR)
            throw CommandError(refusal);
        if (!(session_ ? session_->blames_data(code, error) : is_caused_by_data(code, error)))
            fail(code, error);
        if (cached_) {
            // After a change of the schema, SQLite prepares a statement again when it runs. If that
            // has failed, the exception must be the one that a replica without the cache gets.
            const char* sql = cached_.key().c_str();
            prepare_next(sql);
        }
        if (primary_code(code) == SQLITE_FULL)
            throw NodeSqliteConstraint("SQLite: a table with AUTOINCREMENT has run out of rowids");
        throw NodeSqliteConstraint(error);
    }

    [[noreturn]] void fail(int code, const std::string& error) const {
        if (primary_code(code) == SQLITE_CONSTRAINT) require_ok(connection_, code);
        if (!is_local_failure(connection_, code)) throw CommandError(error);
        if (session_)
            session_->faults().on_host_error(std::make_exception_ptr(std::runtime_error(error)));
        else
            SqliteFileWatch::throw_if_in_command(error);
        throw std::runtime_error(error);
    }

    template <class T>
    void require_fit(int column) const {
        if (column_fits<T>(handle(), column) || (session_ && session_->is_in_lenient_command()))
            return;
        throw NodeSqliteConstraint(
            std::string("a number does not fit the type that it is read as: ") +
            sqlite3_sql(handle()));
    }

    bool is_null(int column) const {
        if (column >= sqlite3_column_count(handle()))
            throw std::logic_error(std::string("too few columns: ") + sqlite3_sql(handle()));
        return sqlite3_column_type(handle(), column) == SQLITE_NULL;
    }

    /// SQLite would bind a null pointer as NULL.
    static const char* data_of(std::string_view text) { return text.empty() ? "" : text.data(); }

    template <class T>
    int bind(int number, const std::optional<T>& value) {
        return value ? bind(number, *value) : bind(number, std::nullopt);
    }
    template <class T>
    int bind(int number, [[maybe_unused]] const T& value) {
        if constexpr (std::is_same_v<T, std::nullopt_t> || std::is_null_pointer_v<T>) {
            return sqlite3_bind_null(handle(), number);
        } else if constexpr (std::is_floating_point_v<T>) {
            return sqlite3_bind_double(handle(), number, static_cast<double>(value));
        } else if constexpr (IsSqliteInteger<T>) {
            return sqlite3_bind_int64(handle(), number, detail::to_sqlite_integer(value));
        } else if constexpr (std::is_same_v<T, NodeSqliteBlob>) {
            return sqlite3_bind_blob64(handle(), number, data_of(value.bytes), value.bytes.size(),
                                       SQLITE_STATIC);
        } else {
            static_assert(std::is_convertible_v<const T&, std::string_view>,
                          "little_raft: an SQL parameter must be a number, a string, a "
                          "NodeSqliteBlob or a std::optional");
            const std::string_view text = value;
            return sqlite3_bind_text64(handle(), number, data_of(text), text.size(), SQLITE_STATIC,
                                       SQLITE_UTF8);
        }
    }

    sqlite3* connection_;
    SqliteSession* session_;
    PreparedStatement statement_;  // It is empty if the statement is in `cached_`.
    SqliteStatementCache::Entry cached_;
};

}  // namespace node::detail
}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SQLITE_STATEMENT_HPP
