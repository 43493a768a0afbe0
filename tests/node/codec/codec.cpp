// Values as bytes.
#include "little_raft/node/codec/codec.hpp"

#include <doctest/doctest.h>

#include <array>
#include <boost/container/slist.hpp>
#include <cstring>
#include <deque>
#include <limits>
#include <map>
#include <msgpack.hpp>
#include <set>
#include <unordered_map>

#include "little_raft/node/codec/messages.hpp"
#include "little_raft/node/util/printable.hpp"
#include "tests/node/codec/everything.hpp"
#include "tests/node/codec/singly_linked.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;
using codec_tests::Everything, codec_tests::Level;

class Word {
 public:
    std::string encode() const { return text_; }
    static std::optional<Word> decode(std::string_view bytes) {
        Word word;
        word.text_ = bytes;
        return bytes.find(' ') == bytes.npos ? std::optional(word) : std::nullopt;
    }
    bool operator==(const Word&) const = default;

 private:
    std::string text_;
};

struct Tree {
    std::vector<Tree> children;
    bool operator==(const Tree&) const = default;
};

struct All {
    std::optional<int> maybe = 1;
    std::variant<std::monostate, int, std::string> either;
    std::array<std::int64_t, 2> ends;
    std::vector<bool> flags = {true};
    std::map<std::string, std::deque<double>> series;
    std::unordered_map<char, std::multiset<float>> bags;
    std::tuple<std::byte, bool, std::uint64_t> tuple;
    std::chrono::sys_seconds when;
    Tree tree;
    std::optional<Word> word;
    bool operator==(const All&) const = default;
};

All sample() {
    return {std::nullopt,
            std::string("a\0b", 3),
            {INT64_MIN, INT64_MAX},
            {false, true},
            {{"", {-0.5, 1e300}}},
            {{'\xff', {0.1F, 0.1F}}},
            {std::byte{200}, true, UINT64_MAX},
            std::chrono::sys_seconds(std::chrono::seconds(-7)),
            {{Tree{}, Tree{}}},
            Word::decode("word")};
}

struct Old {
    std::string name;
    std::int16_t points = 0;
};
struct New {
    std::string name;
    std::int64_t points = 0;
    std::vector<int> more = {7};
};

template <class T>
struct Boxed {
    T content;
    std::uint32_t trailer = 300;

    int get_id() const { return 0; }
};

/// The format as msgpack-cxx writes it, one token at a time.
std::string packed(auto pack) {
    msgpack::sbuffer buffer;
    msgpack::packer packer(buffer);
    pack(packer);
    return {buffer.data(), buffer.size()};
}
std::string packed_number(std::uint64_t value) {
    return packed([&](auto& packer) { packer.pack_uint64(value); });
}
std::string packed_bin(const std::string& body) {
    return packed([&](auto& packer) { packer.pack_bin(static_cast<std::uint32_t>(body.size())); }) +
           body;
}
std::string packed_box(const std::string& content) {
    return packed_bin(content + packed_number(300));
}

/// Sizes at which a header grows, for the content or for any struct around it.
std::vector<std::size_t> boundary_sizes() {
    std::vector<std::size_t> sizes;
    for (std::size_t first : {0u, 232u, 65508u})
        for (std::size_t size = first; size < first + 30; ++size) sizes.push_back(size);
    return sizes;
}

/// The first token as msgpack-cxx reads it.
struct ParsedToken : msgpack::null_visitor {
    std::optional<std::uint64_t> number;
    std::optional<std::string_view> bytes;
    std::size_t size = 0;

    explicit ParsedToken(std::string_view input) {
        msgpack::parse(input.data(), input.size(), size, *this);
    }
    bool visit_positive_integer(std::uint64_t value) {
        number = value;
        return true;
    }
    bool visit_bin(const char* data, std::uint32_t count) {
        bytes.emplace(data, count);
        return true;
    }
    bool start_array(std::uint32_t) { return false; }
    bool start_map(std::uint32_t) { return false; }
};

bool is_read_as_by_msgpack(std::string_view input) {
    const ParsedToken token(input);
    const auto ends_well = [&](const Reader& in, bool accepted) {
        return in.failed() == !accepted &&
               in.remaining() == (accepted ? input.size() - token.size : 0);
    };
    Reader as_number(input), as_bytes(input), skipped(input.substr(0, token.size));
    skipped.skip_rest();
    return as_number.number() == token.number.value_or(0) &&
           ends_well(as_number, token.number.has_value()) &&
           as_bytes.bytes() == token.bytes.value_or("") &&
           ends_well(as_bytes, token.bytes.has_value()) &&
           (token.size == 0 || skipped.complete() == (token.number || token.bytes));
}

