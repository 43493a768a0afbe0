// The user's types as JSON, and what a client is told about a wrong value.
#include <doctest/doctest.h>

#include <any>

#include "little_raft/node/service/router.hpp"
#include "order.hpp"
#include "tests/node/codec/singly_linked.hpp"

namespace {

namespace web = little_raft::node::detail::web;

std::string changed(const std::string& from, const std::string& to) {
    return std::string(orders::sample).replace(orders::sample.find(from), from.size(), to);
}

/// Returns the value as it is written again, or the error.
template <class T>
std::string read_as(const std::string& text) {
    try {
        return web::write_json(web::arguments_as<T>(web::JsonParser::parse(text))).dump();
    } catch (const std::invalid_argument& mistake) {
        return mistake.what();
    }
}

std::string written_again(const std::string& text) { return read_as<orders::Order>(text); }

enum Unscoped : int { off, on };
enum class WithGap { read = 1, write = 2, run = 4 };
enum class Id { none };
enum class Large { small = 100, large = 200 };
enum class Far { first = 5000, second };
enum class Flags { none, read, write };
[[maybe_unused]] Flags operator|(Flags a, Flags b) {
    return Flags{static_cast<int>(a) | static_cast<int>(b)};
}
enum class Marked { low, high };
LITTLE_RAFT_JSON_NUMBER(Marked)
enum Bits { low_bit = 1, high_bit = 2 };
LITTLE_RAFT_JSON_NUMBER(Bits)
enum Priority { normal = 10, urgent = 20 };
NLOHMANN_JSON_SERIALIZE_ENUM(Priority, {{normal, 10}, {urgent, 20}})

enum class Signed : std::int8_t { lowest = -128, unknown = -1, no, yes, highest = 127 };
enum class Byte : std::uint8_t { no, yes, highest = 255 };
enum class Letter : char { no, yes, minus = '-', open = '{', other = 'x' };
enum class Wide : std::int64_t { lowest = -129, no = 0, yes, high = 1023, highest };
enum class Switch : bool { no, yes };
enum class Named { no, yes, far = 5000, unlisted };
NLOHMANN_JSON_SERIALIZE_ENUM(Named, {{Named::no, 0}, {Named::yes, 1}, {Named::far, 5000}})
enum class Phase { queued, retrying, done, unlisted };
NLOHMANN_JSON_SERIALIZE_ENUM(Phase, {{Phase::queued, "pending"},
                                     {Phase::retrying, "pending"},
                                     {Phase::done, {{"done", true}}}})
/// Its handwritten conversions are templates, like the macro's.
enum class Spelled { no, yes, far = 5000 };
void to_json(auto& to, Spelled value) { to = value == Spelled::far ? "far" : "near"; }
void from_json(const auto& from, Spelled& value) {
    value = from == "far" ? Spelled::far : Spelled::no;
}

template <class T>
std::vector<int> accepted_numbers() {
    std::vector<int> accepted;
    for (int number = -129; number <= 1024; ++number)
        if (read_as<T>(std::to_string(number)) == std::to_string(number))
            accepted.push_back(number);
    return accepted;
}

enum class Rank { first = 1, second };
struct Ranks {
    Rank given = Rank::first, zero = {}, unset = Rank{-1};
};

struct NestedRanks {
    std::optional<Rank> maybe = Rank{-1};
    std::variant<int, Rank> either = Rank{-1};
    std::vector<Rank> list = {Rank{-1}};
    std::pair<int, Rank> pair = {0, Rank{-1}};
    std::vector<bool> bits = {true};
};

/// nlohmann-json converts the value.
template <class T>
struct Converted {
    T value = {};
    friend void from_json(const web::json& from, Converted& to) { from.get_to(to.value); }
    friend void to_json(web::json& to, const Converted& from) { to = from.value; }
};

/// Its conversion takes either case, and takes a mistake for "no".
struct Vote {
    bool is_yes = false;
};
void from_json(const web::json& from, Vote& to) { to.is_yes = from == "yes" || from == "YES"; }
void to_json(web::json& to, const Vote& from) { to = from.is_yes ? "yes" : "no"; }
struct Ballot {
    Vote vote;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Ballot, vote)

/// It takes "05" for "5", and counts its refusals.
struct Digits {
    static inline int refusals = 0;
    int value = 0;
};
void from_json(const web::json& from, Digits& to) {
    const std::string text = from;
    if (text.find_first_not_of("0123456789") != text.npos) {
        ++Digits::refusals;
        throw std::invalid_argument("not a number");
    }
    to.value = std::stoi(text);
}
void to_json(web::json& to, const Digits& from) { to = std::to_string(from.value); }
struct Line {
    Digits amount;
    Vote vote;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Line, amount, vote)

/// Its tag decides whether its value is Digits or a Vote.
struct Setting {
    bool is_vote = false;
    Line line = {};
};
void from_json(const web::json& from, Setting& to) {
    if (from.at("is_vote").get_to(to.is_vote))
        from.at("value").get_to(to.line.vote);
    else
        from.at("value").get_to(to.line.amount);
}
void to_json(web::json& to, const Setting& from) {
    to = {{"is_vote", from.is_vote},
          {"value", from.is_vote ? web::json(from.line.vote) : web::json(from.line.amount)}};
}

struct Point {
    int x = 0;
};
LITTLE_RAFT_JSON(Point, x)

/// An exception fails the test.
template <class T>
bool fits_attempt(const char* text) {
    T value{};
    return web::read_json(web::json::parse(text), value, {.is_strict = true, .is_attempt = true});
}

struct SoldOut {
    static constexpr int http_status = 409;
    int left = 0;
};
LITTLE_RAFT_JSON(SoldOut, left)

}  // namespace

