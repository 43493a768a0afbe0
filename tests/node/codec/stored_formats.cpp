// The bytes, digests and shapes of a wide set of types, as release 0.8.0 computes them. They are on
// users' disks, and replicas compare them, so add rows but never change one.
#include <doctest/doctest.h>

#include <boost/circular_buffer.hpp>
#include <boost/container/flat_map.hpp>
#include <boost/container/small_vector.hpp>
#include <limits>

#include "little_raft/node/codec/command_digest.hpp"
#include "little_raft/node/codec/type_usage.hpp"
#include "little_raft/node/util/printable.hpp"
#include "tests/node/codec/everything.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;
using codec_tests::Everything, codec_tests::Level;

struct Empty {};
struct Point {
    int x = 1, y = 2;
};
struct OtherDefaults {
    Point origin{7, 8};
    std::array<Point, 2> ends{{{3, 4}, {3, 5}}};
    std::pair<Point, Empty> labelled;
    std::optional<Point> maybe;
};
struct Tree {
    std::vector<Tree> children;
    Level level = Level::low;
};
struct Custom {
    std::string encode() const { return text; }
    static std::optional<Custom> decode(std::string_view bytes) {
        return Custom{std::string(bytes)};
    }
    std::string text;
};
struct HoldsCustom {
    int before = 0;
    Custom custom;
};
struct OnlyMember {
    int value = 0;
};
struct InheritsOnlyMember : OnlyMember {};
struct DerivedList : std::vector<int> {};
enum Unscoped : unsigned char { off, on };
enum class Switch : bool { no, yes };

/// Leaves out the names of types, which compilers spell differently.
std::uint64_t digest_of(const DescribedType& type) {
    Digest digest;
    for (const ShapePart& part : type.shape)
        digest.add_mixed_bytes(to_bytes(std::tie(part.kind, part.children, part.length, part.unit,
                                                 part.clock, part.inner_names)));
    for (const PartDetails& part : type.details)
        digest.add_mixed_bytes(
            to_bytes(std::tie(part.bits, part.enumerators, part.has_keys, part.defaults)));
    return digest.value();
}

/// `digests` has those of the value, of the value as a command, of its type, and of its type with
/// the value as the initial state.
template <class T>
void check(const T& value, std::string_view bytes, std::string_view digests) {
    const std::string written = to_bytes(value);
    CHECK(to_hex(written) == bytes);
    CHECK(fmt::format("{:016x} {:016x} {:016x} {:016x}", Digest().add(value).value(),
                      CommandDigest::of(value), digest_of(ShapeBuilder::type_of<T>()),
                      digest_of(ShapeBuilder::type_of(&value))) == digests);
    CHECK(to_bytes(from_bytes<T>(written).value()) == written);
}

}  // namespace

TEST_CASE("numbers_and_times_keep_their_formats") {
    using namespace std::chrono;
    check(true, "01", "212ebbc5b3740398 212ebbc500000001 4b74109646b7dc31 4b74109646b7dc31");
    check('\xe9', "cce9", "510935471bfc3955 5109354700000001 fdbac6934d290183 fdbac6934d290183");
    check(std::int64_t{INT64_MIN}, "cfffffffffffffffff",
          "90a9a21f83b99e57 90a9a21f00000001 9669f3c61acdbbb9 9669f3c61acdbbb9");
    check(std::uint16_t{300}, "cd012c",
          "b3f12a936e2b70f8 b3f12a9300000001 45f023d31bb1097e 45f023d31bb1097e");
    check(-0.5F, "cfbfe0000000000000",
          "aaaa7dbe79b00014 aaaa7dbe00000001 58f03f7144730d46 58f03f7144730d46");
    check(std::numeric_limits<double>::quiet_NaN(), "cf7ff8000000000000",
          "212ebbc5b3740398 212ebbc500000001 01c8105f3b94a75e 01c8105f3b94a75e");
    check(std::tuple(Level::high, on, Switch::yes, std::byte{200}), "04040101ccc8",
          "a79e1980f02e46b8 7ba7275d00000001 6b6e32f2847b90e7 6b6e32f2847b90e7");
    check(milliseconds(-65), "cc81",
          "a294373d6665073b a294373d00000001 f5e6224ee1cb7bba f5e6224ee1cb7bba");
    check(duration<double>(0.25), "cf3fd0000000000000",
          "6bd0ccf6dc5ab15c 6bd0ccf600000001 95dc2832c4eb2975 95dc2832c4eb2975");
    check(sys_seconds(seconds(3)), "06",
          "8bbe1921f80bd7a8 8bbe192100000001 41f462b42cbbb0f1 41f462b42cbbb0f1");
    check(time_point<steady_clock, microseconds>(microseconds(9)), "12",
          "71937817ed2a5354 7193781700000001 e935d34f1cefa517 e935d34f1cefa517");
}

