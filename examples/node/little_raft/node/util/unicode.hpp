// UTF-8 and UTF-16. This does not use iconv, whose modules are missing from small containers. Any
// thread may call these functions.
#ifndef LITTLE_RAFT_NODE_UNICODE_HPP
#define LITTLE_RAFT_NODE_UNICODE_HPP

#include <bit>
#include <optional>
#include <string>
#include <string_view>

#include "little_raft.hpp"

namespace little_raft::node::detail {

inline bool is_high_surrogate(char32_t code) { return code >= 0xd800 && code < 0xdc00; }
inline bool is_low_surrogate(char32_t code) { return code >= 0xdc00 && code < 0xe000; }
inline bool is_character(char32_t code) {
    return code <= 0x10ffff && !is_high_surrogate(code) && !is_low_surrogate(code);
}

inline std::size_t utf8_size(char32_t code) {
    if (code < 0x80) return 1;
    if (code < 0x800) return 2;
    return code < 0x10000 ? 3 : 4;
}

inline void append_utf8(std::string& text, char32_t code) {
    constexpr char32_t first_bits[] = {0x00, 0xc0, 0xe0, 0xf0};
    std::size_t following = utf8_size(code) - 1;
    text += static_cast<char>(first_bits[following] | code >> 6 * following);
    while (following-- > 0) text += static_cast<char>(0x80 | (code >> 6 * following & 0x3f));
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

/// Converts UTF-16 to UTF-8; nothing if it is not valid. `high` is the place of the higher byte in
/// each pair, 0 or 1.
inline std::optional<std::string> from_utf16(std::string_view bytes, std::size_t high) {
    if (bytes.size() % 2 != 0) return std::nullopt;
    auto take_unit = [&] {
        const char32_t upper = static_cast<unsigned char>(bytes[high]);
        const char32_t lower = static_cast<unsigned char>(bytes[1 - high]);
        bytes.remove_prefix(2);
        return upper << 8 | lower;
    };
    std::string text;
    while (!bytes.empty()) {
        char32_t code = take_unit();
        if (detail::is_high_surrogate(code) && !bytes.empty()) {
            const char32_t low = take_unit();
            if (!detail::is_low_surrogate(low)) return std::nullopt;
            code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
        }
        if (!detail::is_character(code)) return std::nullopt;
        detail::append_utf8(text, code);
    }
    return text;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_UNICODE_HPP