TEST_CASE("json_keeps_each_kind_of_field") {
    CHECK(written_again(orders::sample) == orders::sample);
    CHECK(written_again(changed("255", "2.55e2")) == orders::sample);
    CHECK(written_again(changed(R"("due":"1969-12-31T23:59:59.250Z",)", ""))
              .starts_with(R"({"due":null,)"));
    for (const char* time :
         {"1970-01-01t01:29:59.25+01:30", "1969-12-31 22:59:59.2500000000-01:00"})
        CHECK(written_again(changed("1969-12-31T23:59:59.250Z", time)) == orders::sample);
    CHECK(web::arguments_as<orders::Speed>(web::as_parameter("1")) == orders::Speed::slow);
}

TEST_CASE("json_errors_name_the_field") {
    const std::array<std::string, 3> cases[] = {
        {"255", "256", "/pay/2/Card/digits must be an integer from 0 to 255"},
        {"255", "-1", "/pay/2/Card/digits must"},
        {"255", "1.5", "/pay/2/Card/digits must"},
        {"255", "\"1\"", "/pay/2/Card/digits must"},
        {"255", "1,\"digits\":2", "digits is given more than once"},
        {"digits", "digit", "/pay/2/Card/digit is unknown"},
        {"\"digits\":255", "", "/pay/2/Card/digits is missing"},
        {"{}}", "{},\"x\":1}", "/pay/1 does not match any alternative, such as {\"Cash\""},
        {"-1,", "9223372036854775808,", "/pay/3 does not match"},
        {"-1,", "9007199254740993.0,", "/pay/3 does not match"},
        {"\"b\"", "\"a\"", "/tags/-7/1 is given more than once"},
        {"-7", "x", "/tags/x must be an integer"},
        {"true", "1", "/parts/0 must be true or false"},
        {"0.5", "1e39", "/parts/1 is too large"},
        {"59.250", "61.250", "/due must be a time"},
        {"60]", "60,1]", "/parts must be a JSON array of 3"},
        {"12-31", "02-29", "/due must be a time"},
        {"T23", "T24", "/due must be a time"},
        {"Z", "", "/due must be a time"},
        {"Z", "Zx", "/due must be a time"},
        {"1969", "2262", "/due is too far"},
        {"fast", "quick", "/speed has an invalid value"},
        {":1}", ":-1}", "/foreign/size has an invalid"},
        {":1}", ":1,\"x\":2}", "/foreign/x is unknown"},
        {"size", "length", "/foreign is invalid"}};
    for (const auto& [from, to, words] : cases) {
        const std::string error = written_again(changed(from, to));
        const std::string expected = "the field " + words;
        CHECK(error.substr(0, expected.size()) == expected);
    }
}

