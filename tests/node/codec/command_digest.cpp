// Which commands count as attempts of one request.
#include "little_raft/node/codec/command_digest.hpp"

#include <doctest/doctest.h>

#include <set>
#include <unordered_map>
#include <unordered_set>

#include "little_raft/node/api/conditions.hpp"

namespace command_digest_tests {

using little_raft::node::detail::CommandDigest;

bool match(const auto& a, const auto& b) {
    return CommandDigest::match(CommandDigest::of(a), CommandDigest::of(b));
}

struct Custom {
    std::string encode() const { return bytes; }
    static std::optional<Custom> decode(std::string_view from) { return Custom{std::string(from)}; }
    std::string bytes;
};

struct Line {
    std::string item = {};
    std::int32_t count = 1;
};
struct Order {
    Line first = {"gift"};
    std::vector<Line> lines = {};
    std::map<int, std::optional<Line>> by_day = {};
    std::array<Line, 1> last = {};
};
struct Ping {};
using Command = std::variant<Order, Ping>;

// The same types after all the changes that an upgrade may make.
struct LongerLine {
    std::string name = {};
    std::int64_t count = 1;
    int discount = 5;
};
struct LongerOrder {
    LongerLine first = {"gift", 1, 100};
    std::vector<LongerLine> lines = {};
    std::map<int, std::optional<LongerLine>> by_day = {};
    std::array<LongerLine, 1> last = {};
    std::vector<Line> extras = {{"wrapping"}};
    std::optional<Custom> card = {};
};
struct LongerPing {
    bool is_urgent = false;
};
using LongerCommand = std::variant<LongerOrder, LongerPing, int>;

const Order order{
    {"pen", 2}, {{"ink", 1}, {"", 3}}, {{7, Line{"pad"}}, {8, std::nullopt}}, {{{"box"}}}};

LongerCommand upgraded(const Command& command) {
    using namespace little_raft::node;
    return from_bytes<LongerCommand>(to_bytes(command)).value();
}

TEST_CASE("command_digest_tells_commands_apart") {
    const std::vector<Command> all{Ping{},
                                   Order{},
                                   order,
                                   Order{.first = {}},
                                   Order{.first = {"gift", 0}},
                                   Order{.lines = {{}}},
                                   Order{.lines = {{}, {}}},
                                   Order{.lines = {{"a"}, {"b"}}},
                                   Order{.lines = {{"b"}, {"a"}}},
                                   Order{.by_day = {{1, std::nullopt}}},
                                   Order{.by_day = {{2, std::nullopt}}},
                                   Order{.by_day = {{1, Line{}}}},
                                   Order{.last = {{{"a"}}}}};
    for (const Command& a : all)
        for (const Command& b : all) CHECK(match(a, b) == (&a == &b));
    CHECK(!match(std::pair(1, 2), std::pair(2, 1)));
    CHECK(!match(std::vector{true, false}, std::vector{false, true}));
    CHECK(!match(std::chrono::seconds(1), std::chrono::seconds(2)));
    CHECK(!match(1e15, 1e15 + 1));
}

TEST_CASE("command_digest_survives_an_upgrade_of_the_types") {
    for (const Command& command : {Command(Ping{}), Command(Order{}), Command(order)})
        CHECK(match(command, upgraded(command)));
    CHECK(!match(Ping{}, LongerPing{true}));
    LongerCommand changed = upgraded(order);
    SUBCASE("in an item") { std::get<0>(changed).lines[0].discount = 0; }
    SUBCASE("where the outer struct sets the default") { std::get<0>(changed).first.discount = 5; }
    SUBCASE("at the end") { std::get<0>(changed).extras.clear(); }
    CHECK(!match(Command(order), changed));
}

TEST_CASE("command_digest_ignores_what_may_differ_between_equal_commands") {
    std::unordered_set<int> rising, falling(1000);
    for (int i = 0; i < 50; ++i) {
        rising.insert(i);
        falling.insert(49 - i);
    }
    REQUIRE(!std::equal(rising.begin(), rising.end(), falling.begin()));
    CHECK(match(rising, falling));
    CHECK(match(rising, std::set(rising.begin(), rising.end())));
    CHECK(match(std::nan("1"), -std::nan("2")));
    CHECK(match(std::pair(1, Custom{"a=1 b=2"}), std::pair(1, Custom{"b=2 a=1"})));
    CHECK(!match(std::pair(1, Custom{}), std::pair(2, Custom{})));
}

TEST_CASE("command_digest_compares_fingerprints") {
    const auto of = [](const auto& command, const char* fingerprint) {
        return CommandDigest::of(command, std::string(fingerprint));
    };
    CHECK(CommandDigest::match(of(1, ""), of(2, "")));
    CHECK(CommandDigest::match(of(1, "a"), of(1, "b")));
    CHECK(!CommandDigest::match(of(1, "a"), of(2, "b")));
    CHECK(!CommandDigest::match(of(1, "a"), CommandDigest::of(2)));
    CHECK(CommandDigest::match(of(Custom{"1"}, "a"), of(Custom{"2"}, "a")));
    CHECK(!CommandDigest::match(of(Custom{"1"}, "a"), of(Custom{"2"}, "b")));
    // An upgrade may be the first to supply fingerprints.
    CHECK(CommandDigest::match(CommandDigest::of(1), of(1, "a")));
    CHECK(CommandDigest::match(CommandDigest::of(Custom{}), of(Custom{}, "a")));
}

TEST_CASE("command_digest_counts_repeated_items_of_a_multiset") {
    CHECK(!match(std::multiset{1, 1}, std::multiset{2, 2}));
}

TEST_CASE("command_digest_lets_fingerprints_decide_if_either_command_has_a_custom_part") {
    const auto differ = [](const auto& a, const auto& b) {
        return !CommandDigest::match(CommandDigest::of(a, "a"), CommandDigest::of(b, "b"));
    };
    CHECK(differ(std::pair(Custom{"1"}, 1), std::pair(Custom{"2"}, 1)));
    struct WithCard {
        Custom card;
    };
    CHECK(differ(Ping{}, WithCard{{"1"}}));
    CHECK(differ(WithCard{{"1"}}, Ping{}));
}

TEST_CASE("command_digest_of_a_call_covers_custom_encodings") {
    const auto of = [](const auto& command) {
        using namespace little_raft::node;
        std::string bytes;
        detail::append_conditions(bytes, {.key = "key"}, command);
        return from_bytes<detail::Conditions>(bytes).value().command_digest;
    };
    const auto pay = [&](const char* from, const char* to, int amount) {
        return of(std::tuple(Custom{from}, std::vector{Custom{to}}, amount));
    };
    CHECK(CommandDigest::match(pay("ann", "bob", 1), pay("ann", "bob", 1)));
    CHECK(!CommandDigest::match(pay("ann", "bob", 1), pay("bob", "ann", 1)));
    CHECK(!CommandDigest::match(pay("ann", "bob", 1), pay("an", "nbob", 1)));
    CHECK(!CommandDigest::match(pay("ann", "bob", 1), pay("ann", "bob", 2)));
    // A hash table has another order in another process.
    using Cards = std::unordered_map<int, Custom>;
    const Cards cards{{1, {"a"}}, {2, {"b"}}}, reversed{{2, {"b"}}, {1, {"a"}}};
    REQUIRE(cards.begin()->first != reversed.begin()->first);
    CHECK(of(cards) == of(reversed));
    CHECK(!CommandDigest::match(of(cards), of(Cards{{1, {"b"}}, {2, {"a"}}})));
    // Version 0.8.0 may have made the first attempt, and other commands keep their digests.
    CHECK(CommandDigest::match(of(Custom{"1"}), CommandDigest::of(Custom{"1"})));
    CHECK(of(Command(order)) == CommandDigest::of(Command(order)));
    CHECK(CommandDigest::of_call(Custom{"1"}, "a") == CommandDigest::of(Custom{"2"}, "a"));

    struct Before {
        Custom card;
    };
    struct After {
        Custom card;
        std::optional<Custom> voucher = {};
        int count = 1;
        std::map<int, int> limits = {{1, 2}};
    };
    CHECK(of(Before{{"1"}}) == of(After{{"1"}}));
    CHECK(of(std::pair(Custom{"1"}, 2)) == 17751806884117311447u);
}

// With Digest::add_bytes, about one in 2,000 of these pairs had equal digests.
TEST_CASE("strings_that_differ_in_two_digits_have_different_digests") {
    for (std::uint64_t number = 0; number < 2000; ++number) {
        std::string text = std::to_string(3'438'944'854'490'070 + number * 1'000'000'007);
        std::set<std::uint64_t> commands, fingerprints;
        for (text[7] = '0'; text[7] <= '9'; ++text[7])
            for (text[11] = '0'; text[11] <= '9'; ++text[11]) {
                commands.insert(CommandDigest::of(text));
                fingerprints.insert(CommandDigest::of(0, text));
            }
        REQUIRE(commands.size() == 100);
        REQUIRE(fingerprints.size() == 100);
    }
}

TEST_CASE("command_digest_never_changes") {
    CHECK(CommandDigest::of(Command(order)) == 6876761988341432321u);
    CHECK(CommandDigest::of(std::tuple(0.5, Custom{}), "request") == 3638794095580065191u);
}

}  // namespace command_digest_tests
