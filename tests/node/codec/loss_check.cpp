// What a program would lose of a value that another program has written, which members hold their
// defaults, and which parts of a type have been used. All three follow descriptions of types, which
// most tests write by hand.
#include "little_raft/node/codec/loss_check.hpp"

#include <doctest/doctest.h>

#include <cmath>

#include "little_raft/node/codec/type_usage.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;
using namespace std::string_literals;
using Kind = ShapePart::Kind;

DescribedType leaf(Kind kind, std::uint64_t bits = 0, std::uint64_t enumerators = 0) {
    return {{{kind}}, {{bits, enumerators}}};
}

DescribedType around(Kind kind, const std::vector<DescribedType>& children,
                     std::uint64_t length = 0) {
    DescribedType type{{{kind, {}, length, "", "", kind == Kind::plain_struct ? "S" : ""}}, {{}}};
    for (const DescribedType& child : children) {
        const auto first = static_cast<std::uint32_t>(type.shape.size());
        type.shape[0].children.push_back(first);
        for (ShapePart part : child.shape) {
            for (std::uint32_t& place : part.children) place += first;
            type.shape.push_back(part);
        }
        type.details.insert(type.details.end(), child.details.begin(), child.details.end());
    }
    return type;
}

/// It has no recorded defaults, so zeros count as such.
DescribedType struct_of(const std::vector<DescribedType>& members) {
    return around(Kind::plain_struct, members);
}
DescribedType variant_of(const std::vector<DescribedType>& alternatives) {
    return around(Kind::variant, alternatives);
}
DescribedType list_of(const DescribedType& item) { return around(Kind::sequence, {item}); }
DescribedType enum_of(std::uint64_t enumerators, Kind kind = Kind::unsigned_number) {
    return leaf(kind, 8, enumerators);
}

const DescribedType narrow = leaf(Kind::unsigned_number, 8), wide = leaf(Kind::unsigned_number, 64);
const DescribedType any_text = leaf(Kind::string), own_class = leaf(Kind::encoded_by_user);
/// A list of such lists.
const DescribedType tree{{{Kind::sequence, {0}}}, {PartDetails{}}};

std::string nested(const std::string& members) { return to_bytes(members); }

std::string verdict(const DescribedType& written, const DescribedType& reading,
                    const std::string& bytes) {
    const LossCheck check(written, reading);
    if (!check.can_lose()) return "cannot lose";
    Reader in(bytes);
    const LossCheck::Result result = check.check(in);
    CHECK(check.find_loss(bytes) == result.loss);
    return result.loss.value_or("whole") + (result.is_skippable ? ", skippable" : "") +
           (result.fits_writer ? "" : ", foreign");
}

/// The children and the enumerators in use, for each part.
std::string uses_of(const TypeUsage& used) {
    std::string uses;
    const TypeUsage::Record record = used.record();
    for (const TypeUsage::Use& use : record.uses)
        uses += fmt::format("{}{}/{}", uses.empty() ? "" : " ", use.children, use.enumerators);
    return uses;
}

struct Named {
    std::string name;
};
struct NamedAndCounted {
    std::string name;
    int count = 0;
};

}  // namespace

TEST_CASE("loss_is_possible_only_where_the_reader_holds_less") {
    const DescribedType unknown_width = leaf(Kind::unsigned_number);
    const DescribedType maybe = around(Kind::optional, {narrow});
    const DescribedType two = around(Kind::array, {narrow}, 2);
    const std::pair<DescribedType, DescribedType> shrinking[] = {
        {wide, narrow},
        {enum_of(0b11), enum_of(0b01)},
        {struct_of({narrow, narrow}), struct_of({narrow})},
        {struct_of({wide, narrow}), struct_of({narrow, narrow})},
        {variant_of({narrow, any_text}), variant_of({narrow})},
        {list_of(narrow), maybe},
        {list_of(narrow), two},
        {list_of(narrow), around(Kind::tuple, {narrow, narrow}, 2)}};
    for (const auto& [more, less] : shrinking) {
        CHECK(LossCheck(more, less).can_lose());
        CHECK(!LossCheck(more, less).can_misread());
        CHECK(!LossCheck(less, more).can_lose());
        CHECK(!LossCheck(less, less).can_lose());
    }
    const std::pair<DescribedType, DescribedType> not_known[] = {{wide, unknown_width},
                                                                 {enum_of(0b11), narrow},
                                                                 {leaf(Kind::saved_by_user), maybe},
                                                                 {struct_of({narrow}), own_class},
                                                                 {wide, {}},
                                                                 {{}, wide}};
    for (const auto& [written, reading] : not_known) {
        CHECK(!LossCheck(written, reading).can_lose());
        CHECK(!LossCheck(written, reading).find_loss("\xcd\1\1"));
    }
    CHECK(LossCheck(list_of(narrow), list_of(any_text)).can_misread());
    CHECK(LossCheck(struct_of({narrow}), leaf(Kind::saved_by_user)).can_misread());
    const DescribedType moved = variant_of({own_class, struct_of({})});
    CHECK(LossCheck(variant_of({struct_of({})}), moved).can_misread());
}