TEST_CASE("json_refuses_a_number_without_an_enumerator_unless_the_enum_is_a_number") {
    CHECK(read_as<orders::Size>("3") == "the request body is not an enumerator of Size");
    CHECK(read_as<orders::Size>("100") == "100");
    CHECK(read_as<std::tuple<Flags, Marked, std::byte>>("[3,3,3]") == "[3,3,3]");
    CHECK(accepted_numbers<WithGap>() == std::vector{1, 2, 4});
    CHECK(accepted_numbers<Large>() == std::vector{100, 200});
    CHECK_THROWS_WITH(web::require_enumerators(Large{7}), "7 is not an enumerator of Large");
    CHECK_THROWS_AS(web::require_enumerators(Unscoped{3}), std::invalid_argument);
    std::vector<std::optional<orders::Basket>> baskets{orders::Basket{}};
    CHECK_NOTHROW(web::require_enumerators(baskets));
    baskets[0]->size = orders::Size{3};
    CHECK_THROWS_WITH(web::require_enumerators(baskets), "3 is not an enumerator of Size");
}

TEST_CASE("json_knows_the_examined_enumerators_and_those_with_names") {
    CHECK(accepted_numbers<Signed>() == std::vector{-128, -1, 0, 1, 127});
    CHECK(accepted_numbers<Byte>() == std::vector{0, 1, 255});
    CHECK(accepted_numbers<Wide>() == std::vector{0, 1, 1023});
    CHECK(read_as<orders::Size>("5000").starts_with("the request body is not an enumerator"));
    CHECK(read_as<Named>("5000") == "5000");
    CHECK(read_as<Spelled>(R"("far")") == R"("far")");
    CHECK_THROWS_AS(web::require_enumerators(Named::unlisted), std::invalid_argument);
    CHECK_THROWS_AS(web::require_enumerators(Ranks{.given = Rank{-1000}}), std::invalid_argument);
    CHECK(read_as<std::vector<Letter>>("[0,1,45,120,123]") == "[0,1,45,120,123]");
    CHECK_FALSE(web::lacks_enumerator(Switch::yes));
}

TEST_CASE("json_allows_a_field_without_an_enumerator_only_its_default") {
    CHECK_NOTHROW(web::require_enumerators(Ranks{}));
    CHECK_THROWS_WITH(web::require_enumerators(Ranks{.given = Rank{0}}),
                      "0 is not an enumerator of Rank");
    CHECK_THROWS_WITH(web::require_enumerators(Ranks{.zero = Rank{-1}}),
                      "-1 is not an enumerator of Rank");
}

TEST_CASE("json_knows_the_defaults_within_containers") {
    CHECK_NOTHROW(web::require_enumerators(NestedRanks{}));
    for (const NestedRanks& wrong :
         {NestedRanks{.maybe = Rank{0}}, NestedRanks{.either = Rank{0}},
          NestedRanks{.list = {Rank::first, Rank{0}}}, NestedRanks{.pair = {1, Rank{0}}}})
        CHECK_THROWS_WITH(web::require_enumerators(wrong), "0 is not an enumerator of Rank");
    CHECK(little_raft::node::detail::default_of<std::reference_wrapper<int>>() == nullptr);
}

TEST_CASE("json_conversions_drop_no_items_and_no_digits") {
    CHECK(read_as<Converted<std::array<int, 3>>>("[255,0,0,255]") ==
          "the field /3 has an invalid value");
    CHECK(read_as<Converted<std::array<orders::Money, 1>>>(R"(["1","2"])") ==
          "the field /1 has an invalid value");
    CHECK(read_as<Converted<std::set<std::string>>>(R"(["b","a","b"])") == R"(["a","b"])");
    for (const char* rounded : {"9007199254740993.0", "-9223372036854775809"})
        CHECK(read_as<Converted<std::int64_t>>(rounded) == "the request body has an invalid value");
}

TEST_CASE("json_finds_a_mistake_among_any_number_of_normalized_values") {
    using List = Converted<std::vector<Vote>>;
    using Map = Converted<std::map<std::string, Vote>>;
    for (const int count : {1, 8, 9, 64, 65, 200}) {
        web::json list, map;
        for (int i = 0; i < count; ++i) {
            list.push_back("YES");
            map[fmt::format("w{}", i)] = "YES";
        }
        CHECK(read_as<List>(list.dump()).starts_with('['));
        CHECK(read_as<Map>(map.dump()).starts_with('{'));
        list.push_back(map["x"] = "yse");
        CHECK(read_as<List>(list.dump()) ==
              fmt::format("the field /{} has an invalid value", count));
        CHECK(read_as<Map>(map.dump()) == "the field /x has an invalid value");
        map["vote"] = "YES";
        CHECK(read_as<Ballot>(map.dump()) == "the field /w0 is unknown");
    }
}

