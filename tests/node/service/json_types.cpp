// The user's types as JSON, and what a client is told about a wrong value.
#include <doctest/doctest.h>

#include <span>

#include "little_raft/node/service/json_parser.hpp"
#include "order.hpp"

namespace {

namespace web = little_raft::node::detail::web;

std::string changed(const std::string& from, const std::string& to) {
    return std::string(orders::sample).replace(orders::sample.find(from), from.size(), to);
}

/// Or the error.
std::string written_again(const std::string& text) {
    try {
        return web::write_json(web::arguments_as<orders::Order>(web::JsonParser::parse(text)))
            .dump();
    } catch (const std::invalid_argument& mistake) {
        return mistake.what();
    }
}

static_assert(web::PointsElsewhere<std::string_view> && web::PointsElsewhere<std::span<int>>);

}  // namespace

TEST_CASE("json_keeps_each_kind_of_field") {
    CHECK(written_again(orders::sample) == orders::sample);
    CHECK(written_again(changed("255", "2.55e2")) == orders::sample);
    CHECK(written_again(changed(R"("due":"1969-12-31T23:59:59.250Z",)", ""))
              .starts_with(R"({"due":null,)"));
    for (const char* time :
         {"1970-01-01t01:29:59.25+01:30", "1969-12-31 22:59:59.2500000001-01:00"})
        CHECK(written_again(changed("1969-12-31T23:59:59.250Z", time)) == orders::sample);
    CHECK(web::arguments_as<orders::Speed>(web::as_parameter("1")) == orders::Speed::slow);
    CHECK(web::write_json(std::chrono::sys_seconds::max()).dump() == R"("9999-12-31T23:59:59Z")");
}

TEST_CASE("json_errors_name_the_field") {
    const std::array<std::string, 3> cases[] = {
        {"255", "256", "/pay/2/Card/digits must be a whole number from 0 to 255"},
        {"255", "-1", "/pay/2/Card/digits must"},
        {"255", "1.5", "/pay/2/Card/digits must"},
        {"255", "\"1\"", "/pay/2/Card/digits must"},
        {"255", "1,\"digits\":2", "digits is given twice"},
        {"digits", "digit", "/pay/2/Card/digit is unknown"},
        {"\"digits\":255", "", "/pay/2/Card/digits is missing"},
        {"{}}", "{},\"x\":1}", "/pay/1 fits no alternative, such as {\"Cash\""},
        {"-1,", "9223372036854775808,", "/pay/3 fits no"},
        {"-1,", "9007199254740993.0,", "/pay/3 fits no"},
        {"\"b\"", "\"a\"", "/tags/-7/1 is given twice"},
        {"-7", "x", "/tags/x must be a whole number"},
        {"true", "1", "/parts/0 must be true or false"},
        {"0.5", "1e39", "/parts/1 is too large"},
        {"60]", "60,1]", "/parts must be a list of 3"},
        {"12-31", "02-29", "/due must be a time"},
        {"T23", "T24", "/due must be a time"},
        {"Z", "", "/due must be a time"},
        {"Z", "Zx", "/due must be a time"},
        {"1969", "2262", "/due is too far"},
        {"fast", "quick", "/speed cannot have that value"},
        {":1}", ":-1}", "/foreign/size cannot have"},
        {":1}", ":1,\"x\":2}", "/foreign/x is unknown"},
        {"size", "length", "/foreign is wrong"}};
    for (const auto& [from, to, words] : cases) {
        const std::string error = written_again(changed(from, to));
        const std::string expected = "the field " + words;
        CHECK(error.substr(0, expected.size()) == expected);
    }
}
