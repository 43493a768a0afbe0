// How types are classified, and what the searches find among their parts.
#include <doctest/doctest.h>

#include <bitset>
#include <boost/multi_index/hashed_index.hpp>
#include <boost/multi_index/identity.hpp>
#include <boost/multi_index/ordered_index.hpp>
#include <boost/multi_index/random_access_index.hpp>
#include <boost/multi_index/sequenced_index.hpp>
#include <boost/multi_index_container.hpp>
#include <expected>
#include <queue>
#include <span>

#include "little_raft/node/codec/borrowed_parts.hpp"
#include "little_raft/node/codec/command_digest.hpp"
#include "little_raft/node/codec/type_usage.hpp"
#include "tests/node/codec/everything.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;

struct Seat {
    int row = 1;
    bool operator==(const Seat&) const = default;
};
struct DerivedSeat : Seat {
    int number = 0;
};

template <class T>
struct Holds {
    int before;
    T member;
};
struct EncodesView {
    std::string encode() const;
    std::string_view text;
};
struct Explicit {
    explicit Explicit() = default;
};
struct Numbered {
    explicit Numbered(int) {}
};
struct Flagged {
    const Numbered id;
    int flags : 3;
};
const std::string nobody;
struct RefersByDefault {
    const std::string& name = nobody;
};
struct Branches {
    std::vector<Branches> below;
};

template <class... T>
constexpr bool all_borrow = (has_borrowed_part<T> && ...);
template <class... T>
constexpr bool none_borrows = (!has_borrowed_part<T> && ...);

template <class... Index>
using Indexed = boost::multi_index_container<int, boost::multi_index::indexed_by<Index...>>;

/// The types share all formats, so a program may replace one with the other.
template <class Expected, class Variant>
void check_is_stored_as(const Expected& value, const Variant& same) {
    CHECK(to_bytes(value) == to_bytes(same));
    CHECK((from_bytes<Expected>(to_bytes(same)).value() == value));
    CHECK(Digest().add(value).value() == Digest().add(same).value());
    CHECK(CommandDigest::of(value) == CommandDigest::of(same));
    CHECK(to_bytes(ShapeBuilder::type_of<Expected>()) ==
          to_bytes(ShapeBuilder::type_of<Variant>()));
}

}  // namespace

TEST_CASE("an_expected_is_stored_as_a_variant") {
    using Booking = std::expected<Seat, std::string>;
    using Either = std::variant<Seat, std::string>;
    check_is_stored_as(Booking(Seat{7}), Either(Seat{7}));
    check_is_stored_as(Booking(std::unexpect, "sold out"), Either("sold out"));
    using Done = std::expected<void, int>;
    check_is_stored_as(Done(), std::variant<std::monostate, int>());
    check_is_stored_as(Done(std::unexpect, 5), std::variant<std::monostate, int>(5));
    CHECK(!from_bytes<Done>("\2\1"));
    CHECK(has_unordered_container<std::expected<int, std::unordered_set<int>>>());
}

TEST_CASE("a_result_that_points_elsewhere_is_found_at_any_depth") {
    using Names = std::map<int, std::string>;
    CHECK(all_borrow<const char*, std::string_view, std::span<const int>, Names::const_iterator,
                     std::reference_wrapper<const int>,
                     decltype(std::declval<const Names&>() | std::views::keys)>);
    CHECK(all_borrow<std::optional<std::string_view>, std::map<std::string_view, int>,
                     std::pair<int, const std::string&>, std::variant<int, const Seat*>,
                     std::expected<std::string_view, int>, Holds<std::vector<std::string_view>>,
                     Holds<const std::string&>, Holds<const char* [2]>, EncodesView>);
    CHECK(all_borrow<Holds<const Numbered&>, Holds<Numbered&>, RefersByDefault,
                     std::vector<bool>::reference>);
    CHECK(none_borrows<Holds<const Numbered>, Flagged, std::vector<bool>, std::bitset<8>, bool>);
    CHECK(none_borrows<void, Names, codec_tests::Everything, Branches, DerivedSeat, std::queue<int>,
                       std::shared_ptr<const Names>, std::unique_ptr<int>, Holds<const int>,
                       Holds<int[2]>, std::optional<int>, Holds<const Explicit>, Holds<int (*)()>>);
}

TEST_CASE("a_multi_index_container_may_have_only_one_order_of_its_own") {
    namespace index = boost::multi_index;
    using Unique = index::ordered_unique<index::identity<int>>;
    using NonUnique = index::ordered_non_unique<index::identity<int>>;
    using Hashed = index::hashed_unique<index::identity<int>>;
    CHECK(has_second_order<Indexed<Unique, index::sequenced<>>>);
    CHECK(has_second_order<Indexed<Unique, index::random_access<>>>);
    CHECK(has_second_order<Indexed<NonUnique, NonUnique>>);
    CHECK(!has_second_order<Indexed<index::sequenced<>, Unique, Hashed>>);
    CHECK(!has_second_order<Indexed<NonUnique, Unique>>);
    CHECK(has_unordered_container<Indexed<index::sequenced<>, Hashed>>());
    CHECK(!has_unordered_container<Indexed<index::sequenced<>, Unique>>());
}
