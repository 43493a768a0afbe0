// Texts and secrets as editors save them. The validation of UTF-8 is compared with iconv. A
// secret must count as it did in every release, or be refused.
#include "little_raft/node/util/text_file.hpp"

#include <doctest/doctest.h>
#include <iconv.h>

#include <fstream>

#include "little_raft/node/util/option_file.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;

/// Returns nothing if the bytes are not in the encoding `from`.
std::optional<std::string> recode(std::string bytes, const char* from, const char* to) {
    std::string result(2 * bytes.size(), '\0');
    iconv_t converter = iconv_open(to, from);
    REQUIRE(reinterpret_cast<std::intptr_t>(converter) != -1);
    char *in = bytes.data(), *out = result.data();
    std::size_t left = bytes.size(), room = result.size();
    iconv(converter, &in, &left, &out, &room);
    iconv_close(converter);
    if (left > 0) return std::nullopt;
    return result.substr(0, result.size() - room);
}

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

TEST_CASE("secret_that_earlier_releases_converted_is_refused") {
    for (const std::string& text : sequences_of({'a', ' ', '\r', '\n', 0xc3, 0xa4}))
        for (const std::string mark : {"", "\ufeff"})
            for (const char* encoding : {"UTF-16LE", "UTF-16BE"})
                if (const auto file = recode(mark + "s" + text, "UTF-8", encoding))
                    REQUIRE_THROWS_WITH(to_secret(*file), "it looks like UTF-16; save it as UTF-8");
    CHECK_THROWS(to_secret("\xff\xfe\x2d\x4e"));  // It has no zero byte.
}

TEST_CASE("binary_secret_with_zeros_keeps_its_bytes") {
    using namespace std::string_literals;
    for (const std::string& file :
         {"\0abc"s, "a\0bc"s, "a\0b\0cd"s, "\0\0ab"s, "a\0b"s, "\xff\xfe\x01"s})
        CHECK(to_secret(file) == file);
}

TEST_CASE("secret_is_the_same_from_any_editor") {
    for (const char* file : {"ab", "ab\n", "ab\r", "\xef\xbb\xbf\x61\x62\r\n"})
        CHECK(to_secret(file) == "ab");
    CHECK(to_secret("\x01\xff \r\n") == "\x01\xff ");
}

TEST_CASE("secret_file_gives_its_secret_or_the_cause") {
    const Scratch scratch;
    const std::string path = scratch.path + "/secret";
    const auto read_back = [&](const std::optional<std::string>& content) -> std::string {
        if (content) std::ofstream(path, std::ios::binary) << *content;
        try {
            return OptionFile{"--secret", path}.read_secret();
        } catch (const std::runtime_error& wrong) {
            const std::string name = "--secret " + path + ": ", text = wrong.what();
            REQUIRE(text.starts_with(name));
            return text.substr(name.size());
        }
    };
    const std::string secret(16, 's');
    CHECK(read_back(std::nullopt) == "No such file or directory");
    for (const char* blank : {"", "\n", " \r\n", "\xef\xbb\xbf\r\n"})
        CHECK(read_back(blank) == "it is empty");
    CHECK(read_back(secret.substr(1) + "\n") == "it must contain at least 16 bytes");
    CHECK(read_back(secret) == secret);
    CHECK(read_back(recode(secret, "UTF-8", "UTF-16LE")) ==
          "it looks like UTF-16; save it as UTF-8");
    CHECK(read_back(secret + " \t\xc2\xa0\r\n") == secret);
    CHECK(read_back(secret + "\r\na\rb\r\r\nc") == secret + "\na\nb\n\nc");
    CHECK(read_back(std::string(text_bytes_max + 1, '\x01')) == "it is larger than 1 MiB");
    // Of what is no text, only the line ends at its end are dropped.
    for (const char odd : {'\0', '\x01', '\x7f', '\xff'})
        CHECK(read_back(secret + odd + "\r\n \r\n") == secret + odd + "\r\n ");
}
