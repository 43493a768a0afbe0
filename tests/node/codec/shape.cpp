// The shape that the node derives from a user's type, with its enumerators, and which changes of a
// shape would be misread.
#include <doctest/doctest.h>

#include "little_raft/node/codec/shape_change.hpp"
#include "tests/node/codec/everything.hpp"

namespace {

using namespace little_raft::node::detail;
using codec_tests::Everything;
using Kind = ShapePart::Kind;

/// Its children are unsigned numbers.
Shape with_root(Kind kind, std::uint64_t length = 0) {
    ShapePart root{kind, {}, length};
    if (kind >= Kind::plain_struct) root.children.assign(kind == Kind::tuple ? length : 1, 1);
    return {root, {Kind::unsigned_number}};
}

bool misreads(const Shape& written, const Shape& reading) {
    return ShapeChange::find_misreading(written, reading, "it").has_value();
}

/// Each word is an alternative: the name of a struct, and the kind of its one member as a digit.
Shape variant_of(std::initializer_list<std::string> words) {
    Shape shape{{Kind::variant}};
    for (const std::string& word : words) {
        const auto place = static_cast<std::uint32_t>(shape.size());
        shape[0].children.push_back(place);
        shape.push_back(
            {Kind::plain_struct, {place + 1}, 0, "", "", word.substr(0, word.size() - 1)});
        shape.push_back({static_cast<Kind>(word.back() - '0')});
    }
    return shape;
}

}  // namespace

TEST_CASE("shape_describes_each_kind_of_member") {
    const DescribedType type = ShapeBuilder::type_of<Everything>();
    std::string described;
    for (const std::uint32_t place : type.shape.at(0).children) {
        const ShapePart& part = type.shape.at(place);
        const PartDetails& details = type.details_of(place);
        described += fmt::format("{}:{}/{}{} ", static_cast<int>(part.kind), details.bits,
                                 part.children.size(), details.has_keys ? "k" : "");
    }
    // The numbers of the kinds are stored.
    CHECK(described ==
          "2:1/0 2:8/0 3:16/0 4:32/0 3:8/0 5:0/0 3:64/0 8:0/1 7:0/2 9:0/1 10:0/1k 9:0/1k 11:0/1k "
          "12:0/1 ");
    const std::vector<std::uint32_t>& members = type.shape[0].children;
    CHECK(type.shape[0].name.ends_with("::Everything"));
    CHECK(type.details_of(members[4]).enumerators == 0b101);
    CHECK(type.shape[members[6]].unit == "1/1 s");
    CHECK(type.shape[members[6]].clock == "system");
    CHECK(type.shape[members[13]].length == 2);
    CHECK(ShapeBuilder::shape_of<std::chrono::steady_clock::time_point>().at(0).clock == "steady");
    CHECK(type.details_of(static_cast<std::uint32_t>(type.shape.size())).bits == 0);

    Shape shape = with_root(Kind::optional);
    CHECK(is_well_formed(shape));
    shape[0].children.push_back(2);
    CHECK(!is_well_formed(shape));
}

TEST_CASE("shape_change_lets_pass_only_kinds_that_keep_their_meaning") {
    // A row for each written kind, and a column for each reading kind. X: it would be misread.
    const std::string_view expected[] = {"..............",   // saved by the user
                                         "X.XXX.XXXXXXXX",   // encoded by the user
                                         "XX.XXXXXXXXXXX",   // unsigned
                                         "XXX.XXXXXXXXXX",   // signed
                                         "XXXX.XXXXXXXXX",   // floating point
                                         "X.XXX.XXXXXXXX",   // string
                                         "X.XXXX.XXXXXXX",   // struct
                                         "XXXXXXX.XXXXXX",   // variant
                                         "XXXXXXXX......",   // optional
                                         "XXXXXXXX..XX..",   // sequence
                                         "XXXXXXXX...X..",   // set
                                         "XXXXXXXX......",   // map
                                         "XXXXXXXX..XX..",   // array
                                         "XXXXXXXX..XX.."};  // tuple
    for (std::size_t was = 0; was < std::size(expected); ++was) {
        std::string row;
        for (std::size_t is = 0; is < std::size(expected); ++is)
            row +=
                misreads(with_root(static_cast<Kind>(was), 2), with_root(static_cast<Kind>(is), 2))
                    ? 'X'
                    : '.';
        CAPTURE(was);
        CHECK(row == expected[was]);
    }
    CHECK(misreads(with_root(Kind::tuple, 2), with_root(Kind::array, 3)));
    CHECK(misreads(with_root(Kind::array, 3), with_root(Kind::tuple, 2)));
    CHECK(
        ShapeChange::find_misreading({{static_cast<Kind>(14)}}, with_root(Kind::array, 3), "it") ==
        "it was a type from a later version but is now an array of 3");
}