TEST_CASE("loss_check_tells_a_loss_from_bytes_of_another_program") {
    const DescribedType longer = struct_of({wide, narrow}), shorter = struct_of({narrow});
    CHECK(verdict(longer, shorter, nested("\xcc\xff\0"s)) == "whole");
    CHECK(verdict(longer, shorter, nested("\1")) == "whole");
    CHECK(verdict(longer, shorter, nested("\1\1")) == "member 2 of S, skippable");
    CHECK(verdict(longer, shorter, nested("\xcd\1\0\1"s)) ==
          "a number that needs more than 8 bits");
    CHECK(verdict(longer, shorter, nested("\1\0\0"s)) == "whole, foreign");
    CHECK(verdict(longer, shorter, nested("\1") + "\1") == "whole, foreign");
    CHECK(verdict(longer, shorter, nested("\1\xc4")) == "whole, foreign");
    CHECK(verdict(struct_of({narrow, own_class}), shorter, nested("\1\1")) == "whole, foreign");

    const DescribedType more = variant_of({narrow, any_text, wide, narrow});
    const DescribedType fewer = variant_of({any_text, any_text, wide});
    CHECK(verdict(more, fewer, "\0\1"s) == "a value whose type has changed");
    CHECK(verdict(more, fewer, "\1" + nested("text")) == "whole");
    CHECK(verdict(more, fewer, "\2\xcd\1\1") == "whole");
    CHECK(verdict(more, fewer, "\3\1") == "alternative 4");
    CHECK(verdict(more, fewer, "\4\1") == "whole, foreign");

    // The reader's own decode() gets the whole struct.
    CHECK(verdict(struct_of({longer, own_class, wide}), struct_of({own_class, own_class, narrow}),
                  nested(nested("\1\1") + nested("own") + "\1")) == "whole");
}

TEST_CASE("loss_check_counts_the_items_for_an_array_or_an_optional") {
    const DescribedType list = list_of(wide), two = around(Kind::array, {narrow}, 2);
    CHECK(verdict(list, two, "\2\1\1") == "whole");
    CHECK(verdict(list, two, "\1\1") == "a container of 1 items");
    CHECK(verdict(list, two, "\3\1\1\1") == "a container of 3 items");
    CHECK(verdict(list, two, "\2\1\xcd\1\1") == "a number that needs more than 8 bits");
    CHECK(verdict(list, two, "\3\1\1") == "whole, foreign");
    CHECK(verdict(list, around(Kind::optional, {wide}), "\0"s) == "whole");
    CHECK(verdict(list, list_of(narrow), "\3\1\1\1") == "whole");
    CHECK(verdict(around(Kind::tuple, {}), around(Kind::optional, {narrow}), "\0"s) == "whole");
    CHECK(verdict(around(Kind::tuple, {}), around(Kind::optional, {narrow}), "\1\1") ==
          "whole, foreign");
}

TEST_CASE("loss_check_knows_the_enumerators_below_64") {
    const DescribedType more = enum_of(0b1011), fewer = enum_of(0b0001);
    CHECK(verdict(more, fewer, "\0"s) == "whole");
    CHECK(verdict(more, fewer, "\3") == "the enumerator 3 of , skippable");
    CHECK(verdict(more, fewer, "\2") == "whole, foreign");
    for (const std::uint64_t beyond : {65U, 66U})
        CHECK(verdict(more, fewer, to_bytes(beyond)) == "whole");
    CHECK(verdict(enum_of(0b10), fewer, to_bytes(64U)) == "whole");
    CHECK(verdict(wide, fewer, "\2") == "whole");

    const DescribedType signed_more = enum_of(0b11, Kind::signed_number);
    const DescribedType signed_fewer = enum_of(0b01, Kind::signed_number);
    CHECK(verdict(signed_more, signed_fewer, to_bytes(1)) == "the enumerator 1 of , skippable");
    CHECK(verdict(signed_more, signed_fewer, to_bytes(-2)) == "whole");
}

TEST_CASE("loss_of_a_member_behind_a_string_is_found") {
    const LossCheck check(ShapeBuilder::type_of<NamedAndCounted>(), ShapeBuilder::type_of<Named>());
    CHECK(!check.find_loss(to_bytes(NamedAndCounted{"name", 0})));
    CHECK(check.find_loss(to_bytes(NamedAndCounted{"name", 1})).value_or("").find("member 2") !=
          std::string::npos);
}

