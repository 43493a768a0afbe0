// The responses of the monitoring port, as bytes.
#include "little_raft/node/operations/http_responder.hpp"

#include <doctest/doctest.h>

#include "little_raft/node/operations/monitoring_request.hpp"
#include "tests/node/operations/sample_report.hpp"

namespace http_responder_tests {

using little_raft::node::detail::HttpResponder;
using report_tests::busy_leader, report_tests::check_parts;

std::string response_to(const std::string& line, const std::string& rest = "\r\n\r\n") {
    return HttpResponder("test_")(line + rest, busy_leader());
}

TEST_CASE("monitoring_port_frames_each_page") {
    for (const auto& [path, type] : {std::pair<std::string, std::string>{"/", "text/html"},
                                     {"/page.css", "text/css"},
                                     {"/page.js", "text/javascript"},
                                     {"/status", "application/json"},
                                     {"/history", "application/json"},
                                     {"/metrics?a=b", "text/plain; version=0.0.4"},
                                     {"/live", "text/plain"},
                                     {"/ready", "text/plain"}}) {
        CAPTURE(path);
        const std::string whole = response_to("GET " + path + " HTTP/1.1");
        const std::string header = whole.substr(0, whole.find("\r\n\r\n") + 4);
        CHECK(header.starts_with("HTTP/1.1 200 OK\r\n"));
        check_parts(header, {"Content-Type: " + type,
                             fmt::format("Content-Length: {}\r\n", whole.size() - header.size()),
                             "Cache-Control: no-store\r\n", "Connection: close\r\n",
                             "Content-Security-Policy: default-src 'none';", "nosniff\r\n"});
        CHECK(response_to("HEAD " + path + " HTTP/1.1") == header);
    }
}

TEST_CASE("monitoring_port_ignores_header_fields") {
    const std::string plain = response_to("GET /live HTTP/1.0");
    CHECK(plain.ends_with("\r\n\r\nok\n"));
    for (const std::string field : {"Range: bytes=0-0", "Content-Length: 9", "no colon"})
        CHECK(response_to("GET /live HTTP/1.1\r\n" + field) == plain);
}

TEST_CASE("monitoring_port_takes_a_url_for_its_path") {
    using little_raft::node::detail::MonitoringRequest;
    for (const auto& [url, path] : {std::pair<std::string, std::string>{"http://a:1/live", "/live"},
                                    {"HTTPS://[::1]/live?b=http://c/", "/live"},
                                    {"http://a", "/"},
                                    {"http://a?b=/live", "/"},
                                    {"http:///live", "/unknown"},
                                    {"http://a@b/live", "/unknown"},
                                    {"ftp://a/live", "/unknown"},
                                    {"/http://a/live", "/unknown"}})
        CHECK_MESSAGE(
            response_to("GET " + url + " HTTP/1.1") == response_to("GET " + path + " HTTP/1.1"),
            url);
    CHECK(MonitoringRequest("GET http://a/metrics?b HTTP/1.1\r\n\r\n").asks_for_metrics());
    CHECK(!MonitoringRequest("HEAD /metrics HTTP/1.1\r\n\r\n").asks_for_metrics());
}

TEST_CASE("monitoring_port_judges_each_host_header_and_no_other_text") {
    const auto is_allowed = [](const std::string& rest) {
        return little_raft::node::detail::MonitoringRequest("GET /status HTTP/1.1\r\n" + rest)
            .is_allowed_by({});
    };
    CHECK(is_allowed("\r\n"));
    CHECK(is_allowed("Host:\tlocalhost:1 \r\nX-Forwarded-Host: a\r\n\r\nHost: a"));
    CHECK(!is_allowed("A: b\r\nhOST:a\r\n\r\n"));
    CHECK(!is_allowed("Host: localhost\r\nHost: a\r\n\r\n"));
}

TEST_CASE("monitoring_port_refuses_other_requests") {
    CHECK(response_to("GET /lively HTTP/1.1").starts_with("HTTP/1.1 404 "));
    check_parts(response_to("POST /live HTTP/1.1"), {"HTTP/1.1 405 ", "Allow: GET, HEAD\r\n"});
    for (const std::string& line :
         report_tests::Lines{"", "\xff", "GET /", "GET / HTTP/9", "GET / HTTP/1.1\nA: b",
                             "GET /" + std::string(9000, 'a') + " HTTP/1.1"})
        CHECK_MESSAGE(response_to(line).starts_with("HTTP/1.1 400 "), line);
    CHECK(response_to("GET / HTTP/1.1", "\r\nCut: off").starts_with("HTTP/1.1 400 "));
}

}  // namespace http_responder_tests
