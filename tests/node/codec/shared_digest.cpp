// Two programs with different types of answers get the same digest for the same answer.
#include "little_raft/node/codec/shared_digest.hpp"

#include <unordered_set>

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

struct Row {
    std::string name;
};
struct LongerRow {
    std::string name;
    int age = 0;
};

template <class A, class B>
bool have_shared_digest() {
    const DescribedType a = ShapeBuilder::type_of<A>(), b = ShapeBuilder::type_of<B>();
    CHECK(SharedDigest::exists(a, b) == SharedDigest::exists(b, a));
    return SharedDigest::exists(a, b);
}

template <class A, class B>
bool agree(const A& one, const B& other) {
    REQUIRE((have_shared_digest<A, B>()));
    const DescribedType a = ShapeBuilder::type_of<A>(), b = ShapeBuilder::type_of<B>();
    return SharedDigest::of(to_bytes(one), a, b) == SharedDigest::of(to_bytes(other), b, a);
}

}  // namespace

TEST_CASE("shared_digest_ignores_new_fields_at_any_depth") {
    using Rows = std::map<int, Row>;
    using LongerRows = std::map<long, LongerRow>;
    CHECK(agree(Rows{{1, {"ann"}}, {2, {"bob"}}}, LongerRows{{1, {"ann", 5}}, {2, {"bob", 6}}}));
    CHECK(!agree(Rows{{1, {"ann"}}, {2, {"bob"}}}, LongerRows{{1, {"ann", 5}}, {2, {"cy", 6}}}));
    CHECK(!agree(Rows{{1, {"ann"}}}, LongerRows{}));
}

TEST_CASE("shared_digest_tells_alternatives_apart") {
    using Earlier = std::variant<int>;
    using Later = std::variant<int, Row>;
    CHECK(agree(Earlier(1), Later(1)));
    CHECK(!agree(Earlier(1), Later(2)));
    CHECK(!agree(Earlier(0), Later(Row{})));
}

TEST_CASE("shared_digest_ignores_the_order_only_where_there_are_keys") {
    CHECK(agree(std::set{1, 2, 3}, std::unordered_set<long>{2, 3, 1}));
    CHECK(!agree(std::vector{1, 2}, std::vector<long>{2, 1}));
}

TEST_CASE("shared_digest_needs_parts_with_the_same_meaning") {
    CHECK(!have_shared_digest<int, unsigned>());
    CHECK(!have_shared_digest<float, double>());
    CHECK(!have_shared_digest<std::vector<int>, std::set<int>>());
    CHECK(!have_shared_digest<std::vector<Row>, std::vector<std::string>>());
    CHECK(!have_shared_digest<std::variant<Row, LongerRow>, std::variant<LongerRow, Row>>());
    CHECK(!SharedDigest::exists({}, ShapeBuilder::type_of<int>()));
}