TEST_CASE("default_of_a_type_without_recorded_defaults_is_all_zeros") {
    struct Sample {
        DescribedType type;
        std::string zero, other;
    };
    const Sample members[] = {
        {narrow, "\0"s, "\1"},
        {any_text, nested(""), nested("\0"s)},
        {list_of(narrow), "\0"s, "\1\0"s},
        {around(Kind::array, {narrow}, 2), "\2\0\0"s, "\2\1\0"s},
        {around(Kind::tuple, {narrow, any_text}, 2), "\2\0\xc4\0"s, "\2\1\xc4\0"s},
        {variant_of({narrow, narrow}), "\0\0"s, "\1\0"s},
        {variant_of({narrow}), "\0\0"s, "\0\1"s},
        {struct_of({narrow, narrow}), nested("\0"s), nested("\0\1"s)},
        {struct_of({narrow}), nested("\0"s), nested("\0\0"s)},
        {struct_of({own_class, struct_of({})}), nested(""), nested(nested("") + nested(""))}};
    for (const Sample& member : members)
        for (const std::string& bytes : {member.zero, member.other}) {
            Reader in(bytes);
            CHECK(DefaultCheck::takes_default(in, struct_of({member.type}), 0, 0) ==
                  (bytes == member.zero));
            CHECK(in.complete());
        }
    Reader unknown_alternative("\1\1");
    DefaultCheck::takes_default(unknown_alternative, struct_of({variant_of({narrow})}), 0, 0);
    CHECK(unknown_alternative.failed());
}

TEST_CASE("default_that_is_not_a_number_is_any_such_value") {
    DescribedType type = struct_of({leaf(Kind::floating_point, 64)});
    type.details[0].defaults = {Digest().add(std::nan("")).value()};
    for (const double value : {-std::nan("7"), 0.0}) {
        const std::string bytes = to_bytes(value);
        Reader in(bytes);
        CHECK(DefaultCheck::takes_default(in, type, 0, 0) == std::isnan(value));
    }
}

TEST_CASE("descriptions_are_followed_only_to_a_bounded_depth") {
    for (const int depth : {shape_depth_max - 1, shape_depth_max + 1}) {
        const bool is_followed = depth < shape_depth_max;
        const std::string bytes = std::string(static_cast<std::size_t>(depth), '\1') + '\0';
        Reader in(bytes);
        DefaultCheck::takes_default(in, struct_of({tree}), 0, 0);
        CHECK(in.complete() == is_followed);
        CHECK(verdict(tree, {{{Kind::optional, {0}}}}, bytes) ==
              (is_followed ? "whole" : "whole, foreign"));
        TypeUsage used(around(Kind::tuple, {tree, enum_of(0b10)}, 2));
        used.add("\2" + bytes + "\1");
        CHECK(used.record().uses.at(2).enumerators == (is_followed ? 0b10 : 0));
    }
}

TEST_CASE("usage_grows_with_each_value_until_it_is_cleared") {
    TypeUsage used(
        variant_of({struct_of({any_text, enum_of(0b111), narrow}), list_of(enum_of(0b110))}));
    used.add("\0"s + nested(nested("") + "\0\0"s));
    CHECK(uses_of(used) == "1/0 0/0 0/0 0/0 0/0 0/0 0/0");
    used.add("\1\3\1\2\3");
    CHECK(uses_of(used) == "2/0 0/0 0/0 0/0 0/0 0/0 0/6");
    used.add("\0"s + nested(nested("text") + "\2\0"s));
    CHECK(uses_of(used) == "2/0 2/0 0/0 0/4 0/0 0/0 0/6");
    used.add("\0"s + nested(nested("text") + "\0"s));
    CHECK(uses_of(used) == "2/0 2/0 0/0 0/5 0/0 0/0 0/6");
    used.clear();
    CHECK(uses_of(used) == "0/0 0/0 0/0 0/0 0/0 0/0 0/0");
}

TEST_CASE("usage_names_each_enumerator_that_this_type_lacks") {
    TypeUsage theirs(list_of(enum_of(0b111)));
    theirs.add("\2\1\2"s);
    CHECK(TypeUsage(list_of(enum_of(0b001))).merge(theirs.record()) ==
          std::set{"the enumerator 1 of "s, "the enumerator 2 of "s});
}

TEST_CASE("usage_of_another_program_is_added_as_far_as_this_type_has_it") {
    TypeUsage theirs(list_of(variant_of({enum_of(0b111), narrow, narrow})));
    const DescribedType own = around(Kind::optional, {variant_of({enum_of(0b011), narrow})});
    TypeUsage used(own);
    used.add("\1\0\0"s);
    theirs.add("\2\0\1\1\0"s);
    CHECK(used.merge(theirs.record()).empty());
    CHECK(uses_of(used) == "0/0 2/0 0/3 0/0");

    theirs.add("\1\2\0"s);
    CHECK(used.merge(theirs.record()) == std::set{"alternative 3"s});
    theirs.clear();
    theirs.add("\1\0\2"s);
    CHECK(used.merge(theirs.record()) == std::set{"the enumerator 2 of "s});
    CHECK(uses_of(used) == "0/0 2/0 0/3 0/0");
    CHECK(TypeUsage(list_of(own_class)).merge(theirs.record()).empty());

    TypeUsage::Record record = used.record();
    CHECK(record.is_well_formed());
    SUBCASE("more children than there are") { ++record.uses[1].children; }
    SUBCASE("a part without its use") { record.uses.pop_back(); }
    SUBCASE("a child that does not exist") { record.shape[0].children[0] = 4; }
    CHECK(!record.is_well_formed());
}