TEST_CASE("json_conversions_may_normalize_but_lose_nothing") {
    const auto with = [](const char* name, const web::json& value) {
        web::json basket = orders::Basket{};
        basket[name] = value;
        const std::string text = read_as<orders::Basket>(basket.dump());
        return text.starts_with('{') ? web::JsonParser::parse(text)[name].dump() : text;
    };
    CHECK(with("prices", {"5", "5.5"}) == R"(["5.00","5.50"])");
    CHECK(with("prices", std::vector<std::string>(1000, "5")) ==
          web::json(std::vector<std::string>(1000, "5.00")).dump());
    CHECK(with("codes", {2, 1, 2}) == "[1,2]");
    CHECK(with("codes", {0, 256}) == "the field /codes/1 has an invalid value");
    CHECK(with("speeds", {"fast", "1"}) == R"(["1","fast"])");
    CHECK(with("speeds", {"fast", "quick"}) == "the field /speeds/1 has an invalid value");
    CHECK(with("speeds", {"1", "quick"}) == "the field /speeds/1 has an invalid value");
    CHECK(with("size", true).starts_with("the request body is invalid"));
    CHECK(with("colour", nullptr) == "the field /colour is unknown");
}

TEST_CASE("json_tries_an_alternative_without_an_exception") {
    CHECK(fits_attempt<std::int8_t>("127"));
    CHECK(!fits_attempt<std::int8_t>("128"));
    CHECK(!fits_attempt<long>("0.5"));
    CHECK(!fits_attempt<float>("1e300"));
    CHECK(!fits_attempt<bool>("1"));
    CHECK(!fits_attempt<std::string>("1"));
    CHECK(!fits_attempt<std::monostate>("1"));
    CHECK(!fits_attempt<std::chrono::seconds>("true"));
    CHECK(!fits_attempt<std::chrono::sys_seconds>(R"("noon")"));
    CHECK(!fits_attempt<std::vector<int>>(R"([1, "a"])"));
    CHECK(!fits_attempt<std::map<int, int>>(R"({"1": "a"})"));
    CHECK(!fits_attempt<std::map<std::int8_t, int>>(R"({"128": 1})"));
    CHECK(!fits_attempt<std::pair<int, int>>("[1]"));
    CHECK(!fits_attempt<std::pair<int, int>>("[null, 1]"));
    CHECK(!fits_attempt<std::variant<int, bool>>("null"));
    CHECK(!fits_attempt<Vote>(R"("perhaps")"));
    for (const char* text : {"1", "{}", R"({"x": "a"})", R"({"x": 1, "y": 2})"})
        CHECK(!fits_attempt<Point>(text));
    // The name of a struct decides, although a later alternative would take its wrong field.
    using Either = std::variant<Point, std::map<std::string, std::map<std::string, std::string>>>;
    CHECK(fits_attempt<Either>(R"({"other": {"x": "a"}})"));
    CHECK(!fits_attempt<Either>(R"({"Point": {"x": "a"}})"));
}

TEST_CASE("json_probes_a_conversion_once_for_a_whole_list") {
    Digits::refusals = 0;
    CHECK(read_as<std::vector<Digits>>(web::json(1000, "05").dump()) ==
          web::json(1000, "5").dump());
    CHECK(Digits::refusals == 1);
    CHECK(read_as<std::vector<std::pair<Digits, Vote>>>(R"([["05", "yse"]])") ==
          "the field /0/1 has an invalid value");
}

TEST_CASE("json_checks_the_fields_of_each_item_of_a_list") {
    CHECK(read_as<std::vector<Setting>>(
              R"([{"is_vote": false, "value": "05"}, {"is_vote": true, "value": "yse"}])") ==
          "the field /1/value has an invalid value");

    const web::json line{{"amount", "05"}, {"vote", "YES"}};
    web::json lines(1000, line);
    CHECK(read_as<std::vector<Line>>(lines.dump()).starts_with(R"([{"amount":"5","vote":"yes"})"));
    lines[999]["vote"] = "yse";
    CHECK(read_as<std::vector<Line>>(lines.dump()) == "the field /999/vote has an invalid value");
    lines[999] = line;
    lines[999]["note"] = "05";
    CHECK(read_as<std::vector<Line>>(lines.dump()) == "the field /999/note is unknown");
}

