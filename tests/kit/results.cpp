// Mistakes that show only in the results of apply_transition or in a large state, and what reports
// say about a difference.
//
// Labels: slow nightly_only long_with_sanitizers
#include <doctest/doctest.h>

#include <cmath>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <variant>
#include <version>
#ifdef __cpp_lib_expected
#include <expected>
#endif

#include "../../examples/addons/little_raft_answering.hpp"
#include "../testing/little_raft_testing.hpp"

using namespace little_raft::testing;
namespace lr = little_raft;

namespace {

enum class Mistake {
    none,
    receipt_from_global_counter,
    snapshot_lacks_receipts,
    receipt_reads_coarse_clock,
    expires_first_in_table,
    returns_first_in_table,
    ignores_all,
} mistake = Mistake::none;

int global_counter = 0;
int coarse_clock = 0;

struct Order {
    int customer = 0;
    enum { reserve, expire, query } operation = query;
};

/// It has no operator==, and only its first member may decide whether two receipts differ.
struct Receipt {
    int number = 0;
    double average = 0;
    const void* shop = nullptr;
    std::string_view greeting;
};

/// Its table iterates in order while it is small, and starts at a place that depends on its history
/// once it has grown. A real hash table does so at a size that depends on the standard library.
struct Shop {
    using Transition = Order;
    struct SnapshotData {
        std::map<int, int> open;
        int next = 0, receipts = 0;
    };

    Receipt apply_transition(const Order& order) {
        if (mistake == Mistake::ignores_all) return {};
        int number = ++receipts;
        if (order.operation == Order::reserve) {
            has_rehashed = has_rehashed || open.size() == 40;
            open[next++] = order.customer;
        } else if (!open.empty()) {
            const int first = has_rehashed ? open.rbegin()->first : open.begin()->first;
            if (mistake == Mistake::returns_first_in_table) number = first;
            open.erase(mistake == Mistake::expires_first_in_table ? first : open.begin()->first);
        }
        if (mistake == Mistake::receipt_from_global_counter) number = ++global_counter;
        if (mistake == Mistake::receipt_reads_coarse_clock) number = coarse_clock;
        return {number, std::nan(""), this, greeting};
    }
    SnapshotData create_snapshot(lr::Index, lr::Term) const {
        return {open, next, mistake == Mistake::snapshot_lacks_receipts ? 0 : receipts};
    }
    void set_snapshot(const lr::Snapshot<SnapshotData>& snapshot) {
        open = snapshot.data.open;
        next = snapshot.data.next;
        receipts = snapshot.data.receipts;
        has_rehashed = false;
    }

    std::map<int, int> open;
    int next = 0, receipts = 0;
    bool has_rehashed = false;
    std::string greeting = std::string(50, static_cast<char>('a' + global_counter++ % 26));
};

struct ShopTest : Subject<lr::AnsweringMachine<Shop>> {
    static lr::RaftCall<Order> transition(Random& random, std::uint64_t id) {
        if (id == 1) ++coarse_clock;  // It ticks between two schedules.
        const auto customer = static_cast<int>(random.below(9));
        return {id, {customer, static_cast<decltype(Order::operation)>(random.below(3))}};
    }
    static auto state(const Shop& shop) { return std::tie(shop.next, shop.open); }
};

SimulationResult check_cluster_of_shops(std::uint64_t schedules = 100) {
    Settings settings{.schedules = schedules, .timeline_directory = "results_timelines"};
    settings.shrinks = false;
    return check<ShopTest>(settings);
}

void fails(const auto& result, std::initializer_list<std::string_view> parts) {
    CHECK_FALSE(result.passed);
    for (const std::string_view part : parts)
        CHECK_MESSAGE(result.text.find(part) != part.npos, part, " is not in:\n", result.text);
}

void fails_without_clock(const auto& result, std::initializer_list<std::string_view> parts) {
    fails(result, parts);
    const std::string explanation = result.text.substr(0, result.text.find("Seed "));
    CHECK_MESSAGE(explanation.find("clock") == explanation.npos, explanation);
}

template <class Value>
std::string difference(const Value& actual, const Value& expected) {
    const auto found = detail::first_difference(actual, expected);
    return found ? found->text() : "none";
}

struct Counter {
    using Transition = int;
    const int& apply_transition(int amount) {
        sum += amount;
        return ++global_counter;
    }
    int sum = 0;
};

struct CounterTest : Subject<lr::AnsweringMachine<Counter>> {
    static lr::RaftCall<int> transition(Random&, std::uint64_t id) { return {id, 1}; }
    static int state(const Counter& counter) { return counter.sum; }
};

class Money {
 public:
    explicit Money(double amount) : amount_(amount) {}
    bool operator==(const Money&) const = default;

