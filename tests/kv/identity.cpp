// A cluster's identity: replicas and data of another one are refused, and clusters of version
// 0.1.0a get one when they are upgraded.
#include <doctest/doctest.h>

#include "faults.hpp"

namespace kv_tests {

namespace {

void stop(Cluster& cluster, std::size_t i) {
    cluster.process(i).signal(SIGTERM);
    REQUIRE(cluster.process(i).reap(patience));
}

std::string identity_of(Cluster& cluster, std::size_t i) {
    return raft_field(cluster, i, "cluster_identity");
}

Ran downgrade(Cluster& cluster, std::size_t i) {
    return run_command({settings.server, "--id", std::to_string(i + 1), "--dir",
                        cluster.directory(i), "--downgrade"});
}

void check_refuses_data(Cluster& cluster, std::size_t i,
                        const std::string& why = "is of another version of this program") {
    cluster.start(i);
    std::optional<Ended> ended = cluster.process(i).reap(patience);
    CHECK((ended && ended->code == exit_code_of_fault));
    CHECK_MESSAGE(tail_of(cluster.log(i), 1).find(why) != std::string::npos, cluster.logs());
}

}  // namespace

TEST_CASE("namesake") {
    // Two clusters of the same name, with the same secret, one after the other in one place.
    Cluster cluster({});
    REQUIRE(write(cluster, {"SET", "kept", "old"}).is("+OK"));
    constexpr std::size_t foreign = 2;
    CHECK(ask(cluster, foreign, {"GET", "kept"}).is("$old"));
    std::filesystem::path old = cluster.files() / "old";
    for (std::size_t i : {0u, 1u, 2u}) stop(cluster, i);
    std::filesystem::rename(cluster.directory(foreign), old);
    for (std::size_t i : {0u, 1u}) std::filesystem::remove_all(cluster.directory(i));
    for (std::size_t i : {0u, 1u, 2u}) cluster.start(i);
    REQUIRE(write(cluster, {"SET", "kept", "new"}).is("+OK"));

    stop(cluster, foreign);
    std::filesystem::remove_all(cluster.directory(foreign));
    std::filesystem::rename(old, cluster.directory(foreign));
    cluster.start(foreign);
    const std::string word = "this is another cluster with the same name: its identity is ";
    for (std::size_t i : {0u, 1u}) {
        std::string own = word + identity_of(cluster, i);
        CHECK_MESSAGE(log_says(cluster, i, "refused replica 3"), cluster.logs());
        CHECK_MESSAGE(log_says(cluster, i, own), cluster.logs());
        CHECK_MESSAGE(log_says(cluster, foreign, "it responded: " + own), cluster.logs());
        CHECK(counted(cluster, i, "peer_refused_cluster") > 0);
    }
    CHECK_MESSAGE(log_says(cluster, foreign, "refused replica 1"), cluster.logs());
    for (int i = 0; i < 20; ++i) {
        CHECK(write(cluster, {"SET", "kept", "new"}).is("+OK"));
        Reply reply = Client(cluster.client_address(foreign), 1s).call({"GET", "kept"});
        CHECK_MESSAGE((was_refused(reply) || is_unknown(reply)), reply.show());
        std::this_thread::sleep_for(50ms);
    }
}

TEST_CASE("upgrade") {
    REQUIRE(!settings.released.empty());
    Cluster cluster({.arguments = {"--snapshot-every", "200"}, .server = settings.released});
    cluster.wait_for_leader();
    Workload workload(cluster, settings.seed);
    auto restart_with = [&](std::size_t i, const std::string& server) {
        REQUIRE(workload.writes_go_on());
        stop(cluster, i);
        cluster.set_server(server);
        if (server == settings.released) {
            check_refuses_data(cluster, i);
            REQUIRE(downgrade(cluster, i).code == 0);
        }
        cluster.start(i);
        CHECK(ask(cluster, i, {"GET", "nothing"}).is("nil"));
        REQUIRE_MESSAGE(workload.writes_go_on(), cluster.logs());
    };
    for (std::size_t i : {0u, 1u}) restart_with(i, settings.server);
    // Until the last one is upgraded all can go back.
    for (std::size_t i : {1u, 0u}) restart_with(i, settings.released);
    for (std::size_t i : {0u, 1u}) {
        restart_with(i, settings.server);
        CHECK(identity_of(cluster, i).empty());
    }
    // What the last old member could not apply is refused, and does not get into the log.
    REQUIRE(wait_until([&] {
        Client(cluster.client_address(cluster.wait_for_leader()), 5s)
            .call({"RAFT", "TRANSFER", "1"});
        return cluster.leader() == 0;
    }));
    const std::string refusal = "-ERR a member may still run version 0.1.0";
    const std::vector<std::string> script{"EVAL", "return redis.call('setnx', 'new', 1)", "0"};
    Client client(cluster.client_address(0));
    CHECK(client.call({"MULTI"}).is("+OK"));
    CHECK(client.call({"SET", "new", "1"}).is("+QUEUED"));
    CHECK(client.call({"EXEC"}).starts_with(refusal));
    CHECK(client.call(script).starts_with(refusal));
    CHECK(client.call({"INCRBYFLOAT", "new", "1"}).starts_with(refusal));
    CHECK(client.call({"WATCH", "new"}).starts_with(refusal));
    std::filesystem::path old = cluster.files() / "old";
    stop(cluster, 2);
    std::filesystem::copy(cluster.directory(2), old, std::filesystem::copy_options::recursive);
    cluster.start(2);
    REQUIRE_MESSAGE(wait_until([&] { return identity_of(cluster, 0).size() == 32; }),
                    cluster.logs());
    for (std::size_t i : {1u, 2u})
        CHECK(wait_until([&] { return identity_of(cluster, i) == identity_of(cluster, 0); }));
    CHECK(write(cluster, script).is(":1"));
    // It is the same after a restart, from the log and from snapshots.
    std::string identity = identity_of(cluster, 0);
    REQUIRE(workload.writes_go_on());
    cluster.kill_and_restart_all();
    REQUIRE(workload.writes_go_on());
    for (std::size_t i : {0u, 1u, 2u}) CHECK(identity_of(cluster, i) == identity);
    workload.finish_and_check();

    // From here on version 0.1.0a does not open the data, and is refused.
    stop(cluster, 2);
    cluster.set_server(settings.released);
    CHECK(downgrade(cluster, 2).output.find("cannot be rolled back") != std::string::npos);
    check_refuses_data(cluster, 2);
    std::filesystem::remove_all(cluster.directory(2));
    std::filesystem::rename(old, cluster.directory(2));
    cluster.start(2);
    CHECK_MESSAGE(log_says(cluster, 2, "your version is too old for this cluster"), cluster.logs());
    for (std::size_t i : {0u, 1u}) {
        CHECK_MESSAGE(log_says(cluster, i, "its version is too old for this cluster: upgrade it"),
                      cluster.logs());
        CHECK_MESSAGE(log_says(cluster, i, "refused replica 3"), cluster.logs());
    }
}

TEST_CASE("upgrade_before_start") {
    REQUIRE(!settings.released.empty());
    // It was started alone, and nothing had begun.
    Cluster cluster({.start = false, .server = settings.released});
    cluster.start(0);
    REQUIRE(wait_until([&] { return raft_field(cluster, 0, "role") == "pre_candidate"; }));
    stop(cluster, 0);
    cluster.set_server(settings.server);
    for (std::size_t i : {0u, 1u, 2u}) cluster.start(i);
    CHECK(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    // Version 0.1.0a does not take a directory for empty that it has never had.
    stop(cluster, 1);
    cluster.set_server(settings.released);
    check_refuses_data(cluster, 1);
}

/// Power is lost at each sync of the way forth and back.
TEST_CASE("upgrade_interrupted") {
    REQUIRE(!settings.released.empty());
    namespace fs = std::filesystem;
    Cluster cluster(
        {.replicas = 1, .arguments = {"--snapshot-every", "20"}, .server = settings.released});
    for (int i = 0; i < 30; ++i) REQUIRE(write(cluster, {"INCR", "counter"}).starts_with(":"));
    stop(cluster, 0);
    cluster.set_server(settings.server);
    const fs::path directory = cluster.directory(0), old = cluster.files() / "old";
    fs::copy(directory, old);
    auto go_back = [&] {
        cluster.process(0).kill_now();
        fs::remove_all(directory);
        fs::copy(old, directory);
    };
    int syncs = 0;
    for (bool completed = false; !completed;) {
        go_back();
        auto environment = cluster.disk(0).environment();
        environment.push_back("KV_BROKEN_DISK_LAST_SYNC=" + std::to_string(++syncs));
        Ended ended =
            Process::start({{settings.server, "--id", "1", "--dir", directory, "--downgrade"},
                            cluster.log(0),
                            environment})
                .reap(patience)
                .value();
        completed = ended.code == 0;
        REQUIRE_MESSAGE((completed || ended.signal == SIGKILL), cluster.logs());
        cluster.disk(0).lose_power(syncs % 3 / 2.0);
        cluster.start(0);
        REQUIRE(ask(cluster, 0, {"GET", "counter"}).is("$30"));
    }
    CHECK(syncs > 20);

    // An old raft.db does not replace the log, and a damaged one is not taken over.
    stop(cluster, 0);
    std::string bytes = read_file(old / "raft.db");
    std::ofstream(directory / "raft.db", std::ios::binary) << bytes;
    check_refuses_data(cluster, 0, "contains two logs");
    go_back();
    for (std::size_t at = 0; (at = bytes.find("counter", at)) != bytes.npos;) bytes[at] = 'C';
    std::ofstream(directory / "raft.db", std::ios::binary) << bytes;
    check_refuses_data(cluster, 0, "the log is damaged");
}

}  // namespace kv_tests