TEST_CASE("json_takes_further_spellings_last") {
    CHECK(read_as<std::uint64_t>(R"("18446744073709551615")") == "18446744073709551615");
    for (const char* wrong : {R"("18446744073709551616")", R"("-1")", R"("1x")", R"("")"})
        CHECK(read_as<std::uint64_t>(wrong).starts_with("the request body must be an integer"));
    CHECK(read_as<std::chrono::sys_days>(R"("2030-01-31")") == R"("2030-01-31T00:00:00Z")");

    using WithText = std::variant<std::int64_t, orders::Money, bool, std::string>;
    using WithList = std::variant<std::vector<std::int64_t>, bool>;
    CHECK(read_as<WithText>(R"("5")") == R"("5")");
    CHECK(read_as<WithList>(R"(["5"])") == "[5]");
    CHECK(web::arguments_as<WithText>(web::as_parameter("True")).index() == 3);
    CHECK(web::arguments_as<WithList>(web::as_parameter("True")) == WithList(true));
    CHECK(web::arguments_as<WithList>(web::as_parameter("5")).index() == 0);
}

TEST_CASE("json_rounds_times_and_tiny_numbers_down_but_shifts_no_date") {
    using namespace std::chrono;
    CHECK(read_as<sys_seconds>(R"("2030-01-31T12:00:00.999Z")") == R"("2030-01-31T12:00:00Z")");
    CHECK(read_as<sys_seconds>(R"("1969-12-31T23:59:59.250Z")") == R"("1969-12-31T23:59:59Z")");
    CHECK(read_as<sys_seconds>(R"("2016-12-31T23:59:60Z")") == R"("2017-01-01T00:00:00Z")");
    CHECK(read_as<sys_time<minutes>>(R"("1969-12-31T23:58:59.5Z")") == R"("1969-12-31T23:58:00Z")");
    CHECK(read_as<sys_time<milliseconds>>(R"("1969-12-31T23:59:59.2509999999Z")") ==
          R"("1969-12-31T23:59:59.250Z")");
    for (const char* shifted : {R"("2030-01-31T00:00:00+01:00")", R"("2030-01-30T23:00:00.000Z")"})
        CHECK(read_as<sys_days>(shifted).starts_with("the request body must be a date"));
    CHECK(read_as<std::variant<sys_seconds, sys_time<milliseconds>>>(
              R"("2030-01-31T12:00:00.250Z")") == R"("2030-01-31T12:00:00.250Z")");
    CHECK(read_as<std::pair<float, double>>("[1e-60,1e-999]") == "[0.0,0.0]");
    CHECK(read_as<std::variant<float, double>>("1e-60") == "1e-60");
}

TEST_CASE("json_keeps_the_second_of_a_time_with_a_floating_point_unit") {
    using Time = std::chrono::sys_time<std::chrono::duration<double>>;
    int shifted = 0;
    for (int millisecond = 0; millisecond < 1000; ++millisecond) {
        const web::json text = fmt::format("1970-01-01T00:00:05.{:03}Z", millisecond);
        const double seconds = web::arguments_as<Time>(text).time_since_epoch().count();
        shifted += std::abs(seconds - 5 - millisecond / 1000.0) > 1e-6;
    }
    CHECK(shifted == 0);
}

TEST_CASE("json_sends_the_nearest_value_that_it_can_spell") {
    using namespace std::chrono;
    const auto sent = [](const auto& value) { return web::body_of(web::write_json(value)); };
    CHECK(sent(sys_seconds::max()) == "\"9999-12-31T23:59:59Z\"\n");
    CHECK(sent(sys_time<milliseconds>::max()) == "\"9999-12-31T23:59:59.807Z\"\n");
    CHECK(sent(sys_days::min()) == "\"0000-01-01T00:00:00Z\"\n");
    CHECK(sent(std::vector{std::nan(""), -HUGE_VAL}) == "[null,null]\n");
}

TEST_CASE("json_sends_a_shared_name_but_not_the_name_of_another_enumerator") {
    CHECK(web::write_json(std::vector{Phase::queued, Phase::retrying, Phase::done}).dump() ==
          R"(["pending","pending",{"done":true}])");
    CHECK(web::write_json(Spelled::yes) == "near");
    CHECK_THROWS_AS(web::write_json(Phase::unlisted), web::Unsendable);
    CHECK_THROWS_AS(web::write_json(std::optional(orders::Speed::unlisted)), web::Unsendable);
}

