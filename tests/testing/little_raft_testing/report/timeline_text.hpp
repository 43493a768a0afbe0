// Text for a timeline. All text of a record may come from a user's types, so all of it is escaped,
// whatever its bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "little_raft.hpp"

namespace little_raft::testing::detail {

inline constexpr std::size_t timeline_letters = 400;  ///< The limit for a single text.

namespace timeline {

/// Concatenates strings and numbers.
template <class... Parts>
std::string text_of(const Parts&... parts) {
    std::string text;
    auto add = [&text](const auto& part) {
        if constexpr (std::is_arithmetic_v<std::remove_cvref_t<decltype(part)>>) {
            text += std::to_string(part);
        } else {
            text += part;
        }
    };
    (add(parts), ...);
    return text;
}

/// The length in bytes of the UTF-8 character at `at`, or 0 if it is invalid or not allowed in HTML
/// and XML.
inline std::size_t character_at(std::string_view text, std::size_t at) {
    auto byte = [&](std::size_t i) -> unsigned {
        return at + i < text.size() ? static_cast<unsigned char>(text[at + i]) : 0U;
    };
    const unsigned first = byte(0);
    if (first < 0x80) return (first >= 0x20 && first != 0x7f) || first == '\n' ? 1 : 0;
    if (first < 0xc2 || first > 0xf4) return 0;
    const std::size_t length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
    unsigned code = first & (0x7fU >> length);
    for (std::size_t i = 1; i < length; ++i) {
        if ((byte(i) & 0xc0) != 0x80) return 0;
        code = code << 6 | (byte(i) & 0x3f);
    }
    const bool too_long = code < (length == 4 ? 0x10000U : length == 3 ? 0x800U : 0x80U);
    const bool surrogate = code >= 0xd800 && code <= 0xdfff;
    const bool control = code < 0xa0 || (code & 0xfffe) == 0xfffe;
    return too_long || surrogate || control || code > 0x10ffff ? 0 : length;
}

/// Escapes text for element content and attributes, in both HTML and XML. Text that is longer than
/// `most` characters is cut off with an ellipsis.
inline std::string escaped(std::string_view text, std::size_t most = timeline_letters) {
    static constexpr std::string_view special = "&<>\"'";
    static constexpr const char* instead[] = {"&amp;", "&lt;", "&gt;", "&#34;", "&#39;"};
    std::string result;
    std::size_t count = 0;
    for (std::size_t at = 0; at < text.size(); ++count) {
        const std::size_t length = character_at(text, at);
        if (count + 1 >= most && at + std::max<std::size_t>(length, 1) < text.size()) {
            return result + "&#8230;";
        }
        const std::size_t which = special.find(text[at]);
        if (length == 0) {
            result += "&#65533;";
        } else if (which != std::string_view::npos) {
            result += instead[which];
        } else {
            result += text.substr(at, length);
        }
        at += std::max<std::size_t>(length, 1);
    }
    return result;
}

/// Counts the characters of a text, to estimate its width.
inline std::size_t letters(std::string_view text) {
    auto begins = [](char c) { return (static_cast<unsigned char>(c) & 0xc0) != 0x80; };
    return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), begins));
}

/// Wraps a text into at most `most` lines, breaking within a word only if necessary.
inline std::vector<std::string> wrapped(std::string_view text, std::size_t width,
                                        std::size_t most) {
    std::vector<std::string> lines;
    while (!text.empty() && lines.size() + 1 < most && letters(text) > width) {
        std::size_t end = 0;
        for (std::size_t count = 0; end < text.size() && count < width; ++count) {
            end += std::max<std::size_t>(character_at(text, end), 1);
        }
        const std::size_t space = text.rfind(' ', end);
        if (space != std::string_view::npos && space > end / 2) end = space;
        lines.push_back(escaped(text.substr(0, end)));
        text.remove_prefix((std::min)(text.size(), end + (end < text.size() && text[end] == ' ')));
    }
    if (!text.empty()) lines.push_back(escaped(text, width));
    return lines;
}

}  // namespace timeline
}  // namespace little_raft::testing::detail