/// The codec writes the tokens that msgpack-cxx wrote as `expected`, and reads them as the value.
/// msgpack-cxx reads the codec's bytes to their end, token by token as the Reader does.
template <class T>
void check_against_msgpack(const T& value, const std::string& expected) {
    const std::string written = to_bytes(value);
    REQUIRE((written == expected));
    const T read = from_bytes<T>(expected).value();
    if constexpr (std::is_floating_point_v<T>)
        CHECK(std::memcmp(&read, &value, sizeof value) == 0);  // For NaN and -0.0.
    else
        CHECK((read == value));
    std::string_view rest = written;
    while (!rest.empty() && is_read_as_by_msgpack(rest)) {
        const ParsedToken token(rest);
        if (!token.number && !token.bytes) break;
        rest.remove_prefix(token.size);
    }
    CHECK(rest.empty());
}

/// Around each power of two and its negation. A signed n is stored as 2n, or as -2n - 1 if
/// negative.
template <class T>
void check_integers_against_msgpack() {
    for (int bits = 0; bits < 64; ++bits) {
        const std::uint64_t power = std::uint64_t{1} << bits;
        for (const std::uint64_t pattern : {power - 1, power, power + 1, ~power, 0 - power}) {
            const auto value = static_cast<T>(pattern);
            CAPTURE(+value);
            auto stored = static_cast<std::uint64_t>(+value);
            if constexpr (std::is_signed_v<T>)
                stored = value < 0 ? 2 * (0 - stored) - 1 : 2 * stored;
            check_against_msgpack(value, packed_number(stored));
        }
    }
}

}  // namespace

TEST_CASE("codec_round_trip") {
    CHECK((from_bytes<All>(to_bytes(sample())) == sample()));
    CHECK((from_bytes<All>(to_bytes(All{})) == All{}));
    for (std::size_t size : {0u, 127u, 128u, 255u, 256u, 65535u, 65536u}) {
        std::pair value(size, std::string(size, 'x'));
        CHECK((from_bytes<decltype(value)>(to_bytes(value)) == value));
    }
    // These bytes are on users' disks.
    CHECK(to_hex(to_bytes(New{"ab", -2, {1, 200}})) == "c40ac4026162030202cd0190");
}

TEST_CASE("codec_bytes_at_size_boundaries") {
    for (std::size_t size : boundary_sizes()) {
        CAPTURE(size);
        const std::string text(size, 'x'), bin = packed_bin(text);
        const auto check = [](const auto& content, const std::string& content_bytes) {
            using Inner = Boxed<std::decay_t<decltype(content)>>;
            const Boxed<Inner> value{{content}};
            const std::string expected = packed_box(packed_box(content_bytes));
            std::string appended = "head";
            append_bytes(appended, value);
            Writer out(appended);
            put_as_bytes(out, value);
            CHECK((to_bytes(value) == expected));
            CHECK((appended == "head" + expected + packed_bin(expected)));
            CHECK((to_bytes(from_bytes<Boxed<Inner>>(expected).value()) == expected));
        };
        // The size of the first three is known beforehand; the others get their headers afterwards.
        check(text, bin);
        check(SharedBytes(text), bin);
        check(std::vector{text}, packed_number(1) + bin);
        check(std::deque{text}, packed_number(1) + bin);
        check(Word::decode(text).value(), bin);
    }
}

TEST_CASE("codec_message_bytes_at_size_boundaries") {
    using Transition = Boxed<SharedBytes>;
    using Message = little_raft::Message<Transition, SharedBytes, little_raft::Membership>;
    for (std::size_t size : boundary_sizes()) {
        CAPTURE(size);
        const std::string text(size, 'x');
        little_raft::AppendEntries<Transition, little_raft::Membership> request{};
        request.entries.assign(2, {{7}, Transition{SharedBytes(text)}});
        const Message message{{1}, {2}, {3}, request};
        std::string bytes;
        encode_message(message, bytes);
        const std::string entry = packed_number(7) + packed_bin(packed_box(packed_bin(text)));
        const std::string head =
            packed_number(message.body.index()) + std::string("\1\2\3\0\0\0\2", 7);
        CHECK((bytes.substr(0, head.size() + 2 * entry.size()) == head + entry + entry));
        CHECK(decode_message<Message>(bytes));
        // A string that had to grow behind an entry would have doubled.
        CHECK(bytes.capacity() < bytes.size() + 200);
    }
}

