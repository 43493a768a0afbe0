// --forward-writes: what the clients of a follower see. faults.cpp checks their histories.
#include <doctest/doctest.h>

#include "growing_writes.hpp"
#include "history.hpp"

namespace kv_tests {

namespace {

void check_commands(Cluster& cluster, std::size_t follower) {
    Client client(cluster.client_address(follower), patience);
    const std::string large(3'000'000, 'x');
    CHECK(client.call({"SET", "large", large}).is("+OK"));
    CHECK(client.call({"GETDEL", "large"}).is("$" + large));
    const std::string script = "return redis.call('incr', KEYS[1])";
    CHECK(client.call({"EVAL", script, "1", "n"}).is(":1"));
    const std::string sha = client.call({"SCRIPT", "LOAD", script}).text.substr(1);
    CHECK(client.call({"EVALSHA", sha, "1", "n"}).is(":2"));
    CHECK(client.call({"EVAL_RO", "return redis.call('get', 'n')", "0"}).is("$2"));

    RawConnection raw(cluster.client_address(follower));
    const Commands transaction{{"MULTI"}, {"INCR", "n"}, {"PING"}, {"EXEC"}};
    CHECK(pipeline(raw, {{"WATCH", "n"}}).back() == "+OK\r\n");
    CHECK(pipeline(raw, transaction).back() == "*2\r\n:3\r\n+PONG\r\n");
    pipeline(raw, {{"WATCH", "n"}, {"HELLO", "3"}});
    CHECK(write(cluster, {"SET", "n", "0"}).is("+OK"));
    CHECK(pipeline(raw, transaction).back() == "_\r\n");
    CHECK(pipeline(raw, {{"SET", "n", "5", "NX"}, {"INCR", "n"}, {"GET", "n"}, {"DEL", "n"}}) ==
          std::vector<std::string>{"_\r\n", ":1\r\n", "$1\r\n1\r\n", ":1\r\n"});
}

void check_pipelining(Cluster& cluster, std::size_t follower) {
    auto syncs = [&] {
        const std::string text = info(cluster, follower, "persistence");
        return std::stoul(text.substr(text.find("\nsyncs:") + 7));
    };
    const auto before = syncs();
    RawConnection raw(cluster.client_address(follower));
    CHECK(pipeline(raw, Commands(2'000, {"INCR", "piped"})).back() == ":2000\r\n");
    CHECK(syncs() - before < 200);
    // RENAME needs no memory, so --maxmemory does not hold it back.
    Commands renames{{"RENAME", "piped", "0"}};
    for (int i = 0; i < 5'000; ++i)
        renames.push_back({"RENAME", std::to_string(i), std::to_string(i + 1)});
    const auto before_renames = syncs();
    CHECK(pipeline(raw, renames).back() == "+OK\r\n");
    CHECK(syncs() - before_renames < 200);
    CHECK(counted(cluster, follower, "writes_forwarded") > 2'000);
    CHECK(counted(cluster, cluster.wait_for_leader(), "writes_of_followers") > 2'000);
}

/// The replica is down. When it starts, it gets a write before the snapshot that it needs.
void check_write_before_snapshot(Cluster& cluster, std::size_t replica) {
    for (int i = 0; i < 12; ++i) write(cluster, {"SET", "filler", std::string(1'000'000, 'x')});
    Process& leader = cluster.process(cluster.wait_for_leader());
    leader.signal(SIGSTOP);
    cluster.start(replica);
    REQUIRE(ask(cluster, replica, {"PING"}).is("+PONG"));
    RawConnection raw(cluster.client_address(replica));
    REQUIRE(raw.send(encode({"DEL", "filler"})));
    leader.signal(SIGCONT);
    CHECK(raw.receive_reply(patience).value_or("(no reply)") == ":1\r\n");
    CHECK(log_says(cluster, replica, "received from"));
}

/// The leader dies with one write in the followers' logs but not committed, and others in its
/// socket.
void check_crash(Cluster& cluster) {
    const std::size_t leader = cluster.wait_for_leader(), follower = (leader + 1) % 3;
    auto signal_followers = [&](int number) {
        for (std::size_t i : {leader + 1, leader + 2}) cluster.process(i % 3).signal(number);
    };
    RawConnection raw(cluster.client_address(follower)), reader(cluster.client_address(follower));
    CHECK(pipeline(raw, {{"WATCH", "kept"}}).back() == "+OK\r\n");
    const auto forwarded = counted(cluster, follower, "writes_forwarded");
    const std::string last = raft_field(cluster, leader, "last_log_index");
    cluster.process(leader).signal(SIGSTOP);
    REQUIRE(raw.send(encode({"APPEND", "text", "a"})));
    // Where an election comes between, the replies must be the same.
    wait_until([&] { return counted(cluster, follower, "writes_forwarded") > forwarded; }, 1s);
    signal_followers(SIGSTOP);
    cluster.process(leader).signal(SIGCONT);
    wait_until([&] { return raft_field(cluster, leader, "last_log_index") != last; }, 1s);
    cluster.process(leader).signal(SIGSTOP);
    signal_followers(SIGCONT);

    REQUIRE(reader.send(encode({"GET", "nothing"})));
    const auto replies = pipeline(
        raw,
        {{"MULTI"}, {"APPEND", "text", "b"}, {"EXEC"}, {"APPEND", "text", "c"}, {"GET", "text"}});
    cluster.process(leader).kill_now();
    CHECK(replies ==
          std::vector<std::string>{":1\r\n", "+OK\r\n", "+QUEUED\r\n", "*1\r\n:2\r\n", ":3\r\n"});
    CHECK(raw.receive_reply() == "$3\r\nabc\r\n");
    CHECK(reader.receive_reply() == "$-1\r\n");
    CHECK(counted(cluster, follower, "writes_resent") > 0);
}

}  // namespace

TEST_CASE("forwarding_commands") {
    Cluster cluster({.arguments = {"--maxmemory", std::to_string(growth_limit)},
                     .forwards = true,
                     .keeps_leader = true});
    constexpr std::size_t follower = 1;
    check_commands(cluster, follower);
    check_pipelining(cluster, follower);
    const std::string replication = info(cluster, follower, "replication");
    CHECK(replication.find("role:slave") != replication.npos);
    CHECK(replication.find("slave_read_only:0") != replication.npos);
}

TEST_CASE("forwarding") {
    Cluster cluster(
        {.arguments = {"--maxmemory", std::to_string(growth_limit), "--election-timeout", "2000"},
         .forwards = true});
    const std::size_t first = cluster.wait_for_leader();
    const std::size_t second = (first + 1) % 3, third = (first + 2) % 3;
    REQUIRE(ask(cluster, third, {"GET", "nothing"}).is("nil"));
    cluster.process(third).kill_now();
    check_growth_is_limited(cluster, second);
    check_write_before_snapshot(cluster, third);

    // No replica's clients notice a planned change, whatever its role before and after.
    {
        std::deque<OrderedWriter> writers;
        for (std::size_t i = 0; i < 3; ++i) writers.emplace_back(cluster, i, patience);
        for (std::size_t to : {second, third, first}) {
            for (OrderedWriter& writer : writers) REQUIRE(writer.goes_on());
            hand_over_to(cluster, to);
        }
        for (OrderedWriter& writer : writers) {
            REQUIRE(writer.goes_on());
            writer.finish_and_check();
            CHECK(writer.first_error() == "");
        }
    }

    check_crash(cluster);
}

TEST_CASE("forwarding_timeout") {
    // A write must time out before the others replace a stopped leader.
    Cluster cluster(
        {.arguments = {"--write-timeout", "200", "--election-timeout", "2000"}, .forwards = true});
    const std::size_t leader = cluster.wait_for_leader(), follower = (leader + 1) % 3;
    CHECK(ask(cluster, follower, {"SET", "k", "first"}).is("+OK"));

    // A write that has timed out reaches the old leader after a later one was acknowledged.
    cluster.process(leader).signal(SIGSTOP);
    Client client(cluster.client_address(follower), patience);
    CHECK(client.call({"MSET", "k", "timed out", "late", "1"}).starts_with("-UNKNOWN "));
    REQUIRE(wait_until([&] { return client.call({"SET", "k", "last"}).is("+OK"); }));
    cluster.process(leader).signal(SIGCONT);
    CHECK(ask(cluster, leader, {"SET", "back", "1"}).is("+OK"));
    CHECK(ask(cluster, leader, {"MGET", "k", "late"}).is("[$last, nil]"));

    // Without a leader nothing is sent, so the outcome is known. A watcher is not redirected.
    Client watcher(cluster.client_address(follower), patience);
    REQUIRE(wait_until([&] { return watcher.call({"WATCH", "k"}).is("+OK"); }));
    for (std::size_t i : {leader, (leader + 2) % 3}) cluster.process(i).kill_now();
    REQUIRE(wait_until([&] { return raft_field(cluster, follower, "role") == "pre_candidate"; }));
    CHECK(client.call({"SET", "k", "never"}).starts_with("-CLUSTERDOWN "));
    CHECK(client.call({"GET", "k"}).starts_with("-CLUSTERDOWN "));
    CHECK(watcher.call({"GET", "k"}).starts_with("-ERR the leader cannot accept this now"));
    CHECK(watcher.call({"MULTI"}).is("+OK"));
    CHECK(watcher.call({"SET", "k", "never"}).is("+QUEUED"));
    CHECK(watcher.call({"EXEC"}).is("nil"));

    // The outage has lasted the timeout, so requests no longer wait for it one after the other.
    std::string requests;
    for (int i = 0; i < 500; ++i)
        requests += encode({"EVAL", "return 1", "0"}) + encode({"GET", "k"});
    RawConnection raw(cluster.client_address(follower));
    REQUIRE(raw.send(requests));
    CHECK(wait_until([&] { return counted(cluster, follower, "reads_abandoned") >= 500; }));
}

// Without the option, only the scripts are forwarded. Since each is new and may fill the memory,
// they run one at a time, and most time out before their turn.
TEST_CASE("forwarding_after_watch") {
    Cluster cluster(
        {.replicas = 1, .arguments = {"--write-timeout", "20", "--maxmemory", "4000000"}});
    const Address address = cluster.client_address(cluster.wait_for_leader());
    auto watch = [](RawConnection& raw) {
        REQUIRE(wait_until([&] { return pipeline(raw, {{"WATCH", "w"}}).back() == "+OK\r\n"; }));
    };
    std::deque<RawConnection> connections;
    for (int i = 0; i < 8; ++i) watch(connections.emplace_back(address));
    for (std::size_t i = 0; i < connections.size(); ++i) {
        const std::string key = std::to_string(i);
        const std::string script = "for i = 1, 4e6 do end redis.call('set', " + key + ", 1)";
        REQUIRE(connections[i].send(encode({"EVAL", script, "0"}) + encode({"UNWATCH"}) +
                                    encode({"DEL", key})));
    }
    for (std::size_t i = 0; i < connections.size(); ++i) {
        for (int before = 0; before < 2; ++before) REQUIRE(connections[i].receive_reply());
        std::string reply = connections[i].receive_reply().value();
        // On a busy machine, the DEL can time out before it is sent. Then a client repeats it.
        REQUIRE(wait_until([&] {
            if (reply.find("nothing was written") == reply.npos) return true;
            reply = pipeline(connections[i], {{"DEL", std::to_string(i)}}).back();
            return false;
        }));
    }
    // A DEL with an unknown outcome may still wait. Only its own connection's WATCH must follow it.
    for (RawConnection& connection : connections) watch(connection);
    CHECK(ask(cluster, 0, {"DBSIZE"}).is(":0"));
}

}  // namespace kv_tests