TEST_CASE("json_in_a_url_is_taken_only_where_it_fits") {
    using Id = std::variant<long, std::string>;
    using Tags = std::vector<std::string>;
    const auto id = [](const char* text) { return web::arguments_as<Id>(web::as_parameter(text)); };
    const auto tags = [](const char* text) {
        return web::arguments_as<Tags>(web::as_parameter(text));
    };
    CHECK((id("7") == Id(7) && id(R"("7")") == Id("7")));
    CHECK((tags(R"(["a","b"])") == Tags{"a", "b"} && tags("[1]") == Tags{"[1]"}));
    CHECK(web::arguments_as<std::variant<long, double>>(web::as_parameter("1.50")).index() == 1);
    CHECK_THROWS_WITH(web::arguments_as<std::vector<int>>(web::as_parameter("[1,true]")),
                      doctest::Contains("/1 must be an integer"));
}

TEST_CASE("json_in_a_url_may_spell_a_floating_point_number_as_any_client_does") {
    using Limit = std::variant<double, std::string>;
    const auto limit = [](const std::string& text) {
        return web::arguments_as<Limit>(web::as_parameter(text));
    };
    for (const std::string text : {"9.90", "0.00001", "1e-7", "1.0E10", "100000000000000000000"}) {
        CAPTURE(text);
        CHECK((limit(text) == Limit(std::stod(text))));
        CHECK((limit('"' + text + '"') == Limit(text)));
    }
    for (const char* text : {" 1.5", "1.5 ", "1.", "01.5"}) CHECK((limit(text) == Limit(text)));
}

namespace {

struct Upload {
    std::string owner;
    orders::Card card;
};
LITTLE_RAFT_JSON(Upload, card)
LITTLE_RAFT_JSON_CALLER(Upload, owner)
LITTLE_RAFT_JSON_BODY(Upload, card)
struct Derived : Upload {};
LITTLE_RAFT_JSON(Derived, owner)
struct Me {
    std::string name;
};
LITTLE_RAFT_JSON_CALLER(Me, name)
struct Unlisted {
    Me me;
    int number = 0;
};
LITTLE_RAFT_JSON(Unlisted, number)

struct WithAccessor {
    int& limit() { return value; }
    int value = 0;
};
LITTLE_RAFT_JSON(WithAccessor, limit())

template <class T>
struct Page {
    std::vector<T> items;
};
template <class T>
LITTLE_RAFT_JSON(Page<T>, items)

struct Tree {
    std::vector<Tree> children;
    std::optional<int> size;
    std::optional<std::optional<bool>> patch;
};
LITTLE_RAFT_JSON(Tree, children, size, patch)
struct Nest : std::vector<Nest> {};

struct Unusual {
    Unusual() = delete;
    bool bit : 1;
    const std::string text;
};
LITTLE_RAFT_JSON(Unusual, bit, text)

enum class Light : std::int8_t { red = -5, green = 100, unlisted };
NLOHMANN_JSON_SERIALIZE_ENUM(Light, {{Light::red, "red"}, {Light::green, "green"}})
enum Task { stopped, invalid = -1 };
NLOHMANN_JSON_SERIALIZE_ENUM(Task, {{invalid, nullptr}, {stopped, "stopped"}})

struct HalfListed {
    Me listed;
    std::optional<std::variant<int, std::array<Me, 2>>> unlisted;
};
LITTLE_RAFT_JSON(HalfListed, listed)
struct InheritsUnlisted : orders::Cash, Unlisted {
    int page = 0;
};
LITTLE_RAFT_JSON(InheritsUnlisted, number, page)
/// Its to_json must not make a JSON member look as if it held a caller field.
struct Receipt {
    Me me;
};
[[maybe_unused]] void to_json(web::json& to, const Receipt& from) { to = from.me.name; }
struct Attachment {
    web::json unlisted;
    int size = 0;
};
LITTLE_RAFT_JSON(Attachment, size)
/// The search must get past members that accept many initializers.
struct Crowded {
    web::json extra;
    std::any cache;
    std::optional<std::string> text;
    std::variant<long, std::string> id;
    std::chrono::sys_seconds time;
    char code[3];
    Me me;
};
LITTLE_RAFT_JSON(Crowded, text)
struct Thread : HalfListed {
    std::vector<Thread> replies;
    std::any cache;
    web::json extra;
};
LITTLE_RAFT_JSON(Thread, listed, unlisted, replies, extra)

template <class T>
std::string flaw_of() {
    return web::make_route<T, void>("/a").flaw;
}

template <class T>
bool hides_caller_in(const std::string& type) {
    return flaw_of<T>().starts_with("cannot fill in a caller field within " + type + ";");
}

template <class T>
web::Endpoint command_at(const char* path) {
    web::Route route = web::make_route<T, void>(path);
    route.submit = [](auto&&...) {};
    return web::Endpoint(route);
}

}  // namespace

