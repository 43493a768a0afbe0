// The names of fields and enumerators, and which changes of them show that values would shift.
#include <doctest/doctest.h>

#include "little_raft/node/codec/answer_signature.hpp"
#include "little_raft/node/codec/reflection.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;
using Names = std::vector<std::string>;

struct Account {
    long limit = 0, balance = 0;
};
struct Inserted {
    long limit = 0, reserved = 0, balance = 0;
};
struct Swapped {
    long balance = 0, limit = 0;
};
struct RenamedAndAppended {
    long overdraft = 0, balance = 0, reserved = 0;
};
/// The manual's way to change the type of a field.
struct Converted {
    long limit = 0, old_balance = 0;
    double balance = 0;
};

enum class Stage { open, paid, refunded = 3 };
enum class InsertedStage { open, held, paid, refunded };
enum class FilledStage { created, paid, disputed, refunded, closed };

template <class Key, class Value>
struct Unusual {
    struct Empty {};
    Account first;
    [[no_unique_address]] Empty empty;
    mutable std::map<Key, Value> by_key2;
};

template <class Old, class New>
std::string misreading() {
    return ShapeChange::find_misreading(ShapeBuilder::shape_of<Old>(),
                                        ShapeBuilder::shape_of<New>(), "it")
        .value_or("");
}

template <class Old, class New>
bool has_hidden_move(bool grows_at_end = false) {
    return AnswerSignature::find_hidden_move(ShapeBuilder::shape_of<Old>(),
                                             ShapeBuilder::shape_of<New>(), grows_at_end)
        .has_value();
}

}  // namespace

TEST_CASE("fields_and_enumerators_have_names") {
    struct Local {
        int only = 0;
    };
    enum Unscoped { low, high7 };
    CHECK(field_names<Account>() == Names{"limit", "balance"});
    CHECK(field_names<Local>() == Names{"only"});
    CHECK(field_names<Unusual<int, std::pair<int, Local>>>() == Names{"first", "empty", "by_key2"});
    CHECK(stored_enumerator_names<Stage>() == Names{"open", "paid", "", "refunded"});
    CHECK(stored_enumerator_names<Unscoped>() == Names{"low", "high7"});
    CHECK(stored_enumerator_names<std::byte>().empty());
}

TEST_CASE("names_are_the_same_in_the_signatures_of_both_compilers") {
    const char* of_gcc =
        "f() [with auto ...Values = {(& U<A<1, 2> >::object.U<A<1, 2> >::value.A<1, 2>::limit), "
        "(& U<{anonymous}::A>::object.value.main()::A::b2), (A::E)-3, A::red}]";
    const char* of_clang = "f() [Values = <&object.value.limit, &object.value.b2, -3, red>]";
    for (const char* signature : {of_gcc, of_clang}) {
        CHECK(little_raft::reflection_detail::parse_names(signature, 4) ==
              Names{"limit", "b2", "", "red"});
        CHECK(little_raft::reflection_detail::parse_names(signature, 3).empty());
    }
    CHECK(little_raft::reflection_detail::parse_names("f", 1).empty());
}

TEST_CASE("a_name_at_another_position_is_a_misreading") {
    const std::string field = misreading<std::vector<Account>, std::vector<Inserted>>();
    CHECK(field.starts_with("it, each item: balance was member 2 of "));
    CHECK(field.ends_with("Inserted but is now member 3"));
    CHECK(!misreading<Inserted, Account>().empty());
    CHECK(!misreading<Account, Swapped>().empty());
    const std::string enumerator = misreading<Stage, InsertedStage>();
    CHECK(enumerator.starts_with("it: the enumerator paid of "));
    CHECK(enumerator.ends_with("InsertedStage was 1 but is now 2"));
    CHECK(!misreading<InsertedStage, Stage>().empty());
}

