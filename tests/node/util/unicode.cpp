// The conversions of Unicode, compared with iconv. A secret must count as it did in version 0.2.0.
//
// Group: node
#include <doctest/doctest.h>

#include "little_raft/node/util/text_file.hpp"

namespace {

using namespace little_raft::node;

/// All sequences of up to four of these bytes.
std::vector<std::string> sequences_of(const std::vector<int>& bytes) {
    std::vector<std::string> all = {""};
    for (std::size_t i = 0; all[i].size() < 4; ++i)
        for (const int byte : bytes) all.push_back(all[i] + static_cast<char>(byte));
    return all;
}

}  // namespace

TEST_CASE("utf8_as_by_iconv") {
    for (const std::string& bytes :
         sequences_of({0x00, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc1, 0xc2, 0xe0, 0xed, 0xef,
                       0xf0, 0xf4, 0xf5, 0xf8}))
        REQUIRE(is_utf8(bytes) == recode(bytes, "UTF-8", "UTF-16LE").has_value());
}

TEST_CASE("utf16_as_by_iconv") {
    for (const std::string& bytes : sequences_of(
             {0x00, 0x07, 0x08, 0x7f, 0x80, 0xd7, 0xd8, 0xdb, 0xdc, 0xdf, 0xe0, 0xfe, 0xff})) {
        REQUIRE((from_utf16(bytes, 0) == recode(bytes, "UTF-16BE", "UTF-8")));
        REQUIRE((from_utf16(bytes, 1) == recode(bytes, "UTF-16LE", "UTF-8")));
    }
}

TEST_CASE("secret_is_the_same_from_any_editor") {
    using namespace std::string_literals;
    for (const std::string& file : {"ab\n"s, "\xef\xbb\xbf\x61\x62\r\n"s, "\xff\xfe\x61\0b\0\n\0"s,
                                    "\xfe\xff\0a\0b\0\n"s, "a\0b\0\n\0"s, "\0a\0b\0\n"s})
        CHECK(to_secret(file) == "ab");
    CHECK(to_secret("\x01\xff \r\n") == "\x01\xff ");
}

TEST_CASE("recode_refuses_an_unknown_encoding") {
    CHECK_THROWS_AS(recode("a", "no such encoding", "UTF-8"), std::system_error);
}
