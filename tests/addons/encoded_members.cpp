// The check that a fields() lists all members must accept every correct list. The lists that do not
// compile are in tests/build/must_not_compile.
#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "../../examples/addons/little_raft_encoding.hpp"

namespace {

using namespace little_raft;

struct Request {
    char letter = 0;
    void* connection = nullptr;
};
void fields(auto& bytes, Request& request) {
    bytes(request.letter, bytes.omit(request.connection));
}

struct Tag {};
struct Tagged : Tag {
    char letters[2] = {};
    std::optional<char> more;
    std::variant<char, std::string> last;
};
void fields(auto& bytes, Tagged& tagged) {
    bytes(tagged.letters[0], tagged.letters[1], tagged.more, tagged.last);
}

template <class T>
struct Envelope {
    T content;
};
template <class T>
void fields(auto& bytes, Envelope<T>& envelope) {
    bytes(envelope.content);
}
/// This replaces the general fields(), which would not compile for a pointer.
void fields(Writer& bytes, Envelope<void*>&) { bytes(Noop{}); }

struct Forgotten {
    int amount = 0;
};
void fields(auto&, Forgotten&) {}

}  // namespace

TEST_CASE("an omitted member takes no bytes, and is decoded as its default") {
    int connection = 0;
    CHECK(encode(Request{'a', &connection}) == "a");
    CHECK(decode<Request>("a").value().letter == 'a');
    CHECK(decode<Request>("a").value().connection == nullptr);
}

TEST_CASE("an empty base is not a member, and each element of an array is one") {
    static_assert(encoding_detail::count_members<Tagged>() == 4);
    CHECK(encode(Tagged{{}, {'a', 'b'}, 'c', 'd'}) == std::string("ab\1c\0d", 6));
}

TEST_CASE("a fields() for the Writer alone is not checked") {
    CHECK(encode(Envelope<char>{'a'}) == "a");
    CHECK(encode(Envelope<void*>{}).empty());
}

TEST_CASE("a fields() that lists nothing ends the program before it loses a member") {
    const pid_t child = fork();
    REQUIRE(child >= 0);
    if (child == 0) {
        std::signal(SIGABRT, [](int) { _exit(3); });
        encode(Forgotten{5});
        _exit(0);
    }
    int status = 0;
    REQUIRE(waitpid(child, &status, 0) == child);
    CHECK(WEXITSTATUS(status) == 3);
}

TEST_CASE("a length has 64 bits") {
    CHECK(encode(std::string("a")) == std::string("\1\0\0\0\0\0\0\0a", 9));
    CHECK_FALSE(decode<std::string>(std::string("\1\0\0\0\1\0\0\0a", 9)));
}

TEST_CASE("a vector of numbers has the bytes of its length and its items") {
    const std::vector<std::uint16_t> items{0x0201, 0x0403};
    const std::string bytes("\2\0\0\0\0\0\0\0\1\2\3\4", 12);
    CHECK(encode(items) == bytes);
    CHECK(decode<std::vector<std::uint16_t>>(bytes) == items);
    CHECK_FALSE(decode<std::vector<std::uint16_t>>(bytes.substr(0, 11)));
    CHECK_FALSE(decode<std::vector<std::uint16_t>>(bytes + 'x'));
    CHECK(decode<std::vector<double>>(encode(std::vector<double>())) == std::vector<double>());
}
