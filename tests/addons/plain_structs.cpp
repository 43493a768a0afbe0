// The encoding and the size that the add-ons derive for a type without a fields() or a get_size().
#include <doctest/doctest.h>

#include <unordered_map>

#include "../../examples/addons/little_raft_exactly_once.hpp"
#include "random_values.hpp"

namespace {

using namespace little_raft;
using namespace std::literals;

enum class Colour : std::uint8_t { red, green };

struct Leaf {
    std::int16_t number = 7;
    std::string text = "default";
    auto operator<=>(const Leaf&) const = default;
};
struct Everything {
    bool flag = false;
    double real = 0;
    Colour colour = {};
    Leaf leaf;
    std::vector<Leaf> leaves = {{}};
    std::vector<bool> flags;
    std::vector<std::uint32_t> numbers;
    std::deque<std::string> queue;
    std::list<char> letters;
    std::set<Leaf> sorted;
    std::map<std::string, std::optional<Leaf>, std::less<>> by_name;
    std::array<Leaf, 2> two;
    std::array<std::uint8_t, 3> three = {};
    std::pair<int, std::string> pair;
    std::tuple<char, std::tuple<>, Leaf> tuple;
    std::variant<std::monostate, int, int, Leaf> choice;
    std::chrono::milliseconds duration = {};
    std::chrono::system_clock::time_point when;
    Time time;
    std::vector<Everything> children;
    bool operator==(const Everything&) const = default;
};

struct Bid {
    std::string item;
    int amount = 0;
};
struct ListedBid : Bid {};
void fields(auto& bytes, ListedBid& bid) { bytes(bid.item, bid.amount); }

/// A program of 0.8.0 had to write a fields() for these standard types.
struct Key {
    char letter = 0;
    auto operator<=>(const Key&) const = default;
};
void fields(auto& bytes, std::pair<Key, Key>& keys) { bytes(keys.second, keys.first); }
void fields(Writer& bytes, std::set<Key>& keys) { bytes(keys.begin()->letter); }
void fields(Reader& bytes, std::set<Key>& keys) {
    Key only;
    bytes(only);
    keys = {only};
}

struct Sized {
    std::string text;
    std::uint64_t get_size() const { return 1000; }
};
struct OwnFormat {
    std::unordered_map<int, int> table;
};
struct SizedOwnFormat : OwnFormat {
    std::uint64_t get_size() const { return 50; }
};
struct Counted {
    static inline int encodings = 0;
    std::string text;
};
[[maybe_unused]] void fields(Writer&, Counted&) { ++Counted::encodings; }
class Hidden {
 public:
    explicit Hidden(std::string text = {}) : text_(std::move(text)) {}
    friend void fields(auto& bytes, Hidden& hidden) { bytes(hidden.text_); }

 private:
    std::string text_;
};
/// Its fields() takes everything but a Writer for a Reader.
class Url {
 public:
    explicit Url(std::string text = {}) : text_(std::move(text)) {}
    template <class Bytes>
    friend void fields(Bytes& bytes, Url& url) {
        std::string text = std::is_same_v<Bytes, Writer> ? url.text_ : "";
        bytes(text);
        if (!std::is_same_v<Bytes, Writer>) url.text_ = text;
    }

 private:
    std::string text_;
};
/// Its fields() belongs to another library.
struct Archived {
    std::string text;
    friend void fields(auto& archive, Archived& value) { archive& value.text; }
};
struct WithCArray {
    std::string text;
    char letters[5000];
    unsigned bit : 1;
};

template <class T>
std::uint64_t size_in_call(T transition) {
    const std::uint64_t size = RaftCall<T>{1, transition}.get_size();
    CHECK(RaftCall<RaftRequest<T>>{1, {transition}}.get_size() == size);
    return size;
}

template <class T>
concept HasSize = requires(const RaftCall<T>& call) {
    call.get_size();
};

}  // namespace

TEST_CASE("a plain struct has the bytes and the digest of a fields() that lists its members") {
    const Bid bid{"ab", 5};
    CHECK(encode(bid) == "\2\0\0\0\0\0\0\0ab\5\0\0\0"s);
    CHECK(encode(ListedBid{bid}) == encode(bid));
    using exactly_once_detail::Digest;
    CHECK(Digest::of(ListedBid{bid}) == Digest::of(bid));
    CHECK(Digest::of(std::set{1, 2}) != Digest::of(std::set{1, 3}));
    CHECK(Digest::of(std::array{'a', 'b'}) != Digest::of(std::array{'b', 'a'}));
}