TEST_CASE("marked_fields_take_the_caller_and_the_body") {
    const auto upload = [](const char* target, const char* body) {
        return web::arguments_as<Upload>(
            command_at<Upload>("/a").arguments(web::Target(target), body), "ann");
    };
    CHECK(upload("/a", R"({"digits": 5})").card.digits == 5);
    CHECK(upload("/a", R"({"digits": 5})").owner == "ann");
    CHECK_THROWS_WITH(upload("/a", "{}"), "the field /digits is missing");
    CHECK_THROWS_WITH(upload("/a", ""), "the request body is missing");
    CHECK_THROWS_WITH(upload("/a?owner=bob", "{}"), "the field /owner is unknown");
    CHECK(read_as<Derived>(R"({"owner": "bob"})") ==
          "the field /owner holds the caller's identity, which clients cannot set");
}

TEST_CASE("a_nested_caller_is_set") {
    const auto read = []<class T>(const T&, const char* text) {
        return web::arguments_as<T>(web::JsonParser::parse(text), "ann");
    };
    CHECK(read(Me{}, "{}").name == "ann");
    CHECK_THROWS_WITH(read(Me{}, R"({"name": "bob"})"), "the field /name is unknown");
    const auto list = read(std::variant<int, std::vector<Me>>(), "[{}]");
    CHECK(std::get<1>(list).at(0).name == "ann");
}

TEST_CASE("a_caller_field_that_would_stay_empty_is_found_from_the_types") {
    CHECK(hides_caller_in<Unlisted>("Unlisted"));
    CHECK(hides_caller_in<std::map<int, std::optional<std::tuple<int, Unlisted>>>>("Unlisted"));
    CHECK(hides_caller_in<HalfListed>("HalfListed"));
    CHECK(hides_caller_in<Crowded>("Crowded"));
    CHECK(hides_caller_in<InheritsUnlisted>("InheritsUnlisted"));
    CHECK(hides_caller_in<Converted<std::vector<Me>>>("Converted"));
    CHECK(flaw_of<std::variant<Me, Derived, Upload, Thread, Tree, Nest, orders::Order>>() == "");
    CHECK(flaw_of<Attachment>() == "");
    CHECK(web::make_route<std::vector<Thread>, void>("/a").takes_caller);
    CHECK_FALSE(web::make_route<Tree, void>("/a").takes_caller);
}

TEST_CASE("an_enum_that_would_stay_unchecked_is_found_from_the_types") {
    CHECK(flaw_of<Unscoped>().starts_with("cannot check the enum Unscoped;"));
    CHECK(flaw_of<std::map<Far, int>>().starts_with("cannot check the enum Far;"));
    CHECK(flaw_of<Id>().starts_with("cannot check the enum Id;"));
    CHECK(flaw_of<Converted<std::vector<Far>>>().starts_with("cannot check the enum Far;"));
    CHECK(flaw_of<std::tuple<WithGap, Large, Converted<Unscoped>>>() == "");
    CHECK(flaw_of<std::tuple<Flags, Marked, Bits, Priority, Task, Spelled, Rank>>() == "");
    CHECK(read_as<Priority>("20") == "20");
    CHECK_THROWS_AS(web::arguments_as<Priority>(1000), std::invalid_argument);
}

TEST_CASE("json_checks_an_enum_in_a_key_and_in_a_url") {
    using Counts = std::map<orders::Size, int>;
    CHECK(read_as<Counts>("[[2,1]]") == "[[2,1]]");
    CHECK(read_as<Counts>("[[1000,1]]").starts_with("the field /0/0 is not an enumerator"));
    CHECK_THROWS_AS(web::require_enumerators(Counts{{orders::Size{1000}, 1}}),
                    std::invalid_argument);
    CHECK_THROWS_AS(web::arguments_as<orders::Size>(web::as_parameter("1000")),
                    std::invalid_argument);
}

