// A value of each type in the guide's table is sent and read exactly, or the attempt fails.
#include <doctest/doctest.h>
#include <rapidcheck.h>

#include "little_raft/node/service/json_parser.hpp"
#include "little_raft/node/service/openapi.hpp"
#include "order.hpp"

namespace {

namespace web = little_raft::node::detail::web;
namespace chrono = std::chrono;

struct Everything {
    std::tuple<bool, std::int8_t, std::int64_t, std::uint64_t, float> numbers;
    std::optional<std::optional<std::string>> edit;
    std::vector<std::variant<std::monostate, orders::Card, std::int64_t, std::string>> mixed;
    std::map<std::string, double> named;
    std::map<int, std::set<int>> numbered;
    std::pair<chrono::sys_time<chrono::nanoseconds>, chrono::sys_days> times;
    std::array<chrono::milliseconds, 2> durations = {};
    orders::Speed speed = {};
    orders::Size size = {};
    orders::Money price;
    web::json any;

    bool operator==(const Everything&) const = default;
};
LITTLE_RAFT_JSON(Everything, numbers, edit, mixed, named, numbered, times, durations, speed, size,
                 price, any)

std::uint64_t draw_bits() { return *rc::gen::resize(100, rc::gen::arbitrary<std::uint64_t>()); }
bool once_in(unsigned count) { return draw_bits() % count == 1; }

template <std::integral T>
T draw_integer() {
    if (once_in(4))
        return once_in(2) ? std::numeric_limits<T>::min() : std::numeric_limits<T>::max();
    const auto bits = static_cast<std::int64_t>(draw_bits());
    return static_cast<T>(bits >> draw_bits() % 64);
}

/// It makes a value, and notes whether JSON has a text for that value.
struct Generator {
    bool is_sendable = true;

    bool spoils() {
        const bool does = once_in(30);
        is_sendable &= !does;
        return does;
    }

    std::string text() {
        if (spoils()) return once_in(2) ? "a\xff" : "\xed\xa0\x80";
        if (once_in(3)) return std::to_string(draw_integer<std::int64_t>());
        std::string drawn;
        while (once_in(2)) {
            const auto code = draw_bits() % (once_in(2) ? 0xd800 : 128);
            drawn += nlohmann::json::parse(fmt::format(R"("\u{:04x}")", code)).get<std::string>();
        }
        return drawn;
    }

    template <class T, class Bits>
    static T real() {
        const T drawn = std::bit_cast<T>(static_cast<Bits>(draw_bits()));
        return std::isfinite(drawn) ? drawn : 0;
    }

    static chrono::sys_days day() {
        const chrono::sys_days first = chrono::year(0) / 1 / 1, last = chrono::year(9999) / 12 / 31;
        return std::clamp(chrono::sys_days(chrono::days(draw_integer<int>())), first, last);
    }

    Everything everything() {
        Everything all;
        all.numbers = {once_in(2), draw_integer<std::int8_t>(), draw_integer<std::int64_t>(),
                       draw_integer<std::uint64_t>(), real<float, std::uint32_t>()};
        if (once_in(2)) all.edit.emplace(once_in(2) ? std::optional(text()) : std::nullopt);
        all.mixed = {
            {}, orders::Card{draw_integer<std::uint8_t>()}, draw_integer<std::int64_t>(), text()};
        if (once_in(2)) all.named[text()] = real<double, std::uint64_t>();
        while (once_in(2)) all.numbered[draw_integer<int>()].insert(draw_integer<int>());
        all.times.first += chrono::nanoseconds(draw_integer<std::int64_t>());
        all.times.second = day();
        all.durations[1] = chrono::milliseconds(draw_integer<std::int64_t>());
        all.speed = static_cast<orders::Speed>(draw_bits() % 2);
        all.size = static_cast<orders::Size>(draw_bits() % 3);
        all.price.cents = draw_integer<std::uint16_t>();
        all.any = web::json::array({text(), real<double, std::uint64_t>(), nullptr});
        return all;
    }
};

template <class T>
void require_exact_or_refused(const web::json& given, bool fits) {
    T value{};
    RC_ASSERT(web::try_to_read(given, value, {}) == fits);
    if (fits) RC_ASSERT(web::write_json(value).dump() == given.dump());
}

enum class Label { plain, number, list, object };
NLOHMANN_JSON_SERIALIZE_ENUM(Label, {{Label::plain, "plain"},
                                     {Label::number, "1.0"},
                                     {Label::list, "[1]"},
                                     {Label::object, "{}"}})

struct Query {
    std::string text;
    std::variant<std::int64_t, bool, std::string> id;
    std::vector<std::string> tags;
    std::vector<std::variant<std::int64_t, std::string>> ids;
    std::vector<double> weights;
    std::variant<std::string, std::vector<std::string>, std::int64_t> nested;
    std::map<std::string, std::string> named;
    Label label = {};

