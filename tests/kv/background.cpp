// Snapshots that are made while the replica goes on, and the events in its log.
#include <doctest/doctest.h>

#include "cluster.hpp"
#include "tests/node/fixtures/snapshot_file.hpp"

namespace kv_tests {

TEST_CASE("snapshot_hangs") {
    Cluster cluster({.replicas = 1, .arguments = {"--snapshot-every", "100"}});
    Client client(cluster.client_address(cluster.wait_for_leader()));
    int count = 0;
    auto increment = [&] {
        REQUIRE(client.call({"INCR", "n"}).text == ":" + std::to_string(++count));
    };
    auto snapshot_index = [&] { return raft_field(cluster, 0, "snapshot_index"); };
    while (std::stoi(raft_field(cluster, 0, "last_applied")) < 100) increment();
    REQUIRE(wait_until([&] { return snapshot_index() != "0"; }));
    std::string last = snapshot_index();

    // Nobody reads this pipe, so the next snapshot never ends.
    std::filesystem::path next = cluster.directory(0) / "snapshot.new";
    REQUIRE(mkfifo(next.c_str(), 0600) == 0);
    for (int i = 0; i < 300; ++i) increment();
    CHECK(snapshot_index() == last);
    CHECK(client.call({"RAFT", "SNAPSHOT"}).text.ends_with("/backup"));
    cluster.process(0).kill_now();

    // One that cannot be written stops the replica.
    std::filesystem::remove(next);
    std::filesystem::create_directory(next);
    cluster.start(0);
    CHECK(cluster.process(0).reap(patience).value().code == exit_code_of_fault);
    CHECK(log_says(cluster, 0, "snapshot up to entry " + last + ","));
    CHECK(log_says(cluster, 0, "snapshot.new: Is a directory"));
    std::filesystem::remove(next);
    cluster.start(0);
    CHECK(ask(cluster, 0, {"GET", "n"}).text == "$" + std::to_string(count));
    CHECK(wait_until([&] { return snapshot_index() != last; }));

    // So does one whose checksum is right and whose state is none: no empty store is served.
    cluster.process(0).kill_now();
    little_raft::node::detail::SnapshotFile<> file(cluster.directory(0) / "snapshot");
    auto snapshot = file.read().value();
    snapshot.data = little_raft::node::SharedBytes(std::string("no state"));
    file.write(snapshot);
    cluster.start(0);
    CHECK(cluster.process(0).reap(patience).value().code == exit_code_of_fault);
    CHECK(log_says(cluster, 0, "the snapshot does not contain a valid state"));
}

TEST_CASE("snapshot_every") {
    constexpr std::uint64_t count = 50;
    Cluster cluster(
        {.arguments = {"--snapshot-every", std::to_string(count), "--heartbeat", "10"}});
    const auto number = [&](std::size_t i, const std::string& name) {
        return std::stoull("0" + raft_field(cluster, i, name));
    };
    // All replicas keep up, so that none is sent a snapshot.
    const auto write_up_to = [&](std::uint64_t index) {
        for (std::uint64_t last = 0; (last = number(0, "last_applied")) < index;) {
            cluster.wait_for_leader();  // This makes one write.
            for (std::size_t i : {0u, 1u, 2u})
                REQUIRE(wait_until([&] { return number(i, "last_applied") > last; }));
        }
    };

    // Each replica saves at its own entries, which are `count` apart.
    std::uint64_t due[] = {count, 42, 34};
    for (int round = 0; round < 6; ++round) {
        const auto next = static_cast<std::size_t>(std::min_element(due, due + 3) - due);
        write_up_to(due[next]);
        REQUIRE(wait_until([&] { return number(next, "snapshot_index") >= due[next]; }));
        due[next] += count;
    }
}

TEST_CASE("events") {
    Cluster cluster({});
    std::size_t leader = cluster.wait_for_leader(), follower = (leader + 1) % cluster.size();
    CHECK(log_says(cluster, leader, "election_won: a majority"));
    cluster.process(follower).signal(SIGSTOP);
    CHECK(log_says(cluster, leader, "follower_silent (replica " + std::to_string(follower + 1)));
    cluster.process((leader + 2) % cluster.size()).kill_now();
    CHECK(log_says(cluster, leader, "stepped_down: "));
    CHECK(log_says(cluster, leader, " more since this was last logged)"));
    cluster.process(follower).signal(SIGCONT);
    CHECK(log_says(cluster, follower, "poll_late by "));
}

}  // namespace kv_tests
