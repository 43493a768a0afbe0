// The pragmas that change what a statement does. A rollback does not undo them, but a restart does,
// so replicas would differ if a failed command left one of them changed.
#ifndef LITTLE_RAFT_NODE_SQLITE_PRAGMAS_HPP
#define LITTLE_RAFT_NODE_SQLITE_PRAGMAS_HPP

#include <map>

#include "sqlite_limits.hpp"

namespace little_raft::node::detail {

/// Their values at one moment.
class SqlitePragmas {
 public:
    explicit SqlitePragmas(sqlite3* connection) : connection_(connection) {
        for (const char* name :
             {"automatic_index", "case_sensitive_like", "ignore_check_constraints",
              "legacy_alter_table", "query_only", "recursive_triggers", "reverse_unordered_selects",
              "trusted_schema", "writable_schema"})
            values_[name] = value_of(name);
    }

    void restore() const {
        for (const auto& [name, value] : values_) {
            if (value_of(name) == value) continue;
            const std::string set = std::string("PRAGMA ").append(name).append("=").append(value);
            if (sqlite3_exec(connection_, set.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK)
                throw ReplicaFault(last_error(connection_));
        }
    }

 private:
    std::string value_of(const std::string& name) const {
        // That pragma can only be set.
        const std::string query =
            name == "case_sensitive_like" ? "SELECT 'a' NOT LIKE 'A' IS 1" : "PRAGMA " + name;
        const auto rows = first_column_of(connection_, query.c_str());
        return rows.empty() ? "" : rows[0];
    }

    sqlite3* connection_;
    std::map<std::string, std::string> values_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_PRAGMAS_HPP
