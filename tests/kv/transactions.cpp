// What a transaction does among several clients and replicas. commands.txt has what one client
// sees.
#include <doctest/doctest.h>

#include "pipeline.hpp"

namespace kv_tests {

namespace {

/// A client in cluster mode would follow a redirect, and repeat the transaction without its WATCH.
void check_watches_outlive_the_leader(Cluster& cluster, RawConnection& was_redirected,
                                      std::size_t next) {
    const Address address = cluster.client_address(cluster.wait_for_leader());
    RawConnection changed(address), unchanged(address);
    pipeline(changed, {{"WATCH", "balance"}});
    pipeline(unchanged, {{"WATCH", "other"}});
    hand_over_to(cluster, next);
    CHECK(write(cluster, {"SET", "balance", "150"}).is("+OK"));
    using Replies = std::vector<std::string>;
    CHECK(pipeline(changed, {{"MULTI"}, {"SET", "balance", "90"}, {"EXEC"}}) ==
          Replies{"+OK\r\n", "+QUEUED\r\n", "*-1\r\n"});
    CHECK(
        pipeline(unchanged, {{"INCR", "x"}, {"WATCH", "x"}, {"MULTI"}, {"INCR", "x"}, {"EXEC"}}) ==
        Replies{":1\r\n", "+OK\r\n", "+OK\r\n", "+QUEUED\r\n", "*1\r\n:2\r\n"});
    CHECK(pipeline(unchanged, {{"INCR", "x"}}).back().starts_with("-MOVED "));

    const Commands unguarded{{"MULTI"}, {"INCR", "x"}, {"EXEC"}};
    CHECK(pipeline(was_redirected, unguarded).back().starts_with("-EXECABORT "));
    CHECK(pipeline(was_redirected, unguarded).back() == "*1\r\n:3\r\n");
}

}  // namespace

TEST_CASE("transactions") {
    Cluster cluster(
        {.replicas = 1, .arguments = {"--request-bytes-max", "10000", "--maxmemory", "100000"}});
    Address address = cluster.client_address(cluster.wait_for_leader());
    Client client(address), other(address);
    auto begin = [&] {
        CHECK(client.call({"MULTI"}).is("+OK"));
        CHECK(client.call({"INCR", "paid"}).is("+QUEUED"));
    };
    auto index = [&] { return std::stoul(raft_field(cluster, 0, "last_log_index")); };

    auto before = index();
    begin();
    CHECK(client.call({"INCR", "paid"}).is("+QUEUED"));
    CHECK(other.call({"GET", "paid"}).is("nil"));
    CHECK(client.call({"EXEC"}).is("[:1, :2]"));
    CHECK(index() == before + 1);

    for (const auto& refused : std::vector<std::vector<std::string>>{
             {"RAFT", "REMOVE", "1"}, {"NOSUCH"}, {"SET", "a", std::string(9'900, 'x')}}) {
        begin();
        CHECK(client.call(refused).starts_with("-ERR "));
        CHECK(client.call({"EXEC"}).starts_with("-EXECABORT "));
    }
    begin();
    CHECK(client.call({"CLIENT", "SETNAME", "x"}).is("+QUEUED"));
    CHECK(client.call({"FLUSHALL"}).is("+QUEUED"));
    CHECK(client.call({"EVAL", "while true do end", "0"}).is("+QUEUED"));
    CHECK(client.call({"EXEC"}).starts_with("-EXECABORT the transaction takes more than"));
    CHECK(client.call({"CLIENT", "GETNAME"}).is("nil"));
    begin();
    client.disconnect();

    // A key that expires has changed.
    RawConnection watcher(address);
    const Commands watch{
        {"UNWATCH"}, {"SET", "brief", "1", "PX", "500"}, {"WATCH", "brief"}, {"EXISTS", "brief"}};
    REQUIRE(wait_until([&] { return pipeline(watcher, watch).back() == ":1\r\n"; }));
    REQUIRE(wait_until([&] { return other.call({"GET", "brief"}).is("nil"); }));
    CHECK(pipeline(watcher, {{"MULTI"}, {"INCR", "paid"}, {"EXEC"}}).back() == "*-1\r\n");

    // Without memory nothing grows, but a lock can still be released.
    begin();
    CHECK(other.call({"SETRANGE", "large", "200000", "x"}).is(":200001"));
    CHECK(client.call({"EXEC"}).starts_with("-OOM "));
    CHECK(client.call({"EVAL", "return redis.call('incr', 'paid')", "0"}).starts_with("-OOM "));
    CHECK(client.call({"EVAL", "return redis.call('del', 'large')", "0"}).is(":1"));
    CHECK(other.call({"GET", "paid"}).is("$2"));
}

TEST_CASE("transactions_replicated") {
    Cluster cluster({.arguments = {"--snapshot-every", "20"}, .keeps_leader = true});
    std::size_t leader = cluster.wait_for_leader(), away = (leader + 1) % cluster.size();
    CHECK(ask(cluster, away, {"GET", "a"}).is("nil"));
    RawConnection follower(cluster.client_address(away));
    auto replies = pipeline(follower, {{"MULTI"}, {"INCR", "a"}, {"EXEC"}});
    CHECK(replies[1].starts_with("-MOVED 15495 "));
    CHECK(replies[2].starts_with("-EXECABORT "));
    CHECK(pipeline(follower, {{"MULTI"}, {"EXISTS", "a"}, {"EXEC"}}).back() == "*1\r\n:0\r\n");
    replies = pipeline(follower, {{"WATCH", "a"}, {"MULTI"}, {"EXISTS", "a"}, {"EXEC"}});
    CHECK(replies.front().starts_with("-MOVED "));
    CHECK(replies.back().starts_with("-EXECABORT "));

    // One replica knows only from a snapshot what is watched, what has changed, and the script.
    cluster.process(away).kill_now();
    RawConnection lucky(cluster.client_address(leader)), late(cluster.client_address(leader));
    pipeline(late, {{"WATCH", "a"}});
    pipeline(lucky, {{"SET", "a", "1"}, {"DEL", "a"}, {"WATCH", "a"}});
    // Its result shows all that could differ between processes.
    std::string sha = write(cluster, {"SCRIPT", "LOAD", R"(
        local set, seen = {}, {tostring({}), tostring(pcall), redis.call('pttl', 'brief')}
        for i = 1, 50 do set[{}], set['s' .. i], set[function() end] = i, i, i end
        for _, i in pairs(set) do seen[#seen + 1] = i end
        seen = redis.sha1hex(table.concat(seen, ' ') .. table.concat(redis.call('keys', '*')))
        return redis.call('set', KEYS[1], seen))"})
                          .text.substr(1);
    CHECK(
        write(cluster, {"EVAL", "for i = 1, 9000 do redis.call('set', i, i) end", "0"}).is("nil"));
    for (int i = 0; i < 100; ++i) write(cluster, {"SET", "brief", "1", "EX", "1000"});
    cluster.start(away);
    REQUIRE(log_says(cluster, away, "snapshot received"));
    CHECK(pipeline(late, {{"MULTI"}, {"SET", "late", "1"}, {"EXEC"}}).back() == "*-1\r\n");
    CHECK(pipeline(lucky, {{"MULTI"}, {"EVALSHA", sha, "1", "lucky"}, {"EXEC"}}).back() ==
          "*1\r\n+OK\r\n");
    std::string expected = "[nil, " + ask(cluster, leader, {"GET", "lucky"}).text + "]";
    cluster.set_arguments({"--snapshot-every", "20", "--election-timeout", "1500"});
    for (bool restarts : {false, true}) {
        if (restarts) cluster.kill_and_restart_all();
        for (std::size_t i = 0; i < cluster.size(); ++i)
            CHECK(ask(cluster, i, {"MGET", "late", "lucky"}).text == expected);
    }
    CHECK(write(cluster, {"SCRIPT", "EXISTS", sha}).is("[:1]"));

    const std::size_t next = (cluster.wait_for_leader() + 1) % cluster.size();
    CHECK(ask(cluster, next, {"GET", "x"}).is("nil"));
    RawConnection redirected(cluster.client_address(next));
    CHECK(pipeline(redirected, {{"WATCH", "stock"}}).back().starts_with("-MOVED "));
    check_watches_outlive_the_leader(cluster, redirected, next);
}

TEST_CASE("transactions_password") {
    Cluster cluster({.replicas = 1, .arguments = {"--requirepass", "the secret"}});
    Client client(cluster.client_address(0));
    REQUIRE(wait_until([&] { return client.call({"PING"}).state == Reply::answered; }));
    CHECK(client.call({"MULTI"}).starts_with("-NOAUTH "));
    CHECK(client.call({"EXEC"}).starts_with("-NOAUTH "));
    CHECK(client.call({"AUTH", "the secret"}).is("+OK"));
    // None was begun, and none outlives the client's state.
    CHECK(wait_until([&] { return client.call({"SET", "a", "1"}).is("+OK"); }));
    CHECK(client.call({"MULTI"}).is("+OK"));
    CHECK(client.call({"RESET"}).is("+RESET"));
    CHECK(client.call({"GET", "a"}).starts_with("-NOAUTH "));
    CHECK(client.call({"AUTH", "the secret"}).is("+OK"));
    CHECK(client.call({"GET", "a"}).is("$1"));
}

}  // namespace kv_tests