TEST_CASE("shape_change_compares_units_and_clocks_where_both_are_known") {
    const Shape plain{{Kind::signed_number}}, seconds{{Kind::signed_number, {}, 0, "1/1 s"}};
    const Shape system{{Kind::signed_number, {}, 0, "1/1 s", "system"}};
    const Shape steady{{Kind::signed_number, {}, 0, "1/1 s", "steady"}};
    for (const Shape& other : {plain, seconds, system}) {
        CHECK(!misreads(system, other));
        CHECK(!misreads(other, system));
    }
    CHECK(misreads(system, steady));
    CHECK(misreads(seconds, {{Kind::signed_number, {}, 0, "60/1 s"}}));
}

TEST_CASE("shape_change_compares_each_element_of_a_tuple_with_the_items_of_a_container") {
    const Shape mixed{{Kind::tuple, {1, 2}, 2}, {Kind::unsigned_number}, {Kind::signed_number}};
    CHECK(ShapeChange::find_misreading(with_root(Kind::sequence), mixed, "it")
              .value()
              .starts_with("it, element 2 was an unsigned"));
    CHECK(ShapeChange::find_misreading(mixed, with_root(Kind::sequence), "it")
              .value()
              .starts_with("it, each item was a signed"));
    CHECK(!misreads(with_root(Kind::tuple, 0), with_root(Kind::sequence)));
}

TEST_CASE("shape_change_finds_alternatives_that_have_moved") {
    CHECK(misreads(variant_of({"A2", "B2"}), variant_of({"B2", "A2"})));
    CHECK(misreads(variant_of({"A2"}), variant_of({"New2", "A2"})));
    CHECK(misreads(variant_of({"A2", "B2"}), variant_of({"B2"})));
    CHECK(!misreads(variant_of({"A2", "B2"}), variant_of({"A2", "Renamed2", "New2"})));
    CHECK(!misreads(variant_of({"A2"}), variant_of({"A2", "A2"})));
    CHECK(!misreads(variant_of({"A2", "A2"}), variant_of({"A2"})));
    CHECK(!misreads(variant_of({"A2", "2"}), variant_of({"2", "B2"})));

    // The old type stays under another name, unless the one in its place looks different too.
    const Shape before = variant_of({"A2"});
    Shape after = variant_of({"Old2", "A3"});
    CHECK(!misreads(before, after));
    after[1].children.push_back(2);
    CHECK(misreads(before, after));

    after = variant_of({"Old2", "A2"});
    after[4].unit = "1/1 s";
    CHECK(!misreads(before, after));
}

TEST_CASE("enumerators_of_a_boolean_enum_count_as_unknown") {
    enum class Switch : bool { off, on };
    CHECK(enumerators_of<Switch>() == 0);
}

TEST_CASE("enumerators_are_read_from_the_signatures_of_both_compilers") {
    const auto signature = [](std::string text, const std::string& number, std::size_t count,
                              const char* end) {
        for (std::size_t value = 2; value < count; ++value)
            text += ", " + number + std::to_string(value);
        return text + end;
    };
    const auto parse = [](const std::string& text) {
        return little_raft::reflection_detail::parse_enumerators(text, -1, 64);
    };
    const std::string of_gcc = "f() [with auto ...Values = {(A<1, 2>::E)0, A<1, 2>::red7";
    const std::string of_clang = "f() [Values = <(anonymous namespace)::red, 1";
    CHECK(parse(signature(of_gcc, "(A<1, 2>::E)", 64, "}]")) == Enumerators{{0, "red7"}});
    CHECK(parse(signature(of_clang, "", 64, ">, more]")) == Enumerators{{-1, "red"}});
    CHECK(parse(signature("Values = <0, red", "", 63, ", last>")) ==
          Enumerators{{0, "red"}, {62, "last"}});
    CHECK(parse(signature(of_clang, "", 63, ">]")).empty());
    CHECK(parse(signature(of_clang, "", 65, ">]")).empty());
    CHECK(parse(signature("Others<red, 1", "", 64, ">")).empty());
}
