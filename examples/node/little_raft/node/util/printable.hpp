// Text that came from elsewhere, for logs.
#ifndef LITTLE_RAFT_NODE_PRINTABLE_HPP
#define LITTLE_RAFT_NODE_PRINTABLE_HPP

#include <string>
#include <string_view>

namespace little_raft::node::detail {

inline std::string to_hex(std::string_view bytes) {
    static constexpr std::string_view digits = "0123456789abcdef";
    std::string result;
    for (char c : bytes) {
        auto byte = static_cast<unsigned char>(c);
        result += {digits[byte >> 4], digits[byte & 15]};
    }
    return result;
}

/// The first `max` bytes, with \xNN for all that is not a printable ASCII character. Safety:
/// nobody can begin a line of the log, or send commands to a terminal that shows it.
inline std::string printable(std::string_view text, std::size_t max = 255) {
    std::string result;
    for (char c : text.substr(0, max))
        if (c >= ' ' && c <= '~' && c != '\\')
            result += c;
        else
            result += "\\x" + to_hex({&c, 1});
    return result;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PRINTABLE_HPP
