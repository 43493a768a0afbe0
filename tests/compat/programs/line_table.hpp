// The base of the state machines that keep their lines in SQLite, without the adapter.
#pragma once

#include <sqlite3.h>

#include <filesystem>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "little_raft_node.hpp"

class LineTable {
 public:
    using NodeState = little_raft::NodeStateOnDisk;

    void open(const std::filesystem::path& directory) {
        sqlite3* opened = nullptr;
        const int code = sqlite3_open((directory / "table.db").c_str(), &opened);
        db_.reset(opened);
        require(code == SQLITE_OK);
        run("PRAGMA page_size = 512");
        run("PRAGMA journal_mode = WAL");
        run("PRAGMA synchronous = NORMAL");
        run("CREATE TABLE IF NOT EXISTS lines (id INTEGER PRIMARY KEY, line TEXT)");
        run("CREATE TABLE IF NOT EXISTS raft (id INTEGER PRIMARY KEY, position TEXT)");
    }
    void close() { db_.reset(); }
    std::string position() const {
        const auto rows = run("SELECT position FROM raft");
        return rows.empty() ? "" : rows[0];
    }
    void checkpoint(const std::filesystem::path& directory) {
        std::filesystem::create_directory(directory);
        run("VACUUM INTO ?", directory / "table.db");
    }

    std::uint64_t node_digest() const {
        std::uint64_t digest = 0;
        for (const std::string& line : all())
            for (const unsigned char c : line) digest = digest * 1'000'003 + c;
        return digest;
    }
    std::vector<std::string> all() const { return run("SELECT line FROM lines ORDER BY id"); }

 protected:
    /// Adds the lines to the open transaction, and commits it.
    void commit(const std::vector<std::string>& lines,
                const little_raft::NodeApplyContext& context) {
        for (const std::string& line : lines) run("INSERT INTO lines (line) VALUES (?)", line);
        run("REPLACE INTO raft VALUES (1, ?)", context.position());
        run("COMMIT");
    }

    /// Returns the first column.
    std::vector<std::string> run(const std::string& sql, const std::string& value = {}) const {
        sqlite3_stmt* statement = nullptr;
        require(sqlite3_prepare_v2(db_.get(), sql.c_str(), -1, &statement, nullptr) == SQLITE_OK);
        const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owner(statement,
                                                                          sqlite3_finalize);
        if (!value.empty()) sqlite3_bind_text(statement, 1, value.c_str(), -1, SQLITE_STATIC);
        std::vector<std::string> rows;
        int code = 0;
        while ((code = sqlite3_step(statement)) == SQLITE_ROW)
            rows.emplace_back(reinterpret_cast<const char*>(sqlite3_column_text(statement, 0)));
        require(code == SQLITE_DONE);
        return rows;
    }

 private:
    void require(bool is_well) const {
        if (!is_well) throw std::runtime_error(sqlite3_errmsg(db_.get()));
    }

    std::unique_ptr<sqlite3, int (*)(sqlite3*)> db_{nullptr, sqlite3_close};
};
