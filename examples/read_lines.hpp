// The lines of a text, whichever editor saved it: UTF-8 or UTF-16, with or without a byte-order
// mark, with the line ends of Unix, Windows or old Macs.
#pragma once

#include <istream>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

/// `high` says which of each two bytes is the higher one. What is no UTF-16 becomes U+FFFD.
inline std::string utf16_to_utf8(std::string_view bytes, std::size_t high) {
    auto unit = [&](std::size_t at) {
        if (at + 2 > bytes.size()) return 0xfffd;
        return (bytes[at + high] & 0xff) << 8 | (bytes[at + 1 - high] & 0xff);
    };
    std::string text;
    for (std::size_t at = 0; at < bytes.size(); at += 2) {
        int code = unit(at);
        if ((code & 0xfc00) == 0xd800 && (unit(at + 2) & 0xfc00) == 0xdc00) {
            at += 2;
            code = 0x10000 + ((code & 0x3ff) << 10 | (unit(at) & 0x3ff));
        }
        if (code >= 0xd800 && code < 0xe000) code = 0xfffd;
        constexpr int first_byte[] = {0, 0xc0, 0xe0, 0xf0};
        int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
        text += static_cast<char>(first_byte[more] | code >> 6 * more);
        while (more-- > 0) text += static_cast<char>(0x80 | (code >> 6 * more & 0x3f));
    }
    return text;
}

/// Reads to the end. The lines are UTF-8.
inline std::vector<std::string> read_lines(std::istream& in) {
    std::ostringstream all;
    all << in.rdbuf();
    std::string text = all.str();
    // Without a mark, UTF-16 is known by the zero in its first character.
    if (text.starts_with("\xff\xfe") || text.find('\0') == 1)
        text = utf16_to_utf8(text, 1);
    else if (text.starts_with("\xfe\xff") || text.starts_with('\0'))
        text = utf16_to_utf8(text, 0);
    std::vector<std::string> lines;
    for (std::string_view rest = text; !rest.empty();) {
        // Files that were joined have a mark each.
        if (rest.starts_with("\xef\xbb\xbf")) rest.remove_prefix(3);
        lines.emplace_back(rest.substr(0, rest.find_first_of("\r\n")));
        rest.remove_prefix(lines.back().size());
        if (rest.starts_with('\r')) rest.remove_prefix(1);
        if (rest.starts_with('\n')) rest.remove_prefix(1);
    }
    return lines;
}
