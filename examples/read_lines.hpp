// The lines of a UTF-8 text, with or without a byte-order mark, with any kind of line end.
#pragma once

#include <cstdlib>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

/// Reads to the end. Exits with status 2 if the input is binary or UTF-16.
inline std::vector<std::string> read_lines(std::istream& in) {
    std::ostringstream all;
    all << in.rdbuf();
    std::string text = all.str();
    if (text.find('\0') != text.npos || text.starts_with("\xff\xfe") ||
        text.starts_with("\xfe\xff")) {
        std::cerr << "the input is binary or UTF-16; save it as UTF-8\n";
        std::exit(2);
    }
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
