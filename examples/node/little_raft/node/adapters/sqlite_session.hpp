// What the connection of a NodeSqlite has beyond any other connection.
#ifndef LITTLE_RAFT_NODE_SQLITE_SESSION_HPP
#define LITTLE_RAFT_NODE_SQLITE_SESSION_HPP

#include "sqlite_authorizer.hpp"
#include "sqlite_functions.hpp"
#include "sqlite_pragmas.hpp"
#include "sqlite_vfs.hpp"

namespace little_raft::node::detail {

struct WithSqliteSession {};

/// It belongs to the thread that has the machine. A command is strict from cluster version 6 on.
class SqliteSession {
 public:
    /// Spans a command, timer or migration, and may be nested. It does nothing for an import.
    class Command {
     public:
        Command(SqliteSession& session, const NodeApplyContext& context)
            : clock_(context.number == 0 ? std::nullopt : std::optional(context.time)),
              session_(session),
              is_outermost_(context.number != 0 && !session.command_) {
            if (is_outermost_)
                session_.begin_command(context.cluster_version >= version_of_strict_commands);
        }
        Command(const Command&) = delete;
        ~Command() {
            if (is_outermost_) session_.end_command();
        }

     private:
        SqliteClock clock_;
        SqliteSession& session_;
        bool is_outermost_;
    };

    /// Spans the statements between BEGIN and the end of the transaction.
    class Transaction {
     public:
        explicit Transaction(SqliteSession& session) : session_(session) {
            session_.rowids_.begin_transaction();
            session_.last_failure_.clear();
            session_.has_seen_rollback_ = false;
            session_.is_in_transaction_ = true;
        }
        Transaction(const Transaction&) = delete;
        ~Transaction() {
            session_.notice_raw_failure();
            session_.is_in_transaction_ = false;
        }

     private:
        SqliteSession& session_;
    };

    explicit SqliteSession(std::shared_ptr<sqlite3> connection)
        : connection_(std::move(connection)) {
        DeterministicSql::install(connection_.get());
        // SQLite's test interface is not stable, so each start checks that it works.
        if (!time_zone_.works())
            throw UnsafeDatabaseSettings(
                "NodeSqlite requires SQLite 3.38 or later, built without SQLITE_UNTESTABLE and "
                "SQLITE_OMIT_LOCALTIME, and no other code may use SQLITE_TESTCTRL_LOCALTIME_FAULT");
    }
    SqliteSession(const SqliteSession&) = delete;

    sqlite3* connection() const { return connection_.get(); }
    SqliteStatementCache& cache() { return cache_; }
    SqliteAuthorizer& authorizer() { return authorizer_; }
    CommandFaults& faults() { return faults_; }

    bool is_in_lenient_command() const { return command_ && !is_strict(); }

    /// Throws if the transaction can no longer be committed as a whole, even though the machine
    /// may have caught the error that has spoiled it.
    void require_sound_transaction() {
        notice_raw_failure();
        if (is_strict() && is_rolled_back()) throw_rollback();
        require_allowed_rowids(/*is_between_statements=*/false);
    }
    void require_allowed_rowids(bool is_between_statements) {
        if (!is_in_transaction_ || !is_strict()) return;
        rowids_.check();
        if (is_between_statements) rowids_.forget_cleared_tables();
    }

    /// Outside a transaction, the commit hook does this.
    void refuse_change_between_writes(sqlite3_stmt* statement) const {
        if (authorizer_.is_between_writes && sqlite3_stmt_readonly(statement) == 0)
            throw std::logic_error(std::string(change_outside_write) +
                                   ", and VACUUM or a checkpoint must come before the first write");
    }

    /// Safety: without the hook, the command may have used this host's time zone.
    void require_time_zone_hook() const {
        if (is_strict() && !time_zone_.works())
            throw SqliteHookFault(
                "other code in this process has replaced the callback that NodeSqlite sets with "
                "SQLITE_TESTCTRL_LOCALTIME_FAULT; if that is a library with NodeSqlite 0.8.0, "
                "rebuild it with this release");
    }

    /// Called after each step of the adapter's statements, whose errors it judges by itself.
    void on_step() { has_seen_rollback_ |= is_rolled_back(); }