    bool operator==(const Query&) const = default;
};
LITTLE_RAFT_JSON(Query, text, id, tags, ids, weights, nested, named, label)

std::string draw_lookalike() {
    static const std::vector<std::string> pieces{"1",
                                                 "-0",
                                                 "1.0",
                                                 "1e3",
                                                 "1e-999",
                                                 "true",
                                                 "True",
                                                 "null",
                                                 " ",
                                                 "a",
                                                 "[",
                                                 "]",
                                                 "[1]",
                                                 "[]",
                                                 "{}",
                                                 "\"",
                                                 "\"a\"",
                                                 ",",
                                                 "&",
                                                 "%",
                                                 "+",
                                                 "007",
                                                 R"({"a":1,"a":2})",
                                                 "99999999999999999999",
                                                 ""};
    std::string text = *rc::gen::elementOf(pieces);
    while (once_in(3)) text += *rc::gen::elementOf(pieces);
    return text;
}

/// A plain URL cannot tell a string from the number or bool that is spelt the same. The service has
/// quotes for that, so such a string is left out in quotes too.
std::string draw_unambiguous_lookalike() {
    const std::string text = draw_lookalike();
    web::json parsed = web::json::parse(text, nullptr, false);
    std::string spelling = text;
    if (parsed.is_string()) {
        spelling = parsed;
        parsed = web::json::parse(spelling, nullptr, false);
        if (parsed.is_primitive() && !parsed.is_string()) return "a";
    }
    return (parsed.is_number_integer() || parsed.is_boolean()) && parsed.dump() == spelling ? "a"
                                                                                            : text;
}

Query draw_query() {
    Query query;
    query.text = draw_lookalike();
    query.label = static_cast<Label>(draw_bits() % 4);
    query.id = draw_unambiguous_lookalike();
    if (once_in(4)) query.id = draw_integer<std::int64_t>();
    if (once_in(8)) query.id = once_in(2);
    do {
        query.tags.push_back(draw_lookalike());
        query.ids.emplace_back(draw_unambiguous_lookalike());
        query.weights.push_back(Generator::real<double, std::uint64_t>());
    } while (once_in(3));
    // A sole item that is itself such a list is the older spelling of the whole list.
    const auto is_list = [](const std::string& item) {
        return web::json::parse(item, nullptr, false).is_array();
    };
    if (is_list(query.tags[0]) && query.tags[0] != "[1]") query.tags.emplace_back("b");
    if (is_list(std::get<std::string>(query.ids[0])) || once_in(4))
        query.ids.emplace_back(draw_integer<std::int64_t>());
    query.nested = draw_lookalike();
    if (once_in(3)) query.nested = query.tags;
    if (once_in(2)) query.named[draw_lookalike()] = draw_lookalike();
    return query;
}

/// Does what a client does that was generated from these parameters of an OpenAPI description.
std::string encode_query(const web::json& parameters, const web::json& values) {
    std::string query;
    for (const web::json& parameter : parameters) {
        if (!parameter.contains("name")) continue;
        const std::string name = parameter["name"];
        const bool is_json = parameter.contains("content");
        const web::json& value = values[name];
        for (const web::json& item :
             is_json || !value.is_array() ? web::json::array({value}) : value) {
            query += '&' + name + '=';
            for (const char c :
                 is_json || !item.is_string() ? item.dump() : item.get<std::string>())
                query += fmt::format("%{:02X}", static_cast<unsigned char>(c));
        }
    }
    return query.substr(1);
}

}  // namespace

TEST_CASE("json_values_that_are_sent_as_described_arrive_unchanged") {
    web::Router router;
    const web::Endpoint& endpoint = router.add(web::make_route<Query, void>("/find"));
    const web::json parameters =
        web::OpenApi::describe(router, web::json::object())["paths"]["/find"]["get"]["parameters"];
    CHECK(rc::check([&] {
        for (int round = 0; round < 20; ++round) {
            const Query sent = draw_query();
            const web::json values = web::write_json(sent);
            const web::Target target("/find?" + encode_query(parameters, values));
            const auto arrived = web::arguments_as<Query>(endpoint.arguments(target, ""));
            RC_ASSERT(web::write_json(arrived).dump() == values.dump());
        }
    }));
}

TEST_CASE("json_values_are_sent_exactly_or_not_at_all") {
    CHECK(rc::check([] {
        Generator generator;
        const Everything value = generator.everything();
        if (!generator.is_sendable) {
            RC_ASSERT_THROWS_AS(web::body_of(web::write_json(value)), web::Unsendable);
            return;
        }
        const std::string text = web::body_of(web::write_json(value));
        RC_LOG(text);
        const bool is_same = web::arguments_as<Everything>(web::JsonParser::parse(text)) == value;
        RC_ASSERT(is_same);
    }));
}

TEST_CASE("json_values_are_read_exactly_or_not_at_all") {
    CHECK(rc::check([] {
        const auto number = draw_integer<std::int64_t>();
        require_exact_or_refused<std::int8_t>(number, std::in_range<std::int8_t>(number));
        require_exact_or_refused<std::uint64_t>(number, number >= 0);
        require_exact_or_refused<orders::Foreign>({{"size", number}}, number >= 0);
        require_exact_or_refused<orders::Size>(number & 7, (number & 7) < 3);
        const chrono::hours hours(number % 10'000'000);
        const web::json time = web::write_json(chrono::sys_seconds(hours));
        require_exact_or_refused<chrono::sys_days>(time, hours.count() % 24 == 0);
        require_exact_or_refused<chrono::sys_time<chrono::nanoseconds>>(
            time, chrono::abs(hours) <= chrono::floor<chrono::hours>(chrono::nanoseconds::max()));
    }));
}
