// What Prometheus reads, and what becomes of others who ask.
#include <doctest/doctest.h>

#include "cluster.hpp"

namespace kv_tests {
namespace {

std::string get(int port, const std::string& path) {
    RawConnection connection({"127.0.0.1", port});
    connection.send("GET " + path + " HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
    return connection.receive_to_end().value_or("");
}

}  // namespace

TEST_CASE("metrics") {
    int port = free_port();
    Cluster cluster({.replicas = 1, .arguments = {"--metrics-port", std::to_string(port)}});
    REQUIRE(write(cluster, {"SET", "hidden key", "hidden value"}).is("+OK"));
    std::string answer = get(port, "/metrics");
    CHECK(answer.starts_with("HTTP/1.1 200 OK\r\n"));
    CHECK(answer.find("hidden") == std::string::npos);
    std::istringstream lines(answer.substr(answer.find("\r\n\r\n") + 4));
    std::string family;
    int values = 0;
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with("# HELP ")) continue;
        if (line.starts_with("# TYPE ")) {
            family = line.substr(7, line.find(' ', 7) - 7);
            CHECK(
                (line == "# TYPE " + family + " gauge" || line == "# TYPE " + family + " counter"));
            CHECK(line.ends_with("counter") == family.ends_with("_total"));
            continue;
        }
        ++values;
        CHECK(line.substr(0, line.find_first_of(" {")) == family);
        CHECK_NOTHROW(std::stod(line.substr(line.rfind(' '))));
    }
    CHECK(values > 20);
    CHECK(answer.find("\nkv_leader 1\n") != std::string::npos);
    CHECK(answer.find("\nkv_keys 1\n") != std::string::npos);
    CHECK(get(port, "/").starts_with("HTTP/1.1 404 "));
    CHECK(!RawConnection({"127.0.0.2", port}).is_connected());  // It listens on one address.
    // Whoever says nothing, or does not end, holds up nobody.
    RawConnection silent({"127.0.0.1", port}), endless({"127.0.0.1", port});
    endless.send(std::string(100'000, 'x'));
    CHECK(get(port, "/metrics").starts_with("HTTP/1.1 200 "));
}

}  // namespace kv_tests