TEST_CASE("the formats of the standard types are stable") {
    CHECK(encode(std::set{'b', 'a'}) == "\2\0\0\0\0\0\0\0ab"s);
    CHECK(encode(std::deque{'b', 'a'}) == "\2\0\0\0\0\0\0\0ba"s);
    CHECK(encode(std::array{'b', 'a'}) == "ba");
    CHECK(encode(std::tuple('a', std::monostate(), std::pair('b', true))) == "ab\1");
    CHECK(encode(std::chrono::duration<std::int16_t>(3)) == "\3\0"s);
    CHECK(encode(std::chrono::sys_seconds(3s)) == "\3\0\0\0\0\0\0\0"s);
}

TEST_CASE("a program's own fields() for a standard type keeps its bytes") {
    const std::pair<Key, Key> keys{{'a'}, {'b'}};
    CHECK(encode(keys) == "ba");
    CHECK(decode<std::pair<Key, Key>>("ba") == keys);
    CHECK(encode(std::set<Key>{{'a'}}) == "a");
    CHECK(decode<std::set<Key>>("a") == std::set<Key>{{'a'}});
}

TEST_CASE("a repeated key is not decoded") {
    CHECK_FALSE(decode<std::set<char>>(encode("aa"s)));
    CHECK_FALSE(decode<std::map<char, char>>(encode(std::vector{"ab"s})));
    CHECK_FALSE(decode<std::map<char, char>>(
        encode(std::vector{std::pair('a', 'b'), std::pair('a', 'c')})));
}

TEST_CASE("every value survives a round trip, and its size bounds its bytes") {
    for (std::uint64_t seed = 0; seed < 200; ++seed) {
        CAPTURE(seed);
        testing::Random random(seed);
        Everything value;
        random_values::fill(random, value, 3);
        const std::string bytes = encode(value);
        CHECK(decode<Everything>(bytes) == value);
        CHECK(sizeof(value) + size_in_call(value) >= bytes.size());
    }
}

TEST_CASE("damaged bytes are refused, or are all used for another value") {
    int refused = 0;
    for (std::uint64_t seed = 0; seed < 1000; ++seed) {
        CAPTURE(seed);
        testing::Random random(seed);
        Everything value;
        random_values::fill(random, value, 2);
        const std::string intact = encode(value), bytes = random_values::damaged(random, intact);
        const auto decoded = decode<Everything>(bytes);
        refused += decoded ? 0 : 1;
        if (!decoded) continue;
        CHECK(bytes.size() == intact.size());
        CHECK(encode(*decoded).size() == bytes.size());
        CHECK(encode(*decoded) != intact);
    }
    CHECK(refused > 500);
}

TEST_CASE("a transition counts with the bytes that it owns") {
    const std::string text(100, 'x');
    CHECK(size_in_call(text) == 100);
    CHECK(size_in_call(Bid{text, 1}) == 100);
    CHECK(size_in_call(Hidden(text)) == 100);
    CHECK(size_in_call(std::variant<int, Bid>(Bid{text, 1})) == 100);
    CHECK(size_in_call(std::pair(std::optional(text), std::array{text, text})) == 300);
    CHECK(size_in_call(std::vector<std::uint32_t>(10)) == 40);
    CHECK(size_in_call(std::set{text}) == sizeof(text) + 100);
    CHECK(size_in_call(std::map<std::string, std::string>{{text, text}}) ==
          2 * (sizeof(text) + 100));
    CHECK(size_in_call(WithCArray{text, {}, 0}) == 100);
    CHECK(size_in_call(Counted{text}) == 100);
    CHECK(size_in_call(Archived{text}) == 100);
    CHECK(Counted::encodings == 0);
}

TEST_CASE("neither measuring nor checking changes a value") {
    const RaftCall<Url> call{1, Url("abc")};
    call.get_size();
    CHECK(encode(call.transition) == encode("abc"s));
}

TEST_CASE("a transition's own get_size wins, and a member's serves where nothing else does") {
    CHECK(size_in_call(Sized{"abc"}) == 1000);
    CHECK(size_in_call(std::variant<int, Sized>(Sized{"abc"})) == 1000);
    CHECK(size_in_call(std::pair(1, Sized{"abc"})) == 3);
    CHECK(size_in_call(std::pair("abc"s, SizedOwnFormat{})) == 53);
}

TEST_CASE("a transition has no size if it owns nothing, or if what it owns cannot be seen") {
    static_assert(HasSize<Bid> && HasSize<Everything>);
    static_assert(!HasSize<int> && !HasSize<std::variant<int, Key>>);
    static_assert(!HasSize<OwnFormat> && !HasSize<std::pair<std::string, OwnFormat>>);
    static_assert(!HasSize<RaftRequest<int>> && !HasSize<RaftRequest<OwnFormat>>);
}
