// Keys and values in SQLite, as the machine of a Node. See ../guide/node_databases.md.
#pragma once

#include "little_raft_node.hpp"
#include "little_raft_node_sqlite.hpp"

class SqliteStore : public little_raft::NodeSqlite {
 public:
    struct Command {
        enum Kind { put, append, erase } kind = put;
        std::string key, value;
    };

    SqliteStore() : NodeSqlite({.schema = schema}) {}

    /// Returns the new length of the value.
    std::size_t apply(const Command& command, const little_raft::NodeApplyContext& context) {
        std::string value;
        if (command.kind == Command::put) value = command.value;
        if (command.kind == Command::append) value = get(command.key) + command.value;

        write(context, [&](auto& sql) { set(sql, command.key, value); });
        return value.size();
    }

    /// Empty if there is no such key.
    std::string get(const std::string& key) const {
        return db().value("SELECT value FROM entries WHERE key = ?", Blob{key}).value_or("");
    }

 protected:  // For version_2/machine.hpp.
    /// An empty value removes the key.
    static void set(little_raft::NodeSqliteConnection& sql, const std::string& key,
                    const std::string& value) {
        if (value.empty()) {
            sql.run("DELETE FROM entries WHERE key = ?", Blob{key});
            return;
        }
        sql.run(
            "INSERT INTO entries (key, value) VALUES (?, ?) "
            "ON CONFLICT (key) DO UPDATE SET value = excluded.value",
            Blob{key}, Blob{value});
    }

 private:
    static constexpr const char* schema =
        "CREATE TABLE IF NOT EXISTS entries (key BLOB PRIMARY KEY, value BLOB NOT NULL)";
};
