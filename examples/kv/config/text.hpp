// Text as people type it: blanks, numbers and lists.
#ifndef KV_TEXT_HPP
#define KV_TEXT_HPP

#include <charconv>
#include <vector>

#include "little_raft/node/util/text_file.hpp"

namespace kv {

namespace node = little_raft::node;
using node::detail::blank_size, node::detail::ends_with_blank, node::detail::is_legible,
    node::detail::is_utf8, node::detail::to_secret, node::detail::to_text, node::detail::trim_back;

inline std::string_view trim_front(std::string_view text) {
    while (std::size_t size = blank_size(text)) text.remove_prefix(size);
    return text;
}

inline std::string_view trim(std::string_view text) { return trim_front(trim_back(text)); }

/// A whole number from 0 on, whatever blanks and zeros it begins with: 100, 0100, 1_000, 0x64.
inline std::optional<std::uint64_t> to_number(std::string_view text) {
    std::string digits(trim(text));
    if (digits.starts_with('+')) digits.erase(0, 1);
    bool is_hex = digits.starts_with("0x") || digits.starts_with("0X");
    if (is_hex) digits.erase(0, 2);
    std::erase(digits, '_');
    std::uint64_t value = 0;
    const char* end = digits.data() + digits.size();
    auto [at, error] = std::from_chars(digits.data(), end, value, is_hex ? 16 : 10);
    return error == std::errc() && at == end ? std::optional(value) : std::nullopt;
}

using node::detail::to_words;

}  // namespace kv

#endif  // KV_TEXT_HPP