 private:
    double amount_;
};

struct Timed {
    int value = 0, microseconds = 0;
    bool operator==(const Timed& other) const { return value == other.value; }
};

template <class Value>
struct Wrapped {
    Value value;
    bool operator==(const Wrapped&) const = default;
};

/// Its operator== does not compile for an Order.
template <class Value>
class Boxed {
 public:
    bool operator==(const Boxed& other) const { return value_ == other.value_; }

 private:
    Value value_ = {};
};

struct Keyed {
    int key = 0, value = 0;
    bool operator<(const Keyed& other) const { return key < other.key; }
};

struct Paired : std::pair<int, Order> {};

struct Tree {
    std::vector<Tree> children;
    int value = 0;
};

}  // namespace

TEST_CASE("results with pointers, views and a NaN cause no false alarm") {
    mistake = Mistake::none;
    for (const Check& check : {check_machine<ShopTest>(), check_snapshots<ShopTest>()})
        CHECK_MESSAGE(check.passed, check.text);
    const SimulationResult result = check_cluster_of_shops();
    CHECK_MESSAGE(result.passed, result.text);
    CHECK(result.text.find("a result of apply_transition") == std::string::npos);
}

TEST_CASE("a result that comes from outside the state is found") {
    mistake = Mistake::receipt_from_global_counter;
    const char* cause = "Likely cause: apply_transition is not deterministic";
    fails(check_machine<ShopTest>(), {"Result of {", ": member 1: ", cause});
    fails(check_cluster_of_shops(), {"returned a different result", ": member 1: ", cause});
}

TEST_CASE("an answer that is returned by reference is compared") {
    fails(check_machine<CounterTest>(), {"Result of {", "apply_transition is not deterministic"});
}

TEST_CASE("a result that depends on what a snapshot omits is found") {
    mistake = Mistake::snapshot_lacks_receipts;
    fails_without_clock(check_snapshots<ShopTest>(), {"member 1: 1 instead of 2"});
    fails_without_clock(check_cluster_of_shops(), {"that the snapshot does not restore"});
}

TEST_CASE("a result that contains the time is found") {
    mistake = Mistake::receipt_reads_coarse_clock;
    fails(check_cluster_of_shops(20), {"Likely cause: apply_transition reads a clock"});
}

TEST_CASE("a dependence on the order of a large table is found") {
    mistake = Mistake::expires_first_in_table;
    for (std::uint64_t seed = 1; seed <= 3; ++seed)
        fails_without_clock(check_snapshots<ShopTest>({.seed = seed}),
                            {"iteration order", "First difference: member 2, key "});
    fails(check_cluster_of_shops(), {"iteration order"});
    mistake = Mistake::returns_first_in_table;
    fails(check_snapshots<ShopTest>(), {"iteration order", "Result of {"});
}

TEST_CASE("schedules in which nothing changes the state have tested nothing") {
    mistake = Mistake::ignores_all;
    fails(check_cluster_of_shops(5), {"has tested nothing"});
}

TEST_CASE("the replay of a single schedule need not change the state") {
    mistake = Mistake::ignores_all;
    CHECK(check<ShopTest>({.schedules = 1, .first = 7}).passed);
}

#ifdef __cpp_lib_expected
TEST_CASE("a std::expected is compared by its value or its error") {
    using Outcome = std::expected<void, int>;
    CHECK(difference(Outcome(), Outcome()) == "none");
    CHECK(difference<Outcome>(std::unexpected(1), std::unexpected(2)) == "error: 1 instead of 2");
    CHECK(difference<Outcome>(std::unexpected(1), {}) == "an error instead of a value");
    CHECK(difference<std::expected<int, int>>(1, 2) == "1 instead of 2");
}
#endif

TEST_CASE("a search whose bounds let no transition be applied is not complete") {
    mistake = Mistake::none;
    const Exploration found = Explorer<DigestTest>({.terms = 0, .crashes = 0}).run();
    CHECK_FALSE(found.failure);
    CHECK_FALSE(found.complete);
}

