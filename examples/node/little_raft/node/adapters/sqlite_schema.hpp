// The digest by which a data directory recognizes an edited NodeSqliteSettings::schema.
#ifndef LITTLE_RAFT_NODE_SQLITE_SCHEMA_HPP
#define LITTLE_RAFT_NODE_SQLITE_SCHEMA_HPP

#include "../codec/digest.hpp"

namespace little_raft::node::detail {

/// Leaves out comments, and whitespace outside quotes. This is a stored format, and never 0.
inline std::uint64_t digest_sql(std::string_view sql) {
    // Removes the text up to the next `end` after the opening characters, and returns it.
    const auto take_through = [&sql](std::size_t opening, std::string_view end) {
        const std::size_t found = sql.find(end, opening);
        const std::string_view taken = found == sql.npos ? sql : sql.substr(0, found + end.size());
        sql.remove_prefix(taken.size());
        return taken;
    };
    constexpr std::string_view quotes = "'\"`", whitespace = " \t\n\f\r";
    std::string kept;
    while (!sql.empty()) {
        const char next = sql.front();
        if (sql.starts_with("--")) {
            take_through(2, "\n");
        } else if (sql.starts_with("/*")) {
            take_through(2, "*/");
        } else if (next == '[') {
            kept += take_through(1, "]");
        } else if (quotes.find(next) != quotes.npos) {
            kept += take_through(1, {&next, 1});
        } else {
            if (whitespace.find(next) == whitespace.npos) kept += next;
            sql.remove_prefix(1);
        }
    }
    return Digest().add_mixed_bytes(kept).value() | 1;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SQLITE_SCHEMA_HPP
