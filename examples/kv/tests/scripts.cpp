// Scripts that go too far. commands.txt has those that Redis runs, too.
#include <doctest/doctest.h>

#include <random>

#include "../lua/lua_patterns.hpp"
#include "cluster.hpp"

namespace kv_tests {

TEST_CASE("script_limits") {
    Cluster cluster({.replicas = 1});
    Client client(cluster.client_address(cluster.wait_for_leader()), patience);
    for (std::string endless : {
             "while true do end",
             "while true do pcall(function() while true do end end) end",
             "local function f() while true do end end while true do xpcall(f, f) end",
             "local function f() pcall(f) pcall(f) end f()",
             "while true do redis.pcall('incr', 'n') end",
             "while true do redis.call('keys', '*') end",
             "while true do redis.call('flushall') end",
             "redis.call('set', ('a'):rep(2e5), 1) redis.call('keys', '*' .. ('a'):rep(1e5) .. "
             "'b')",
             "local s = 'x' while true do pcall(function() s = s .. s end) end",
             "local t = {} while true do t = {t} end",
             "local s = ('x'):rep(1e6) while true do local t = s .. 'y' end",
             "local t = {} while true do table.insert(t, 1, 1) end",
             "local t = {} for i = 1, 2e5 do t[i] = 1 end for i = 1, 2e5 do t[i] = nil end "
             "while true do for _ in pairs(t) do end end",
             "local t = {('x'):rep(1e6)} for i = 2, 999 do t[i] = t[1] end "
             "while true do table.sort(t) end",
             "table.insert({}, -1e9, 1)",
             "return (''):rep(1e9)",
             "return ('a'):rep(99):find(('a*'):rep(20) .. 'b')",
             "return ('a'):rep(99):gsub(('(.-)'):rep(20) .. 'b', '')",
             "for _ in ('('):rep(1e5):gmatch('%b()') do end",
             "return ('a'):rep(3e5):match(('a?'):rep(3e5))",
             "return ('a'):rep(1e6):find(('a'):rep(5e5) .. 'b', 1, true)",
             "local t = {} t[1], t[2] = t, t return t",
         }) {
        auto began = Clock::now();
        Reply reply = client.call({"EVAL", "redis.call('set', 'half', 1) " + endless, "0"});
        CHECK_MESSAGE(reply.starts_with("-ERR the script takes more than "), endless, ": ",
                      reply.show());
        if (settings.verbose) MESSAGE(((Clock::now() - began) / 1ms), " ms: ", endless);
        CHECK(client.call({"DBSIZE"}).is(":0"));
    }
    CHECK(client.call({"EVAL", "local n = 0 for i = 1, 1e6 do n = n + 1 end return n", "0"})
              .is(":1000000"));
    std::string large(15 << 20, 'x');
    CHECK(client.call({"EVAL", "return redis.call('set', 'a', ARGV[1])", "0", large}).is("+OK"));
    CHECK(client.call({"EVAL", "local s = ARGV[1] return s .. s .. s .. s .. s", "0", large})
              .is("-ERR the script takes more than 128 MiB of memory; no key was changed"));
}

TEST_CASE("script_sandbox") {
    Cluster cluster({.replicas = 1});
    Client client(cluster.client_address(cluster.wait_for_leader()));
    auto eval = [&](const std::string& script) { return client.call({"EVAL", script, "0"}); };
    for (std::string name : {"os", "io", "debug", "require", "loadstring", "dofile", "print",
                             "collectgarbage", "coroutine", "newproxy"})
        CHECK_MESSAGE(eval("return rawget(_G, '" + name + "') == nil").is(":1"), name);
    for (std::string wrong : {"return math.random()", "return redis.call('time')",
                              "return redis.call('info')", "\x1bLuaQ", "error()", "error({})",
                              "return unpack({}, 0, 2^31 - 1)", "local function f() f() end f()"})
        CHECK_MESSAGE(eval(wrong).starts_with("-ERR "), wrong);
    CHECK(eval("return setmetatable({}, {__index = error})").is("[]"));

    std::string name = eval("return tostring({})").text;
    CHECK(eval("rawset(_G, 'left', 1) string.len = nil redis.call = nil KEYS[1] = 1").is("nil"));
    CHECK(eval("return {rawget(_G, 'left') == nil, ('ab'):len(), redis.call('dbsize'), #KEYS}")
              .is("[:1, :2, :0, :0]"));
    CHECK(eval("return tostring({})").text == name);
}

TEST_CASE("script_flood") {
    Cluster cluster({.arguments = {"--election-timeout", "1500"}});
    std::size_t leader = cluster.wait_for_leader();
    std::string term = raft_field(cluster, leader, "term"), flood;
    for (int i = 0; i < 1'000; ++i) flood += encode({"EVAL", "while true do end", "0"});
    RawConnection endless(cluster.client_address(leader));
    REQUIRE(endless.send(flood));
    CHECK(endless.receive_reply().value().starts_with("-ERR the script takes more than "));
    Client client(cluster.client_address(leader));
    for (int i = 1; i <= 5; ++i)
        CHECK(client.call({"EVAL", "return redis.call('incr', 'n')", "0"}).text ==
              ":" + std::to_string(i));
    CHECK(raft_field(cluster, leader, "term") == term);
}

TEST_CASE("script_address_limit") {
    for (int mebibytes : {1000, 200}) {
        Cluster cluster({.start = false});
        const std::filesystem::path limited = cluster.files() / "limited";
        std::ofstream(limited) << "#!/bin/sh\nulimit -v " << mebibytes * 1024 << "\nexec '"
                               << settings.server << "' \"$@\"\n";
        std::filesystem::permissions(limited, std::filesystem::perms::owner_all);
        cluster.set_server(limited);
        for (std::size_t i : {0u, 1u, 2u}) cluster.start(i);
        const bool has_room = mebibytes == 1000;
        const std::vector<std::string> script{"EVAL", "return redis.call('set', 'by', 'script')",
                                              "0"};
        REQUIRE(write(cluster, {"SET", "by", "command"}).is("+OK"));
        CHECK(write(cluster, script).starts_with(has_room ? "+OK" : "-OOM"));
        Client client(cluster.client_address(cluster.wait_for_leader()));
        client.call({"MULTI"});
        client.call(script);
        CHECK(client.call({"EXEC"}).starts_with("-") != has_room);
        cluster.kill_and_restart_all();
        for (std::size_t i : {0u, 1u, 2u})
            CHECK(ask(cluster, i, {"GET", "by"}).is(has_room ? "$script" : "$command"));
    }
}

/// The price of a pattern is right only if it is found on the path that Lua takes.
TEST_CASE("script_patterns") {
    Cluster cluster({.replicas = 1});
    Client client(cluster.client_address(cluster.wait_for_leader()));
    const std::vector<std::string> parts{
        "a", "b", ".", "%a",  "%D", "[^a]", "[a-c]", "[%d-]",  "[]a]", "*", "+", "-",
        "?", "(", ")", "(.)", "()", "%1",   "%bab",  "%f[%a]", "^",    "$", "%", "["};
    std::mt19937_64 random(settings.seed);
    int matched = 0;
    for (int i = 0; i < 2'000; ++i) {
        std::string text, pattern;
        for (auto left = random() % 20; left > 0; --left) text += "aabbc1-]"[random() % 8];
        for (auto left = random() % 5 + 1; left > 0; --left)
            pattern += parts[random() % parts.size()];
        auto found =
            kv::PatternCost(text, pattern.c_str(), 1'000'000).search(0, pattern[0] == '^', 99);
        Reply reply = client.call(
            {"EVAL", "return select(2, ARGV[1]:gsub(ARGV[2], ''))", "0", text, pattern});
        if (reply.starts_with("-ERR user_script")) continue;  // It is malformed.
        REQUIRE_MESSAGE(reply.text == ":" + std::to_string(found), pattern, " in ", text);
        if (found > 0) ++matched;
    }
    CHECK(matched > 300);
}

}  // namespace kv_tests