TEST_CASE("the kinds of transitions are the words that distinguish few groups") {
    std::vector<std::string> samples;
    for (std::size_t id = 0; id < 100; ++id)
        samples.push_back(std::to_string(id) + " shop " + (id % 9 == 0 ? "add 7" : "remove"));
    const std::vector<detail::TransitionKind> kinds = detail::kinds_among(samples);
    REQUIRE(kinds.size() == 2);
    CHECK(kinds[0].includes("{5, shop, add {1}}"));
    CHECK_FALSE(kinds[0].includes("{5, shop, remove}"));
    CHECK_FALSE(kinds[0].includes("add"));
}

TEST_CASE("the first difference is named by its path") {
    using Nested = std::map<std::string, std::variant<int, std::vector<Order>>>;
    const Nested value{{"a", 1}, {"b", std::vector<Order>{{1}, {2}}}};
    CHECK(difference(value, value) == "none");
    CHECK(difference({{"a", 1}}, value) == "key \"b\": absent instead of present");
    CHECK(difference({{"a", 1}, {"b", std::vector<Order>{{1}, {3}}}}, value) ==
          "key \"b\", alternative 2, element 2, member 1: 3 instead of 2");
    CHECK(difference({{"a", 1}, {"b", 1}}, value) == "key \"b\": int instead of alternative 2");
    CHECK(difference(std::vector{true}, {true, false}) == "element 2: absent instead of present");
    CHECK(difference(std::optional(1), {}) == "present instead of absent");
    CHECK(difference(Tree{{{{}, 1}}}, Tree{{{{}, 2}}}) ==
          "member 1, element 1, member 2: 1 instead of 2");
    CHECK(difference(value, {{"a", 1}}) == "key \"b\": present instead of absent");
    CHECK(difference<std::multimap<int, int>>({{1, 0}, {1, 2}}, {{1, 0}, {1, 3}}) ==
          "key 1: 2 instead of 3");
    CHECK(difference<std::set<Keyed>>({{1, 2}}, {{1, 3}}).ends_with("member 2: 2 instead of 3"));
    CHECK(difference(1.0, 1.0 + 1e-9) == "1 instead of 1.0000000010000001");
    CHECK(difference(Money(1), Money(2)).ends_with("one that its operator== finds equal"));
    CHECK(difference(Paired{{1, {2}}}, Paired{{1, {3}}}) == "member 2, member 1: 2 instead of 3");
    const std::string same(1000, '.');
    CHECK(difference(same + 'a' + same, same + 'b' + same).starts_with("character 1001: \"..."));
    CHECK(difference(same + 'a' + same, same + 'b' + same).size() < 150);
}

TEST_CASE("only certain differences count") {
    std::unordered_set<int> rising, falling(1000);
    for (int i = 0; i < 100; ++i) {
        rising.insert(i);
        falling.insert(99 - i);
    }
    CHECK(difference(rising, falling) == "none");
    CHECK(difference<std::unordered_map<int, int>>({{1, 2}}, {{1, 3}}) == "key 1: 2 instead of 3");
    CHECK(difference(Money(1), Money(2)) != "none");
    CHECK(difference(Money(std::nan("")), Money(std::nan(""))) == "none");
    CHECK(difference(Timed{1, 2}, Timed{1, 3}) == "none");
    CHECK(difference(Timed{1, 2}, Timed{2, 2}) == "member 1: 1 instead of 2");
    CHECK(difference(Wrapped<std::vector<Order>>{{{1}}}, {{{2}}}) != "none");
    CHECK(difference(rising.begin(), falling.begin()) == "none");
    CHECK(difference(std::make_shared<int>(), std::make_shared<int>()) == "none");
    CHECK(difference(std::cref(global_counter), std::cref(coarse_clock)) == "none");
    CHECK(difference(Boxed<Order>(), Boxed<Order>()) == "none");
    static_assert(detail::IsComparableResult<Boxed<int>> &&
                  !detail::IsComparableResult<Boxed<Order>>);
    static_assert(detail::IsComparableResult<Receipt> && !detail::IsComparableResult<const int&>);
    static_assert(!detail::IsComparableResult<std::string_view>);
    static_assert(!detail::IsComparableResult<std::unique_ptr<int>>);
}
