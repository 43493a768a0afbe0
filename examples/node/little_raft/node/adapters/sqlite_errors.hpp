// SQLite's errors as exceptions, sorted by whether all replicas meet them alike.
#ifndef LITTLE_RAFT_NODE_SQLITE_ERRORS_HPP
#define LITTLE_RAFT_NODE_SQLITE_ERRORS_HPP

#include <sqlite3.h>

#include <stdexcept>
#include <string>

#include "../api/command_faults.hpp"

static_assert(SQLITE_VERSION_NUMBER >= 3'038'000,
              "little_raft: NodeSqlite requires SQLite 3.38 or later");

namespace little_raft {

/// A statement has failed because of its data: it has violated a constraint, or met malformed JSON,
/// an invalid full-text query, an integer overflow, or a value of the wrong type or size. That
/// happens on all replicas alike, so it fails only the command. Catch it to return an answer
/// instead.
struct NodeSqliteConstraint : node::detail::CommandError {
    using CommandError::CommandError;
};

namespace node::detail {

inline constexpr const char* change_outside_write =
    "the database may change only within the transaction of write()";

inline int primary_code(int code) { return code & 0xff; }

/// ALTER TABLE reads the whole schema, and reports any failure to do so as an SQLITE_ERROR.
inline bool hides_local_failure(std::string_view error) {
    if (!error.starts_with("SQLite: error in ")) return false;
    for (const char* cause : {"vtable constructor failed", sqlite3_errstr(SQLITE_IOERR),
                              sqlite3_errstr(SQLITE_CORRUPT), sqlite3_errstr(SQLITE_NOMEM)})
        if (error.find(cause) != error.npos) return true;
    return false;
}

/// Whether the data has caused this error of a statement that was prepared successfully.
inline bool is_caused_by_data(int code, std::string_view error) {
    const int primary = primary_code(code);
    return (primary == SQLITE_ERROR && !hides_local_failure(error)) || primary == SQLITE_MISMATCH ||
           primary == SQLITE_TOOBIG;
}

inline bool has_unfinished_statement(sqlite3* connection) {
    for (sqlite3_stmt* at = nullptr; (at = sqlite3_next_stmt(connection, at));)
        if (sqlite3_stmt_busy(at) != 0) return true;
    return false;
}

inline bool is_success(int code) {
    return code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE;
}

inline std::string last_error(sqlite3* connection) {
    return std::string("SQLite: ") + sqlite3_errmsg(connection);
}

/// Whether the connection's last result may strike one replica alone, as a failing disk or a lack
/// of memory does. So does the lock of a statement that a read has left unfinished.
inline bool is_local_failure(sqlite3* connection, int code) {
    if (is_success(code)) return false;
    const int primary = primary_code(code);
    if (primary == SQLITE_LOCKED) return has_unfinished_statement(connection);
    const bool is_caused_by_program =
        primary == SQLITE_AUTH || primary == SQLITE_RANGE || primary == SQLITE_MISUSE;
    return !is_caused_by_data(code, last_error(connection)) && primary != SQLITE_CONSTRAINT &&
           !is_caused_by_program;
}

/// Throws the connection's last error unless `code` reports a success.
inline void require_ok(sqlite3* connection, int code) {
    if (is_success(code)) return;
    if (sqlite3_extended_errcode(connection) == SQLITE_CONSTRAINT_COMMITHOOK)
        throw std::logic_error(change_outside_write);
    if (primary_code(code) == SQLITE_CONSTRAINT) throw NodeSqliteConstraint(last_error(connection));
    throw std::runtime_error(last_error(connection));
}

}  // namespace node::detail
}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SQLITE_ERRORS_HPP
