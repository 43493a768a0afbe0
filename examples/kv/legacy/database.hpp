// Just enough of SQLite for raft_db.hpp.
#ifndef KV_DATABASE_HPP
#define KV_DATABASE_HPP

#include <sqlite3.h>

#include "little_raft/node/storage/files.hpp"

namespace kv {

using little_raft::node::DiskError;

/// A SQLite database and its statements. Each throws what goes wrong.
class Database {
 public:
    explicit Database(const std::string& path) : path_(path) {
        int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
        check(sqlite3_open_v2(path.c_str(), &db_, flags, nullptr));
        sqlite3_busy_timeout(db_, 5000);  // Somebody may look at it with sqlite3.
    }
    Database(const Database&) = delete;
    ~Database() { sqlite3_close_v2(db_); }

    const std::string& path() const { return path_; }
    void run(const char* sql) { check(sqlite3_exec(db_, sql, nullptr, nullptr, nullptr)); }

    class Statement {
     public:
        Statement(Database& db, const char* sql) : db_(db) {
            db_.check(sqlite3_prepare_v2(db_.db_, sql, -1, &statement_, nullptr));
        }
        Statement(const Statement&) = delete;
        ~Statement() { sqlite3_finalize(statement_); }

        /// Binds values to the statement's places and runs it. True: there is a row to read.
        bool operator()(auto... values) {
            sqlite3_reset(statement_);
            [[maybe_unused]] int place = 0;
            (bind(++place, values), ...);
            return step();
        }
        /// Goes on to the next row. A statement that is through lets go of the database.
        bool step() {
            int result = sqlite3_step(statement_);
            if (result == SQLITE_ROW) return true;
            if (result != SQLITE_DONE) db_.check(result);
            db_.check(sqlite3_reset(statement_));
            return false;
        }
        bool is_null(int column) const {
            return sqlite3_column_type(statement_, column) == SQLITE_NULL;
        }
        std::uint64_t number(int column) const {
            return static_cast<std::uint64_t>(sqlite3_column_int64(statement_, column));
        }
        std::string bytes(int column) const {
            const void* data = sqlite3_column_blob(statement_, column);
            auto size = static_cast<std::size_t>(sqlite3_column_bytes(statement_, column));
            return data ? std::string(static_cast<const char*>(data), size) : std::string();
        }

     private:
        void bind(int place, std::uint64_t value) {
            db_.check(sqlite3_bind_int64(statement_, place, static_cast<sqlite3_int64>(value)));
        }
        void bind(int place, std::string_view bytes) {
            db_.check(sqlite3_bind_blob64(statement_, place, bytes.data(), bytes.size(), nullptr));
        }

        Database& db_;
        sqlite3_stmt* statement_ = nullptr;
    };

 private:
    void check(int result) {
        if (result == SQLITE_OK) return;
        std::string text = path_ + ": " + (db_ ? sqlite3_errmsg(db_) : sqlite3_errstr(result));
        int cause = db_ ? sqlite3_system_errno(db_) : 0;
        if (cause != 0) text += std::string(" (") + std::strerror(cause) + ")";
        throw DiskError(text);
    }

    std::string path_;
    sqlite3* db_ = nullptr;
};

}  // namespace kv

#endif  // KV_DATABASE_HPP
