// Opens or creates an SQLite database for NodeSqlite.
#ifndef LITTLE_RAFT_NODE_SQLITE_OPENING_HPP
#define LITTLE_RAFT_NODE_SQLITE_OPENING_HPP

#include <algorithm>
#include <functional>

#include "sqlite_connection.hpp"  // IWYU pragma: export
#include "sqlite_transaction.hpp"

namespace little_raft {

/// What the constructor of NodeSqlite takes.
struct NodeSqliteSettings {
    /// The statements that fill a new database. They never run on an existing database, so a later
    /// change needs a migration. The table `raft` belongs to the adapter. They follow the rules of
    /// a command, and SQLite's clock stands at the Unix epoch while they run. If clients choose
    /// rowids, limit those with a CHECK constraint, because a very large one leaves few automatic
    /// ids.
    std::string schema = {};
    /// The name of the database's file. Snapshots and backups contain that name.
    std::string file = "store.db";
    /// Sets pragmas or adds functions, each time that the database opens. It must not write,
    /// because it also gets the read-only connection of each digest.
    std::function<void(NodeSqliteConnection&)> configure = {};
};

namespace node::detail {

/// A plain VACUUM renumbers implicit rowids, so the replicas would differ. VACUUM INTO keeps them.
/// The pages come back in one transaction, so a crash leaves the old or the new database.
inline void rewrite_through(const std::filesystem::path& copy, NodeSqliteConnection& db) {
    db.run("VACUUM INTO ?", copy.string());
    const NodeSqliteConnection source(copy, SQLITE_OPEN_READONLY);
    sqlite3_backup* backup = sqlite3_backup_init(db.handle(), "main", source.handle(), "main");
    if (!backup) require_ok(db.handle(), SQLITE_ERROR);
    constexpr int all_pages = -1;
    sqlite3_backup_step(backup, all_pages);
    require_ok(db.handle(), sqlite3_backup_finish(backup));
}

/// A checkpoint copies free pages too, so only auto_vacuum lets deletions free room. A database
/// that was created without it must be rewritten once. The database also works without the rewrite,
/// so a lack of room only postpones the rewrite to the next start.
inline void enable_auto_vacuum(NodeSqliteConnection& db, const std::filesystem::path& file) {
    namespace fs = std::filesystem;
    const fs::path scratch = file.string() + ".rewrite";
    fs::remove_all(scratch);  // A crash may have left it.
    constexpr int full_mode = 1;
    const auto is_enabled = [&] { return db.value<int>("PRAGMA auto_vacuum") == full_mode; };
    if (is_enabled()) return;
    db.run("PRAGMA auto_vacuum = FULL");
    constexpr std::uintmax_t copies_needed = 3;  // The rewrite takes two, and the log needs room.
    if (is_enabled() || fs::space(file).available < copies_needed * fs::file_size(file)) return;
    fs::create_directory(scratch);
    try {
        rewrite_through(scratch / "copy", db);
    } catch (const std::runtime_error&) {
        // A quota does not show in the free bytes.
        const int code = sqlite3_errcode(db.handle());
        if (code != SQLITE_FULL && code != SQLITE_CANTOPEN && code != SQLITE_IOERR) throw;
    }
    fs::remove_all(scratch);
    db.run("PRAGMA wal_checkpoint(TRUNCATE)");
}

inline bool has_rows(const NodeSqliteConnection& db) {
    const auto queries = db.rows<std::string>(
        R"(SELECT printf('SELECT 1 FROM "%w"', name) FROM sqlite_master WHERE type = 'table')");
    return std::any_of(queries.begin(), queries.end(),
                       [&](const auto& query) { return db.value(std::get<0>(query)).has_value(); });
}

/// Unlike other errors of open(), a mistake in the settings is not cured by a rebuild.
inline void run_schema(NodeSqliteConnection& db, const std::string& schema) try {
    db.run_script(schema);
} catch (const CommandError& error) {
    throw UnsafeDatabaseSettings(std::string("in NodeSqliteSettings::schema: ") + error.what());
}

/// Leaves the table `raft` with exactly one row. Safety: if the position were overlooked, the log
/// would be applied a second time.
inline void create_tables_if_new(NodeSqliteConnection& db, const std::string& schema) {
    constexpr const char* unknown_position =
        "cannot determine the position of the existing database: NodeSqlite expects it in the only "
        "row of the table raft (id, position)";
    // Each replica creates its own database, so the schema must be as deterministic as a command.
    const SqliteSession::Command command(session_of(db), {.number = 1});
    SqliteTransaction transaction(db);
    if (!db.value("SELECT name FROM sqlite_master WHERE name = 'raft'")) {
        // A program without the adapter may have been killed after creating some empty tables.
        if (has_rows(db)) throw std::runtime_error(unknown_position);
        run_schema(db, schema);
        db.run("CREATE TABLE raft (id INTEGER PRIMARY KEY, position BLOB)");
    }
    const int rows = db.value<int>("SELECT count(*) FROM raft").value();
    if (rows > 1) throw std::runtime_error(unknown_position);
    if (rows == 0) db.run("INSERT INTO raft (id, position) VALUES (1, '')");
    transaction.commit();
}

inline NodeSqliteConnection open_sqlite(const std::filesystem::path& directory,
                                        const NodeSqliteSettings& settings) try {
    const std::filesystem::path file = directory / settings.file;
    if (!std::filesystem::exists(file) && !std::filesystem::is_empty(directory))
        throw std::runtime_error("NodeSqliteSettings::file is " + settings.file +
                                 ", but the existing database has a different file name");
    if (sqlite3_threadsafe() == 0)
        throw UnsafeDatabaseSettings("NodeSqlite requires a thread-safe build of SQLite");
    NodeSqliteConnection db(file, WithSqliteSession{});
    // A power loss may take the last commits, but corrupts nothing. The node's log repeats them.
    db.run("PRAGMA synchronous = NORMAL");
    // The WAL grows during a copy, and would otherwise keep that size.
    constexpr int wal_bytes_kept = 4 << 20;
    db.run("PRAGMA journal_size_limit = " + std::to_string(wal_bytes_kept));
    if (settings.configure) settings.configure(db);
    if (has_page_limit(db.handle())) throw UnsafeDatabaseSettings(page_limit_refusal);
    enable_auto_vacuum(db, file);
    if (db.value("PRAGMA journal_mode = WAL") != "wal" ||
        db.value("PRAGMA locking_mode") != "normal")
        throw UnsafeDatabaseSettings(
            "NodeSqlite needs journal_mode = WAL and locking_mode = NORMAL");
    create_tables_if_new(db, settings.schema);
    return db;
} catch (const std::logic_error& mistake) {
    throw UnsafeDatabaseSettings(mistake.what());
} catch (const SqliteHookFault& mistake) {
    throw UnsafeDatabaseSettings(mistake.what());
}

}  // namespace node::detail
}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SQLITE_OPENING_HPP