TEST_CASE("containers_keep_their_formats") {
    check(std::string("more than eight"), "c40f6d6f7265207468616e206569676874",
          "681b27efda71f2af 6b16149900000001 64727dd0a0567221 64727dd0a0567221");
    check(std::u16string(u"ab"), "026162",
          "0949f368381215bf 15181cc400000001 ad5e2d1c1c5a36a1 ad5e2d1c1c5a36a1");
    check(std::vector<std::uint8_t>{1, 200}, "0201ccc8",
          "ef897a1bdc8792cb 419c12a500000001 6fa1ef0ce256ecf1 6fa1ef0ce256ecf1");
    check(std::vector{true, false}, "020100",
          "3461acb775aa5f93 e36c610700000001 da4d985424e818e1 da4d985424e818e1");
    check(std::deque<std::list<int>>{{1, 2}, {}}, "0202020400",
          "8f447a22a4aef9f2 66611d7d00000001 945793fd1944a9bc 945793fd1944a9bc");
    check(std::set{3, 1}, "020206",
          "1b52b05cb33cf5a5 e928889700000001 eea864c836ade5f3 eea864c836ade5f3");
    check(std::multimap<int, char>{{1, 'a'}, {1, 'b'}}, "02020261020262",
          "6000b5ea075e5228 9bf8a36000000001 4b1a5c7c738a91ba 4b1a5c7c738a91ba");
    check(std::map<std::string, Point>{{"a", {}}, {"b", {1, 3}}},
          "0202c40161c402020402c40162c4020206",
          "82f54bdc04501dc7 7d2e3e7300000001 61440d9200862097 61440d9200862097");
    check(std::unordered_map<int, std::unordered_multiset<int>>{{1, {2, 2}}}, "010202020404",
          "ac732ff1383e9837 880a56c900000001 c0807e0b52fa0596 c0807e0b52fa0596");
    check(boost::container::flat_map<int, Level>{{1, Level::high}}, "01020204",
          "4a9a430ce5dadff4 a474f4b800000001 6989b94c43c269c9 6989b94c43c269c9");
    check(boost::container::small_vector<int, 2>{1, 2, 3}, "03020406",
          "c68198eea5b1e2d7 292622c100000001 a8db7a284fb23115 a8db7a284fb23115");
    check(boost::circular_buffer<int>(2, 5), "020a0a",
          "be96f0ee89c8470d daa2bfd400000001 a8db7a284fb23115 a8db7a284fb23115");
    check(DerivedList{{4}}, "0108",
          "e45938ad5b6e4492 0d4f7b8900000001 a8db7a284fb23115 a8db7a284fb23115");
}

TEST_CASE("compound_values_keep_their_formats") {
    using Choice = std::variant<std::monostate, Point, std::string, Point>;
    check(std::optional<Point>(), "00",
          "48e6023f02dc7f95 9e3779b900000001 c0e0bdcacebdd822 c0e0bdcacebdd822");
    check(std::optional<std::optional<int>>(std::in_place), "0100",
          "25c5f0769647b05d a2d6069200000001 57e9f9f45b2a1141 57e9f9f45b2a1141");
    check(std::vector{Choice(), Choice(std::in_place_index<3>), Choice("a")},
          "0300c40003c402020402c40161",
          "d23ab9ba5b5d4f80 99ff8cfe00000001 cd58523fde630f1b cd58523fde630f1b");
    check(std::tuple<>(), "00",
          "9e3779b9e17d05ac 9e3779b900000001 7d05c3e7efca6aa1 7d05c3e7efca6aa1");
    check(std::pair(Point{1, 5}, std::array<int, 0>()), "02c402020a00",
          "c9fc5b99b3415b67 473789f900000001 26e2d12eff485d0e 9ee08c84ce7b402d");
    check(std::array<std::array<char, 2>, 1>{{{'a', 'b'}}}, "01026162",
          "001f0f1bafee87fe f148faf700000001 803b513e86f0dabf 803b513e86f0dabf");
    check(Empty(), "c400", "9e3779b9e17d05ac 9e3779b900000001 cbc8eea8582f953d cbc8eea8582f953d");
    check(Everything(),
          "c43401cce903cf3fe000000000000004c40f6d6f7265207468616e206569676874060100017802010002"
          "616202616101026101026162",
          "edb5537468df7242 9e3779b900000001 6a289b40bb711f5e 6a289b40bb711f5e");
    check(Everything{.number = 5, .choice = true},
          "c43401cce90acf3fe000000000000004c40f6d6f7265207468616e206569676874060100000102010002"
          "616202616101026101026162",
          "bc81e3189ea530ca ccde87c400000001 6a289b40bb711f5e 72c0f94e11c7fa08");
    check(OtherDefaults{.origin = {1, 2}, .labelled = {}, .maybe = Point{7, 8}},
          "c419c402020402c4020608c402060a02c4020204c40001c4020e10",
          "b2a55ac1815f5d72 c4fb1ad300000001 e28c63ac0c494b06 b20e4cb5c7deb150");
    check(Tree{{Tree(), Tree{{Tree()}, Level::high}}}, "c40e02c4020000c40601c40200000400",
          "358f07883202996a fb79913600000001 a1d1b532eaa55df8 686647e89b422af8");
    check(InheritsOnlyMember{{6}}, "c4010c",
          "e37852cdadb006a5 be2332e700000001 94349386a9be8366 81478ded2ff59ad6");
    check(Custom{"own"}, "c4036f776e",
          "9e3779b9e17d05ac 9e3779b900000005 85c2a70cfff05911 85c2a70cfff05911");
    check(HoldsCustom{1, {"own"}}, "c40602c4036f776e",
          "0467d1d1bea2899a 5609882000000005 7a9e4819c21ef5fb 74e5451fbd932868");
    check(SharedBytes(std::string("shared")), "c406736861726564",
          "7181871cbc0a795f 88183ce200000001 85c2a70cfff05911 85c2a70cfff05911");
}