TEST_CASE("json_reads_a_singly_linked_list_without_searching_for_its_end") {
    CHECK(read_as<codec_tests::SinglyLinked>("[3,1,2]") == "[3,1,2]");
}

TEST_CASE("arguments_need_no_const_access") {
    CHECK(command_at<WithAccessor>("/a").fields == std::vector<std::string>{"limit()"});
    CHECK(web::arguments_as<WithAccessor>({{"limit()", 5}}).value == 5);
}

TEST_CASE("routes_that_misuse_marked_fields_are_refused") {
    using doctest::Contains;
    CHECK_THROWS_WITH(command_at<Derived>("/{owner}"), Contains("either the caller"));
    CHECK_THROWS_WITH(command_at<Upload>("/{card}"), Contains("a path parameter"));
    CHECK_THROWS_WITH(command_at<Derived>("/a"), Contains("must be listed"));
    CHECK_THROWS_WITH(web::Endpoint(web::make_route<Upload, int>("/a")), Contains("is a read"));
}

TEST_CASE("schemas_follow_the_types") {
    web::Components components;
    web::Schemas requests(components, web::Schemas::Purpose::requests);
    web::Schemas responses(components, web::Schemas::Purpose::responses);
    requests.of<Tree>();
    responses.of<std::tuple<Page<Tree>, Page<orders::Card>, Page<int>, Page<bool>, Unusual>>();
    CHECK(components.names == std::set<std::string>{"Card", "Page", "Page2", "PageCard", "PageTree",
                                                    "Tree", "TreeInput", "Unusual"});
    web::json& all = components.schemas;
    CHECK(all["Tree"]["properties"]["children"]["items"]["$ref"] == "#/components/schemas/Tree");
    CHECK(all["Tree"]["required"].dump() == R"(["children","size"])");
    CHECK(all["TreeInput"]["required"].dump() == R"(["children"])");
    CHECK(all["TreeInput"]["additionalProperties"] == false);
    CHECK_FALSE(all["Tree"].contains("additionalProperties"));
    CHECK(all["Unusual"]["properties"].dump() ==
          R"({"bit":{"type":"boolean"},"text":{"type":"string"}})");
    CHECK(responses.of<Nest>().dump() == R"({"items":{"type":"array"},"type":"array"})");
    CHECK(responses.of<std::int8_t>().dump() ==
          R"({"maximum":127,"minimum":-128,"type":"integer"})");
    CHECK(responses.of<std::array<orders::Money, 2>>().dump() ==
          R"({"items":{},"maxItems":2,"minItems":2,"type":"array"})");
    CHECK(responses.of<Light>().dump() == R"({"enum":["red","green"],"type":"string"})");
    CHECK(responses.of<orders::Speed>().dump() == R"({"examples":["1","fast"],"type":"string"})");
    CHECK(web::spellings_of_enum<Switch>().back() == web::write_json(Switch::yes));
    CHECK(responses.of<Byte>().dump() == R"({"examples":[0,1,255],"type":"integer"})");
    CHECK(web::alternatives_of(responses.of<Task>()).size() == 2);
}

#ifdef __cpp_lib_expected
TEST_CASE("an_expected_result_is_sent_as_its_value_or_its_error") {
    using Result = std::expected<Point, SoldOut>;
    const web::Reply sold = web::reply_with(Result(Point{3}));
    CHECK(sold.status == 200);
    CHECK(sold.value.dump() == R"({"x":3})");
    const web::Reply refused = web::reply_with(Result(std::unexpect, SoldOut{2}));
    CHECK(refused.status == 409);
    CHECK(refused.value.dump() == R"({"left":2})");
    CHECK(web::reply_with(std::expected<void, SoldOut>()).value.is_null());

    web::Components components;
    web::Schemas schemas(components, web::Schemas::Purpose::responses);
    web::ResultSchemas results;
    web::describe_results<Result>(schemas, results);
    CHECK(results.at(200) == web::json::array_t{schemas.of<Point>()});
    CHECK(results.at(409) == web::json::array_t{schemas.of<SoldOut>()});
}
#endif
