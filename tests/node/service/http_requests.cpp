// Requests in pieces, and what their headers mean.
#include <doctest/doctest.h>

#include "little_raft/node/service/header_values.hpp"

namespace {

namespace web = little_raft::node::detail::web;

/// The pieces must be exactly one request.
web::Request request_in(const std::vector<std::string>& pieces) {
    web::RequestReader reader(100);
    web::Request request;
    std::string input;
    for (const std::string& piece : pieces) {
        input += piece;
        if (reader.is_done()) continue;
        if (reader.has_header() || reader.read_header(input, request))
            reader.read_body(input, request);
    }
    REQUIRE((reader.is_done() && input.empty()));
    return request;
}

web::Request request_with(const std::string& fields) {
    return request_in({"GET / HTTP/1.1\r\nHost: a.test:80\r\n" + fields + "\r\n\r\n"});
}

}  // namespace

TEST_CASE("valid_requests_arrive_at_every_split") {
    const std::string head = "PUT /a HTTP/1.1\r\nHost: a\r\n";
    const std::string chunked = head + "Transfer-Encoding: chunked\r\n\r\n";
    const std::pair<std::string, std::string> cases[] = {
        {"\r\nGET /a HTTP/1.0\r\n\r\n", ""},
        {head + "A: b\r\n c\r\nContent-Length: 0\r\n\r\n", ""},
        {head + "Content-Length: 4\r\n\r\n\r\n{}", "\r\n{}"},
        {chunked + "0\r\n\r\n", ""},
        {chunked + "00\r\n\r\n", ""},
        {chunked + "0;a=\"b\"\r\n\r\n", ""},
        {chunked + "1\r\n7\r\n0\r\n\r\n", "7"},
        {chunked + "2;a\r\n\r\n\r\n0A\r\n0123456789\r\n000;b=c\r\n\r\n", "\r\n0123456789"}};
    for (const auto& each : cases) {
        const std::string& text = each.first;
        CAPTURE(text);
        std::vector<std::string> bytes;
        for (const char byte : text) bytes.emplace_back(1, byte);
        CHECK(request_in(bytes).body == each.second);
        for (std::size_t i = 0; i < text.size(); ++i)
            for (std::size_t j = i; j < text.size(); ++j) {
                const auto request =
                    request_in({text.substr(0, i), text.substr(i, j - i), text.substr(j)});
                REQUIRE((request.target == "/a" && request.body == each.second));
            }
    }
}

TEST_CASE("a_long_folded_line_is_the_mistake_of_the_client") {
    CHECK_THROWS_AS(request_with("A: b\r\n " + std::string(5000, 'c')), web::Refusal);
}

TEST_CASE("prefer_has_each_spelling_of_its_standard") {
    for (const std::string value :
         {"wait=2", "WAIT\t= 2", "wait=\"2\"", "wait=2;a=b", "wait=2.0, wait=9",
          "a;wait=9,,\twait=2", R"(a="\",wait=9", wait=2)", "a\r\nprefer: wait=2"})
        CHECK_MESSAGE(
            (web::patience_of(request_with("Prefer: " + value)) == std::chrono::seconds(2)), value);
    for (const std::string value : {"", "wait", "wait=", "wait=-1", "wait=nan", "await=2", "\"\\"})
        CHECK_MESSAGE(
            (web::patience_of(request_with("Prefer: " + value)) == little_raft::Duration::max()),
            value);
}

TEST_CASE("pages_of_other_sites_are_recognized") {
    const std::string other = "Origin: https://b.test\r\n";
    const std::pair<std::string, bool> cases[] = {
        {"Accept: */*", false},
        {"Origin: http://A.test", false},
        {"Origin: https://public.test", false},
        {other + "Sec-Fetch-Site: same-origin", false},
        {other + "X-Forwarded-Host: b.test:443, inner.test", false},
        {other + "X-Forwarded-Host: c.test", true},
        {"Origin: http://a.test:8080", true},
        {"Origin: https://a.test", true},
        {"Origin: http://a.test.b.test", true},
        {"Origin: null", true},
        {"Origin:", true},
        {"Sec-Fetch-Site: same-site", true},
        {"Sec-Fetch-Site: cross-site", true}};
    for (const auto& each : cases)
        CHECK_MESSAGE(web::is_from_other_site(request_with(each.first),
                                              "https://public.test/api") == each.second,
                      each.first);
}