TEST_CASE("codec_expected_size") {
    for (int bits = 0; bits < 64; ++bits)
        for (std::uint64_t number : {(std::uint64_t{1} << bits) - 1, std::uint64_t{1} << bits}) {
            CHECK(to_bytes(number) == packed_number(number));
            CHECK(from_bytes<std::uint64_t>(packed_number(number)) == number);
            CHECK(little_raft::node::detail::least_size(number) == packed_number(number).size());
        }
    CHECK(little_raft::node::detail::least_size(sample()) <= to_bytes(sample()).size());
    for (std::size_t expected : {0u, 3u, 300u, 70'000u}) {
        std::string bytes;
        Writer out(bytes);
        out.nested(expected, [&] { out.bytes("a"); });
        CHECK(bytes == packed_bin(packed_bin("a")));
    }
}

TEST_CASE("codec_reads_tokens_as_msgpack_does") {
    using namespace std::string_literals;
    // Behind each first byte: small and large numbers, in the shortest form and in longer ones.
    const std::string tails[] = {std::string(10, '\0'), std::string(10, '\xfe'),
                                 "\2abcdefghi"s,        "\0\2abcdefgh"s,
                                 "\0\0\0\2abcdef"s,     "\x80\0\0\0\0\0\0\1ab"s};
    for (int first = 0; first < 256; ++first)
        for (const std::string& tail : tails) {
            const std::string input = static_cast<char>(first) + tail;
            for (std::size_t size = 0; size <= input.size(); ++size)
                CHECK_MESSAGE(is_read_as_by_msgpack(input.substr(0, size)),
                              to_hex(input.substr(0, size)));
        }
    Reader bounded("\xc4\2ab\xc4\2ab\1");
    CHECK(bounded.bytes(2) == "ab");
    CHECK(bounded.bytes(1).empty());
    CHECK(bounded.number() == 0);
    CHECK(bounded.failed());
}

TEST_CASE("codec_integers_agree_with_msgpack") {
    const auto check_types = [](auto... zeros) {
        (check_integers_against_msgpack<decltype(zeros)>(), ...);
    };
    check_types(std::uint8_t{}, std::uint16_t{}, std::uint32_t{}, std::uint64_t{});
    check_types(std::int8_t{}, std::int16_t{}, std::int32_t{}, std::int64_t{});
    for (const std::uint64_t distinct_bytes : {0x0102ULL, 0x01020304ULL, 0x0102030405060708ULL})
        check_against_msgpack(distinct_bytes, packed_number(distinct_bytes));
    check_against_msgpack(false, packed_number(0));
    check_against_msgpack(true, packed_number(1));
    check_against_msgpack('\xff', packed_number(255));
    check_against_msgpack(std::byte{128}, packed_number(128));
    check_against_msgpack(std::chrono::seconds(-65), packed_number(129));
}

// A floating-point number is stored as the bits of a double, also if it is a whole number.
TEST_CASE("codec_floats_agree_with_msgpack") {
    using Limits = std::numeric_limits<double>;
    const std::pair<double, std::uint64_t> also_floats[] = {
        {0.0, 0},
        {-0.0, 0x8000'0000'0000'0000},
        {1.0, 0x3ff0'0000'0000'0000},
        {-2.0, 0xc000'0000'0000'0000},
        {0.375, 0x3fd8'0000'0000'0000},
        {0x1p64, 0x43f0'0000'0000'0000},
        {Limits::infinity(), 0x7ff0'0000'0000'0000},
        {-Limits::infinity(), 0xfff0'0000'0000'0000},
        {Limits::quiet_NaN(), 0x7ff8'0000'0000'0000}};
    for (const auto& [value, bits] : also_floats) {
        check_against_msgpack(value, packed_number(bits));
        check_against_msgpack(static_cast<float>(value), packed_number(bits));
    }
    check_against_msgpack(Limits::denorm_min(), packed_number(1));
    check_against_msgpack(Limits::max(), packed_number(0x7fef'ffff'ffff'ffff));
}

// Strings are `bin`. A container is its count, followed by its items.
TEST_CASE("codec_lengths_agree_with_msgpack") {
    for (const std::uint32_t size :
         {0u, 15u, 16u, 31u, 32u, 127u, 128u, 255u, 256u, 65535u, 65536u}) {
        CAPTURE(size);
        const std::string text(size, '\xc1');
        check_against_msgpack(text, packed_bin(text));
        std::vector<std::uint32_t> items;
        std::map<std::uint32_t, bool> map;
        std::string packed_items = packed_number(size), packed_map = packed_items;
        for (std::uint32_t i = 0; i < size; ++i) {
            items.push_back(i);
            map.emplace_hint(map.end(), i, true);
            const std::string item = packed_number(i);
            packed_items += item;
            packed_map += '\2' + item + '\1';  // A pair of the key and `true`.
        }
        check_against_msgpack(items, packed_items);
        check_against_msgpack(map, packed_map);
    }
    for (const std::uint32_t size : {0x01020304U, UINT32_MAX}) {
        std::string header;
        Writer(header).begin_bytes(size);
        CHECK(header == packed([&](auto& packer) { packer.pack_bin(size); }));
        CHECK(Reader(header).begin_bytes() == size);
    }
    std::string nothing;
    CHECK_THROWS_AS(Writer(nothing).begin_bytes(std::size_t{UINT32_MAX} + 1), std::length_error);
    CHECK(nothing.empty());
}

TEST_CASE("codec_compound_values_agree_with_msgpack") {
    const std::string zero = packed_number(0), one = packed_number(1), two = packed_number(2);
    const std::string text = packed_bin("a"), number = packed_number(300);
    check_against_msgpack(std::optional<unsigned>(), zero);
    check_against_msgpack(std::optional(300U), one + number);
    check_against_msgpack(std::variant<int, std::string>("a"), one + text);
    check_against_msgpack(std::tuple(300U, std::string("a")), two + number + text);
    check_against_msgpack(std::array{300U, 1U}, two + number + one);
    check_against_msgpack(Tree{{Tree{}}}, packed_bin(one + packed_bin(zero)));
}

TEST_CASE("codec_empty_shared_bytes") {
    const SharedBytes empty;
    CHECK(empty.size() == 0);
    CHECK((empty.data() != nullptr));
    CHECK((empty.end() == empty.data()));
    CHECK(empty.encode().empty());
    const std::string_view more = "more";
    SharedBytes first = empty;
    first.insert(first.end(), more.data(), more.data() + more.size());
    SharedBytes second = first;
    second.insert(second.end(), more.data(), more.data() + more.size());
    CHECK(empty.size() == 0);
    CHECK(first.encode() == "more");
    CHECK(second.encode() == "moremore");
}

TEST_CASE("codec_versions") {
    auto grown =
        from_bytes<std::vector<New>>(to_bytes(std::vector<Old>{{"a", -3}, {"b", 4}})).value();
    CHECK(grown.at(0).points == -3);
    CHECK(grown.at(1).name == "b");
    CHECK(grown[1].more == std::vector{7});
    CHECK(from_bytes<std::vector<Old>>(to_bytes(grown)).value().at(1).points == 4);
    CHECK(!from_bytes<Old>(to_bytes(New{"a", 40'000})));
    CHECK(!from_bytes<std::variant<int>>(to_bytes(std::variant<int, Old>(Old{}))));
}

TEST_CASE("codec_hostile") {
    const std::string sound = to_bytes(sample());
    for (std::size_t at = 0; at < sound.size(); ++at) {
        CHECK(!from_bytes<All>(sound.substr(0, at)));
        for (int byte = 0; byte < 256; ++byte) {
            std::string changed = sound;
            changed[at] = static_cast<char>(byte);
            if (auto read = from_bytes<All>(changed)) CHECK(from_bytes<All>(to_bytes(*read)));
        }
    }
    CHECK(!from_bytes<All>(sound + '\0'));
    CHECK(!from_bytes<bool>(to_bytes(2u)));
    CHECK(!from_bytes<Word>(to_bytes(std::string("two words"))));
    CHECK(!from_bytes<std::vector<std::monostate>>(to_bytes(UINT64_MAX)));
    CHECK(!from_bytes<std::string>("\xc6\xff\xff\xff\xff"));
}

TEST_CASE("codec_depth") {
    Tree root;
    Tree* leaf = &root;
    for (int depth = 1; depth < codec::depth_max; ++depth) leaf = &leaf->children.emplace_back();
    const std::string deepest = to_bytes(root);
    CHECK((from_bytes<Tree>(deepest) == root));
    CHECK(!from_bytes<Tree>(to_bytes('\1' + deepest)));
    leaf->children.emplace_back();
    CHECK_THROWS_AS(to_bytes(root), std::length_error);
    std::string bytes = "head";
    CHECK_THROWS_AS(append_bytes(bytes, root), std::length_error);
    CHECK(bytes == "head");
}

TEST_CASE("codec_large_trees") {
    for (const int size : {0, 1, 4095, 4096, 20'000}) {
        std::multimap<int, int> map;
        for (int i = 0; i < size; ++i) map.emplace(i * 7919 % 9001, i);
        const std::vector<std::pair<int, int>> items(map.begin(), map.end());
        CHECK(to_bytes(map) == to_bytes(items));
    }
}

TEST_CASE("codec_unusual_trees") {
    struct SignedSize : std::set<int> {
        int size() const { return static_cast<int>(std::set<int>::size()); }
    };
    CHECK(to_bytes(SignedSize{{1, 2}}) == to_bytes(std::set{1, 2}));

    struct Links {
        std::shared_ptr<Links> _M_node, _M_parent, _M_left, _M_right;
        Links end() const { return {}; }
    };
    static_assert(!detail::HasTreeNodes<Links>);
}

TEST_CASE("codec_reads_a_singly_linked_list_without_searching_for_its_end") {
    using List = boost::container::slist<int>;
    CHECK(from_bytes<List>(to_bytes(List{3, 1, 2})) == List{3, 1, 2});
    CHECK(from_bytes<codec_tests::SinglyLinked>(to_bytes(List{3, 1, 2})) == std::list{3, 1, 2});
}

TEST_CASE("codec_prefetches_trees") {
    static_assert(!detail::HasTreeNodes<std::unordered_map<int, int>>);
#if defined(__GLIBCXX__) && !defined(_GLIBCXX_DEBUG)
    std::set<int> set;
    for (int i = 0; i < 20'000; ++i) set.insert(i * 7919 % 20'000);
    auto prefetcher = detail::prefetcher_of(set);
    for (std::size_t visited = 1; visited <= set.size(); ++visited) {
        prefetcher.advance();
        REQUIRE(prefetcher.fetched() >= visited);
        REQUIRE(prefetcher.fetched() < visited + 1000);  // More would not stay in the cache.
    }
    CHECK(prefetcher.fetched() == set.size());
#endif
}

TEST_CASE("codec_checks_every_command_that_may_not_decode") {
    struct Flat {
        std::string text;
        int number = 0;
    };
    struct Nested {
        std::vector<Nested> children;
    };
    struct Unreadable {
        std::string encode() const { return text; }
        static std::optional<Unreadable> decode(std::string_view) { return std::nullopt; }
        std::string text;
    };
    struct Holder {
        Unreadable held;
    };
    using little_raft::node::to_bytes;
    using little_raft::node::detail::always_decodes, little_raft::node::detail::decodes;
    CHECK(always_decodes<int>());
    CHECK(always_decodes<std::string>());
    CHECK(always_decodes<Flat>());
    CHECK(!always_decodes<Nested>());
    CHECK(!decodes<Unreadable>(to_bytes(Unreadable())));
    CHECK(!decodes<Holder>(to_bytes(Holder())));
}

TEST_CASE("codec_replaces_what_a_value_held_and_refuses_what_does_not_fit") {
    Everything empty;
    empty.text.clear();
    empty.maybe.reset();
    empty.choice = false;
    empty.list.clear();
    empty.map = {{'a', false}};
    CHECK(to_bytes(from_bytes<Everything>(to_bytes(empty)).value()) == to_bytes(empty));
    CHECK(little_raft::node::detail::least_size(empty) <= to_bytes(empty).size());

    CHECK(!from_bytes<std::optional<bool>>("\2"));
    CHECK(!from_bytes<std::variant<bool, char>>("\2"));
    CHECK(!from_bytes<std::array<char, 2>>("\1\5\6"));
    CHECK(!from_bytes<std::pair<char, bool>>("\3\5\1"));
    CHECK(!from_bytes<float>(to_bytes(0.1)));
    CHECK(!from_bytes<Level>(to_bytes(128)));
    CHECK(from_bytes<Level>(to_bytes(-128)));
}
