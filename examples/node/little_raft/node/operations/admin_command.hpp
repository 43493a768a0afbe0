// What `--admin` asks a running replica, and how that travels through its socket.
//
// The request is the format and the command's words, each followed by a zero byte, and one more
// zero byte. A line with a timeout in milliseconds may follow in the same write.
// The response is lines, whose first character says what the rest is for. A
// client skips the kinds of lines that it does not know.
#ifndef LITTLE_RAFT_NODE_ADMIN_COMMAND_HPP
#define LITTLE_RAFT_NODE_ADMIN_COMMAND_HPP

#include <stdexcept>

#include "../cluster/outcome.hpp"
#include "../util/numbers.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

struct AdminCommand {
    enum Verb {
        status,
        add,
        remove,
        transfer,
        backup,
        verify,
        release_version,
        snapshot
    } verb = status;
    Member member = {};
    std::string file = {};
    std::optional<Duration> timeout = {};  ///< The client's --change-timeout sets it.

    /// Whether its duration grows with the size of the state.
    bool is_long() const {
        return verb == add || verb == backup || verb == verify || verb == snapshot;
    }
    bool has_change_timeout() const { return is_long() || verb == remove; }

    /// This lists only the commands that kv_server has, too.
    static constexpr const char* usage =
        "status, add ID ADDRESS [learner], remove ID, transfer ID or backup FILE";

    /// Returns nothing unless the words are a valid command. Client and replica both call this.
    static std::optional<AdminCommand> parse(const std::vector<std::string>& words) {
        auto is = [&](const char* name, std::size_t count) {
            return words.size() == count && words[0] == name;
        };
        if (std::count(words.begin(), words.end(), "") > 0) return std::nullopt;
        if (is("status", 1)) return AdminCommand{status};
        if (is("verify", 1)) return AdminCommand{verify};
        if (is("release-version", 1)) return AdminCommand{release_version};
        if (is("snapshot", 1)) return AdminCommand{snapshot};
        if (is("backup", 2)) return AdminCommand{.verb = backup, .file = words[1]};
        const ReplicaId id{words.size() > 1 ? to_positive(words[1]).value_or(0) : 0};
        if (id.value == 0) return std::nullopt;
        if (is("remove", 2)) return AdminCommand{.verb = remove, .member = {id}};
        if (is("transfer", 2)) return AdminCommand{.verb = transfer, .member = {id}};
        if (is("add", 3) || (is("add", 4) && words[3] == "learner"))
            return AdminCommand{
                .verb = add,
                .member = {.id = id, .address = words[2], .learner = words.size() == 4}};
        return std::nullopt;
    }
};

namespace admin_protocol {

inline constexpr std::string_view request_end{"\0\0", 2};
inline constexpr std::string_view as_text = "text", as_json = "json";

enum Line : char {
    output = 'o',
    progress = 'p',
    still_there = '.',
    exit_status = 'x',
    backup_checksum = 'b'
};

inline std::string timeout_line(Duration timeout) {
    return std::to_string(timeout / std::chrono::milliseconds(1)) + '\n';
}
inline std::optional<Duration> parse_timeout_line(std::string_view line) {
    if (!line.ends_with('\n')) return std::nullopt;
    line.remove_suffix(1);
    const auto count = to_positive(line, Duration::max() / std::chrono::milliseconds(1));
    if (!count) return std::nullopt;
    return std::chrono::milliseconds(*count);
}

inline constexpr int mistake_status = 2;
inline int exit_status_of(Outcome::Kind kind) {
    constexpr int statuses[] = {0, 1, 3, 4};
    return statuses[kind];
}

}  // namespace admin_protocol

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ADMIN_COMMAND_HPP
