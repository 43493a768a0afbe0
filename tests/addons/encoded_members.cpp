// The check that a fields() lists all members must accept every correct list. The wrong ones that
// do not compile are in tests/build/must_not_compile.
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

struct Twice {
    std::int64_t id = 0;
    int x = 0, y = 0;
};
void fields(auto& bytes, Twice& twice) { bytes(twice.id, twice.x, twice.x); }

enum class Listing { complete, in_several_calls, with_omission, through_a_copy, without_last };

/// If `last` were missing, its bytes would be padding.
template <Listing listing>
class Payment {
 public:
    friend void fields(auto& bytes, Payment& payment) {
        if constexpr (listing == Listing::complete)
            return bytes(payment.id_, payment.first_, payment.last_);
        bytes(payment.id_);
        bytes(payment.first_);
        if constexpr (listing == Listing::in_several_calls) bytes(payment.last_);
        if constexpr (listing == Listing::with_omission) bytes.omit(payment.last_);
        if constexpr (listing == Listing::through_a_copy) {
            std::int32_t copy = payment.last_;
            bytes(copy);
            payment.last_ = copy;
        }
    }

 private:
    std::int64_t id_ = 1;
    std::int32_t first_ = 2, last_ = 3;
};

/// It has padding, a virtual function and an empty member.
class Padded {
 public:
    virtual ~Padded() = default;
    virtual int kind() const { return 0; }
    friend void fields(auto& bytes, Padded& padded) {
        bytes(padded.flag_, padded.tag_, padded.text_, padded.letter_);
    }

 private:
    bool flag_ = false;
    Tag tag_;
    std::string text_;
    char letter_ = 0;
};
struct SameAsBase : Padded {};
struct WithListedBase : Padded {
    char more = 'm';
    friend void fields(auto& bytes, WithListedBase& value) {
        bytes(static_cast<Padded&>(value), value.more);
    }
};
struct WithInheritedFields : Padded {
    std::string more;
};

struct Named {
    virtual ~Named() = default;
};
struct Priced {
    virtual ~Priced() = default;
};
/// It is too large for the compiler to be asked for its padding.
class Catalogue : public Named, public Priced {
 public:
    friend void fields(auto& bytes, Catalogue& all) {
        bytes(all.prices_, all.table_, bytes.omit(all.hash_));
    }

 private:
    std::map<int, int> prices_;
    std::array<std::int64_t, 1000> table_ = {};
    std::hash<int> hash_;
};

int log_file = 0;
template <bool lists_all>
class Logged {
 public:
    friend void fields(auto& bytes, Logged& logged) {
        bytes(bytes.omit(logged.log_), logged.count_);
        if (lists_all) bytes(logged.text_);
    }

 private:
    int& log_ = log_file;
    std::int64_t count_ = 0;
    std::string text_;
};

struct Forwarded {
    char letter = 0;
};
void fields(auto& bytes,
            auto&& value) requires std::is_same_v<std::decay_t<decltype(value)>, Forwarded> {
    bytes(value.letter);
}

/// Whether encoding an X aborts the program.
template <class X>
bool is_refused() {
    const pid_t child = fork();
    REQUIRE(child >= 0);
    if (child == 0) {
        std::signal(SIGABRT, [](int) { _exit(3); });
        encode(X{});
        _exit(0);
    }
    int status = 0;
    REQUIRE(waitpid(child, &status, 0) == child);
    return WEXITSTATUS(status) == 3;
}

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

TEST_CASE("a fields() that would lose a member ends the program") {
    CHECK(is_refused<Forgotten>());
    CHECK(is_refused<Twice>());
    CHECK(is_refused<Payment<Listing::without_last>>());
    CHECK(is_refused<WithInheritedFields>());
    CHECK(is_refused<Logged<false>>());
}

TEST_CASE("a class may list its members in any way that covers them") {
    const std::string all = encode(Payment<Listing::complete>());
    CHECK(encode(Payment<Listing::in_several_calls>()) == all);
    CHECK(encode(Payment<Listing::through_a_copy>()) == all);
    CHECK(encode(Payment<Listing::with_omission>()) == all.substr(0, 12));
    CHECK(encode(SameAsBase()) == encode(Padded()));
    CHECK(decode<SameAsBase>(encode(Padded())));
    CHECK(encode(WithListedBase()) == encode(Padded()) + 'm');
    CHECK(encode(Catalogue()).size() == 8008);
    CHECK(encode(Logged<true>()).size() == 16);
}

TEST_CASE("a forwarding reference is not a copy") {
    CHECK(decode<Forwarded>("a").value().letter == 'a');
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