    /// The connection remembers its last result. That shows a failure of a call through handle(),
    /// even if the machine has kept the pointer or a prepared statement from earlier.
    void notice_raw_failure() noexcept {
        if (!command_) return;
        const int code = primary_code(sqlite3_errcode(connection_.get()));
        if (code == SQLITE_NOMEM || code == SQLITE_CORRUPT || code == SQLITE_IOERR)
            faults_.on_host_error(
                std::make_exception_ptr(std::runtime_error(last_error(connection_.get()))));
    }

    /// Gives the pragmas the values that they had when the command began.
    void restore_pragmas() {
        notice_raw_failure();
        if (command_ && authorizer_.has_seen_pragma) pragmas_->restore();
    }

    /// Returns why a function has refused to run since the last call, or null.
    const char* take_refusal() { return is_strict() ? command_->sql->take_refusal() : nullptr; }

    /// Whether the data has caused this failure of a statement that was prepared successfully.
    bool blames_data(int code, const std::string& error) {
        last_failure_ = " (" + error + ")";
        if (primary_code(code) != SQLITE_FULL) return is_caused_by_data(code, error);
        // Only the watch can rule out a full disk.
        if (!SqliteFileWatch::is_active()) return false;
        faults_.rethrow_host_error();
        return has_run_out_of_rowids(connection_.get());
    }

 private:
    struct RunningCommand {
        RunningCommand(CommandFaults& faults, sqlite3* connection)
            : scope(faults), files(&faults), had_foreign_keys(enforces_foreign_keys(connection)) {}

        CommandFaults::Scope scope;
        SqliteFileWatch files;
        bool had_foreign_keys;
        std::optional<DeterministicSql> sql;  // Only a strict command has it.
    };

    bool is_strict() const { return command_ && command_->sql; }

    bool is_rolled_back() const {
        return is_in_transaction_ && sqlite3_get_autocommit(connection_.get()) != 0;
    }

    /// Safety: SQLite also rolls back after an interrupt or a lack of memory, on one replica alone.
    /// SQLITE_FULL needs no such care, because the watch sees a full disk.
    [[noreturn]] void throw_rollback() {
        const int code = sqlite3_extended_errcode(connection_.get());
        has_seen_rollback_ |= code == SQLITE_FULL || (primary_code(code) == SQLITE_CONSTRAINT &&
                                                      code != SQLITE_CONSTRAINT_COMMITHOOK);
        if (!has_seen_rollback_)
            throw ReplicaFault(
                "a call through handle() has rolled back the transaction of write() for an unknown "
                "reason");
        throw NodeSqliteConstraint("the transaction of write() has been rolled back" +
                                   last_failure_);
    }

    void begin_command(bool is_strict_command) {
        if (authorizer_.has_seen_pragma) pragmas_.emplace(connection_.get());
        authorizer_.has_seen_pragma = false;
        // This clears the last result, which may be the failure of a read.
        sqlite3_exec(connection_.get(), "", nullptr, nullptr, nullptr);
        command_.emplace(faults_, connection_.get());
        authorizer_.refuses_page_limit = is_strict_command;
        if (!is_strict_command) return;
        command_->sql.emplace(connection_.get());
        sqlite3_set_last_insert_rowid(connection_.get(), 0);
    }

    /// An exception may have skipped the statement that turns foreign keys on again. A restart
    /// would turn them on, so every replica must.
    void end_command() {
        notice_raw_failure();
        enforce_foreign_keys(connection_.get(), command_->had_foreign_keys);
        authorizer_.refuses_page_limit = true;
        command_.reset();
    }

    std::shared_ptr<sqlite3> connection_;
    SqliteTimeZoneHook time_zone_;
    CommandFaults faults_;
    SqliteStatementCache cache_;
    SqliteAuthorizer authorizer_{connection_.get(), cache_};
    SqliteRowidGuard rowids_{connection_.get()};
    std::optional<RunningCommand> command_;
    std::optional<SqlitePragmas> pragmas_;  // As they were when the last command began.
    std::string last_failure_;
    bool is_in_transaction_ = false, has_seen_rollback_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_SESSION_HPP