TEST_CASE("a_large_or_negative_enumerator_must_not_move") {
    enum class Large { none, lost = -128, open = 100, shipped, last = 1023 };
    enum class Shifted { open = 100, cancelled, shipped, last = 1023 };
    enum class Raised { none = 64 };
    enum class Negative : std::int8_t { lost = -1 };
    enum class Grown { none, lost = -128, open = 100, sent, returned, last = 1023 };
    enum Unscoped { lost = -128, shipped = 404, failed };
    CHECK(stored_enumerator_names<Large>() ==
          Names{"none", "lost=-128", "open=100", "shipped=101", "last=1023"});
    CHECK(misreading<Large, Shifted>().ends_with("Shifted was 101 but is now 102"));
    CHECK(misreading<Large, Raised>().ends_with("Raised was 0 but is now 64"));
    CHECK(misreading<Large, Negative>().ends_with("Negative was -128 but is now -1"));
    CHECK(misreading<Large, Unscoped>().ends_with("Unscoped was 101 but is now 404"));
    CHECK(misreading<Large, Grown>().empty());
    CHECK(has_hidden_move<Large, Shifted>());
    const LossCheck check(ShapeBuilder::type_of<Large>(), ShapeBuilder::type_of<Shifted>());
    CHECK(check.find_loss(to_bytes(Large::shipped)).has_value());

    Shape of_last_release = ShapeBuilder::shape_of<Large>();
    of_last_release[0].inner_names = {"none"};
    CHECK(!ShapeChange::find_misreading(of_last_release, ShapeBuilder::shape_of<Large>(), ""));
    CHECK(!ShapeChange::find_misreading(ShapeBuilder::shape_of<Large>(), of_last_release, ""));
}

TEST_CASE("enumerators_are_examined_within_the_range_of_their_type") {
    enum class Byte : std::uint8_t { first, last = 255 };
    enum class Letter : char { high = '\xff' };
    enum class Wide : std::uint64_t { last = 1023, beyond = ~0ULL };
    enum Narrow { minus = -2, plus = 1 };
    CHECK(examined_enumerators<Byte>() == Enumerators{{0, "first"}, {255, "last"}});
    CHECK(examined_enumerators<Letter>() == Enumerators{{255, "high"}});
    CHECK(examined_enumerators<Wide>() == Enumerators{{1023, "last"}});
    CHECK(stored_enumerator_names<Narrow>() == Names{"", "plus", "minus=-2"});
}

TEST_CASE("a_final_enumerator_that_moves_may_be_renamed") {
    enum class Counted { red, count };
    enum class Grown { red, green, count };
    enum class Renamed { red, green, colour_count };
    CHECK(misreading<Counted, Grown>().ends_with("just give it a new name)"));
    CHECK(misreading<Counted, Renamed>().empty());
}

TEST_CASE("names_may_be_replaced_and_appended") {
    CHECK(misreading<Account, RenamedAndAppended>().empty());
    CHECK(misreading<RenamedAndAppended, Account>().empty());
    CHECK(misreading<Account, Converted>().empty());
    CHECK(misreading<Converted, Account>().empty());
    CHECK(misreading<Stage, FilledStage>().empty());
    CHECK(misreading<Stage, int>().empty());
}

TEST_CASE("a_shape_without_names_fits_any_names") {
    const Shape named = ShapeBuilder::shape_of<std::pair<Account, Stage>>();
    const Shape of_last_release = from_bytes<Shape>(to_bytes(without_names(named))).value();
    const Shape other = ShapeBuilder::shape_of<std::pair<Swapped, InsertedStage>>();
    CHECK(!ShapeChange::find_misreading(of_last_release, other, ""));
    CHECK(!ShapeChange::find_misreading(other, of_last_release, ""));
    CHECK(from_bytes<std::vector<UnnamedPart>>(to_bytes(named)).value().size() == named.size());
}

TEST_CASE("a_moved_name_counts_in_commands_and_snapshots_of_other_replicas") {
    using Old = std::variant<int, Account>;
    const LossCheck check(ShapeBuilder::type_of<Old>(),
                          ShapeBuilder::type_of<std::variant<int, Inserted>>());
    CHECK(check.find_loss(to_bytes(Old(Account{1, 500}))).has_value());
    CHECK(!check.find_loss(to_bytes(Old(1))));
}

TEST_CASE("a_moved_name_in_an_answer_counts_only_if_signatures_miss_it") {
    CHECK(has_hidden_move<std::optional<Stage>, std::vector<InsertedStage>>());
    CHECK(has_hidden_move<std::variant<Account>, std::variant<Swapped, int>>());
    CHECK(has_hidden_move<Account, Inserted>(true));
    CHECK(!has_hidden_move<Account, Inserted>());
    CHECK(!has_hidden_move<Inserted, Account>(true));
    CHECK(!has_hidden_move<Account, RenamedAndAppended>(true));
    CHECK(!has_hidden_move<std::variant<Account, Swapped>, std::variant<Swapped, Account>>());
    CHECK(!has_hidden_move<Account, Stage>());
}
