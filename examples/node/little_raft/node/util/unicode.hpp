// Validation of UTF-8. Any thread may call these functions.
#ifndef LITTLE_RAFT_NODE_UNICODE_HPP
#define LITTLE_RAFT_NODE_UNICODE_HPP

#include <bit>
#include <string>
#include <string_view>

#include "little_raft.hpp"

namespace little_raft::node::detail {

inline bool is_character(char32_t code) {
    return code < 0xd800 || (code >= 0xe000 && code <= 0x10ffff);
}

inline std::size_t utf8_size(char32_t code) {
    if (code < 0x80) return 1;
    if (code < 0x800) return 2;
    return code < 0x10000 ? 3 : 4;
}

/// Returns the size of the first character in bytes, or 0 if it is not valid UTF-8.
inline std::size_t first_utf8_size(std::string_view text) {
    LITTLE_RAFT_ASSERT(!text.empty(), "there is a character");
    const auto first = static_cast<unsigned char>(text[0]);
    const auto size = static_cast<std::size_t>(std::countl_one(first));
    if (size == 0) return 1;
    if (size == 1 || size > 4 || size > text.size()) return 0;
    char32_t code = first & (0x7fU >> size);
    for (const char byte : text.substr(1, size - 1)) {
        if ((byte & 0xc0) != 0x80) return 0;
        code = code << 6 | static_cast<char32_t>(byte & 0x3f);
    }
    return is_character(code) && utf8_size(code) == size ? size : 0;
}

inline bool is_utf8(const std::string& text) {
    for (std::string_view rest = text; !rest.empty();) {
        const std::size_t size = detail::first_utf8_size(rest);
        if (size == 0) return false;
        rest.remove_prefix(size);
    }
    return true;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_UNICODE_HPP
