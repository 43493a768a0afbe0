// Values as bytes.
#include "little_raft/node/codec/codec.hpp"

#include <doctest/doctest.h>

#include <array>
#include <deque>
#include <map>
#include <set>
#include <unordered_map>

#include "little_raft/node/util/printable.hpp"

namespace {

using namespace little_raft::node;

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

TEST_CASE("codec_versions") {
    auto grown =
        from_bytes<std::vector<New>>(to_bytes(std::vector<Old>{{"a", -3}, {"b", 4}})).value();
    CHECK((grown.at(0).points == -3 && grown.at(1).name == "b" && grown[1].more == std::vector{7}));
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
}
