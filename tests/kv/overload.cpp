// More writes than a replica can apply: few are logged ahead, and clients take turns.
#include <doctest/doctest.h>

#include <list>

#include "examples/kv/machine/write_cost.hpp"
#include "pipeline.hpp"

namespace kv_tests {
namespace {

void send_pipeline(RawConnection& connection, const std::vector<std::string>& command, int count) {
    std::string bytes;
    for (int i = 0; i < count; ++i) bytes += encode(command);
    REQUIRE(connection.send(bytes));
}

int writes_in_flight(Cluster& cluster) {
    const std::string text = info(cluster, 0, "clients"), name = "\nwaiting_writes:";
    return std::stoi(text.substr(text.find(name) + name.size()));
}

}  // namespace

TEST_CASE("overload_write_cost") {
    kv::WriteCost cost;
    const auto add = [&](int count, std::chrono::nanoseconds took) {
        for (int i = 0; i < count; ++i) cost.add(took);
    };
    CHECK_FALSE(cost.is_enough(50'000));
    add(200, 5ms);
    CHECK_FALSE(cost.is_enough(90));
    CHECK(cost.is_enough(110));
    add(200, 10s);
    CHECK_FALSE(cost.is_enough(3));
    CHECK(cost.is_enough(4));
    add(600, 1us);
    CHECK_FALSE(cost.is_enough(50'000));
}

TEST_CASE("overload_costly_writes") {
    Cluster cluster({.replicas = 1, .broken_disks = true});
    RawConnection connection(cluster.client_address(cluster.wait_for_leader()));
    REQUIRE(pipeline(connection, {{"SETRANGE", "a", "15999999", "x"}}).at(0) == ":16000000\r\n");
    for (const auto& reply : pipeline(connection, Commands(32, {"COPY", "a", "b", "REPLACE"})))
        REQUIRE(reply == ":1\r\n");

    // So many copies would take seconds. A slower machine only lowers the number in flight.
    constexpr int count = 2'500;
    cluster.disk(0).hang();
    send_pipeline(connection, {"INCR", "n"}, count);
    REQUIRE(wait_until([&] { return writes_in_flight(cluster) > 0; }));
    CHECK(writes_in_flight(cluster) < count);
    cluster.disk(0).mend();
    for (int i = 1; i <= count; ++i)
        REQUIRE(connection.receive_reply().value() == ":" + std::to_string(i) + "\r\n");
}

TEST_CASE("overload_pipelines_take_turns") {
    Cluster cluster({.replicas = 1, .broken_disks = true});
    const Address leader = cluster.client_address(cluster.wait_for_leader());
    std::list<RawConnection> connections;
    for (int i = 0; i < 6; ++i)
        REQUIRE(pipeline(connections.emplace_back(leader), {{"SET", "n", "0"}}).at(0) == "+OK\r\n");

    // Only four of these scripts are in flight, and two of one connection.
    const std::string script = "return #('x'):rep(4e6) * 0 + redis.call('incr', 'n')";
    cluster.disk(0).hang();
    for (RawConnection& connection : connections)
        send_pipeline(connection, {"EVAL", script, "0"}, 10);
    REQUIRE(wait_until([&] { return writes_in_flight(cluster) >= 4; }));
    cluster.disk(0).mend();
    for (RawConnection& connection : connections)
        CHECK(std::stoi(connection.receive_reply().value().substr(1)) <= 20);
}

}  // namespace kv_tests
