// Scripts that go too far. commands.txt has those that Redis runs, too.
#include <doctest/doctest.h>

#include <random>

#include "cluster.hpp"
#include "examples/kv/lua/lua_patterns.hpp"

namespace kv_tests {
namespace {

std::uint64_t syncs_of(Cluster& cluster) {
    const std::string text = info(cluster, 0, "persistence");
    return std::stoull(text.substr(text.find("\nsyncs:") + 7));
}

}  // namespace

TEST_CASE("script_limits") {  // Labels: slow nightly_only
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

/// Each of these would take seconds or hours if all its steps were equally long. With the second
/// argument it has as many instructions, on values that are no trouble.
TEST_CASE("script_prices") {
    struct Case {
        std::string script, slow, fast;
    };
    const Case cases[] = {
        // Lua hashes only some characters of a long string.
        {"local t, a, b = {}, ('x'):rep(ARGV[1]), ('x'):rep(60 - ARGV[1]) "
         "for i = 1, 8000 do t[i] = a .. string.char(i % 251) .. 'xx' .. string.char(i / 251) .. b "
         "end",
         "1", "60"},
        // Numbers collide in a table, at once or when it grows.
        {"local t = {} for i = 1, 3000 do t[2^52 + i * ARGV[1]] = 1 end "
         "for i = 1, 2e4 do local absent = t[2^52] end",
         "4095", "1"},
        {"local t, step = {}, ARGV[1] + 0 for i = 1, 16385 do rawset(t, 2^52 + i * step, 1) end",
         "32767", "1"},
        // Each new key has the array counted.
        {"local t = {a = 1} for i = 1, ARGV[1] do t[i] = 1 end "
         "for i = 1, 1e4 do t[i + 0.5] = 1 t[i + 0.5] = nil end",
         "2e4", "1"},
        {"local t = {} for i = 1, 2e4 do t[i] = 1 end for i = 2, ARGV[1] do t[i] = nil end "
         "for i = 1, 1e4 do next(t, 1) end",
         "2e4", "2"},
        {"local t = {} for i = 1, ARGV[1] do t = setmetatable({}, {__index = t}) end "
         "for i = 1, 1e5 do local absent = t.a end",
         "99", "1"},
        {"local t = {(' '):rep(ARGV[1]) .. 1} for i = 1, 1e3 do local sum = t[1] + 1 end", "1e5",
         "1"},
        {"local t = {('\\0'):rep(ARGV[1])} for i = 1, 1e3 do local less = t[1] < t[1] end", "1e5",
         "1"},
        {"local f = ('a'):rep(ARGV[1]):gmatch('a*b') for i = 1, 1e3 do f() end", "300", "1"},
        {"local function f(...) for i = 1, 1e4 do select('#', ...) end end f(unpack({}, 1, "
         "ARGV[1]))",
         "7000", "1"},
        {"local t = {('k'):rep(ARGV[1])} for i = 1, 500 do redis.call('exists', t[1]) end", "1e5",
         "1"},
        // It fails at the end, and all that it has joined by then is a string that Lua still has.
        {"local t, separator = {__mode = '', '', '', {}}, ('x'):rep(ARGV[1]) "
         "for i = 1, 1e4 do pcall(table.concat, t, separator) end",
         "8000", "1"},
        {"redis.call('set', '', 1) local t = {('*'):rep(ARGV[1])} "
         "for i = 1, 800 do redis.call('keys', t[1]) end",
         "1e5", "1"},
    };
    Cluster cluster({.replicas = 1});
    Client client(cluster.client_address(cluster.wait_for_leader()), patience);
    const std::string refusal = "-ERR the script takes more than 8000000 steps";
    for (const Case& one : cases) {
        CAPTURE(one.script);
        CHECK(client.call({"EVAL", one.script, "0", one.fast}).is("nil"));
        CHECK(client.call({"EVAL", one.script, "0", one.slow}).starts_with(refusal));
    }
    // The compiler goes through its list of jumps for each new one.
    for (const std::string operation : {" and a", " +   a"}) {
        std::string script = "local a = 1 return a";
        for (int i = 0; i < 20'000; ++i) script += operation;
        CHECK(client.call({"EVAL", script, "0"}).starts_with(refusal) == (operation == " and a"));
    }
}

/// Finding the price of this call would read 700 GB if it went on past the limit.
TEST_CASE("script_many_arguments") {
    std::string sixty;
    for (int i = 0; i < 60; ++i) sixty += "s, ";
    const std::string script =
        "local s = ARGV[1] local function f(n, ...) if n == 0 then return type(...) end "
        "return f(n - 1, " +
        sixty + "...) end return f(800)";
    Cluster cluster({.replicas = 1});
    Client client(cluster.client_address(cluster.wait_for_leader()), patience);
    CHECK(client.call({"EVAL", script, "0", "1"}).is("$string"));
    CHECK(client.call({"EVAL", script, "0", std::string(15 << 20, '1')})
              .starts_with("-ERR the script takes more than "));
}

/// Ordinary scripts that fitted the first version's limit, some of them barely, still fit.
TEST_CASE("script_headroom") {
    const std::string records =
        "local t, text = {}, ('x'):rep(400) for i = 1, 3000 do "
        "redis.call('set', 'job:' .. i, '{id: ' .. 100000 + i .. ', text: ' .. text .. '}') end ";
    Cluster cluster({.replicas = 1});
    Client client(cluster.client_address(cluster.wait_for_leader()), patience);
    for (const std::string& script : {
             std::string("for i = 1, 38000 do redis.call('incrby', 'n', i) end"),
             records + "for i = 1, 3000 do table.insert(t, redis.call('get', 'job:' .. i)) end "
                       "for _, job in ipairs(t) do local id = tonumber(job:match('%d+')) end",
         })
        CHECK_MESSAGE(client.call({"EVAL", script, "0"}).is("nil"), script);
}

TEST_CASE("script_replies") {
    struct Case {
        std::string script, resp2, resp3;
    };
    const std::string no_double = "-ERR the field 'double' of a reply must be a number\r\n";
    const Case cases[] = {
        {"return {double = 3.5}", "$3\r\n3.5\r\n", ",3.5\r\n"},
        {"return {double = -1 / 0}", "$4\r\n-inf\r\n", ",-inf\r\n"},
        {"return {double = '3.5'}", no_double, no_double},
        {"return {map = {a = {double = 1}}}", "*2\r\n$1\r\na\r\n$1\r\n1\r\n",
         "%1\r\n$1\r\na\r\n,1\r\n"},
        {"return {',1\\r\\n', {set = {a = true}}, false}",
         "*3\r\n$4\r\n,1\r\n\r\n*1\r\n$1\r\na\r\n$-1\r\n",
         "*3\r\n$4\r\n,1\r\n\r\n~1\r\n$1\r\na\r\n_\r\n"},
        {"return {big_number = '123'}", "$3\r\n123\r\n", "(123\r\n"},
        {"return {verbatim_string = {format = 'md', string = 'a\\nb'}}", "$3\r\na\nb\r\n",
         "=7\r\nmd :a\nb\r\n"},
        {"redis.setresp(3) return {redis.call('get', 'none') == nil, false}", "*2\r\n:1\r\n:0\r\n",
         "*2\r\n#t\r\n#f\r\n"},
        {"return redis.call('get', 'none') == false", ":1\r\n", ":1\r\n"},
    };
    Cluster cluster({.replicas = 1});
    for (const std::string protocol : {"2", "3"}) {
        RawConnection connection(cluster.client_address(cluster.wait_for_leader()));
        REQUIRE(connection.send(encode({"HELLO", protocol})));
        REQUIRE(connection.receive_reply());
        for (const auto& [script, resp2, resp3] : cases) {
            const std::string eval = encode({"EVAL", script, "0"});
            const std::string& reply = protocol == "2" ? resp2 : resp3;
            REQUIRE(connection.send(eval + encode({"MULTI"}) + eval + encode({"PING"}) +
                                    encode({"EXEC"})));
            const std::string all =
                reply + "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n" + reply + "+PONG\r\n";
            REQUIRE(connection.receive_bytes(all.size()).value_or("") == all);
        }
    }
}

TEST_CASE("script_replay") {  // Labels: slow
    Cluster cluster({});
    auto number = [&](std::size_t i, const std::string& field) {
        ask(cluster, i, {"GET", "nothing"});  // It has applied all that is committed.
        return std::stoull(raft_field(cluster, i, field));
    };
    // It has many steps, and takes little time.
    const std::string script = "return #('x'):rep(4e6)";
    const std::string sha =
        write(cluster, {"EVAL", "return redis.sha1hex(ARGV[1])", "0", script}).text.substr(1);
    const std::size_t leader = cluster.wait_for_leader();
    REQUIRE(ask(cluster, leader, {"EVAL_RO", script, "0"}).is(":4000000"));
    const std::uint64_t steps = number(leader, "script_steps");
    REQUIRE(steps > 2'000'000);
    CHECK(number((leader + 1) % 3, "script_steps") < 10'000);
    cluster.kill_and_restart_all();
    for (std::size_t i : {0u, 1u, 2u}) CHECK(number(i, "script_steps") < 10'000);

    // Nothing will repeat them, so they make no snapshot due.
    for (int i = 0; i < 20; ++i) REQUIRE(write(cluster, {"EVALSHA_RO", sha, "0"}).is(":4000000"));
    for (std::size_t i : {0u, 1u, 2u}) CHECK(number(i, "snapshot_index") == 0);

    // Only running it would tell that this one does not write. So snapshots bound the repetition.
    for (int i = 0; i < 12; ++i) REQUIRE(write(cluster, {"EVALSHA", sha, "0"}).is(":4000000"));
    for (std::size_t i : {0u, 1u, 2u})
        REQUIRE(wait_until([&] { return number(i, "snapshot_index") > 0; }));
    cluster.kill_and_restart_all();
    for (std::size_t i : {0u, 1u, 2u}) CHECK(number(i, "script_steps") < 7 * steps);
}

TEST_CASE("script_pipeline") {
    constexpr std::uint64_t scripts = 1'000;
    Cluster cluster({.replicas = 1});
    RawConnection connection(cluster.client_address(cluster.wait_for_leader()));
    std::string pipeline;
    for (std::uint64_t i = 0; i < scripts; ++i)
        pipeline += encode({"EVAL", "return redis.call('incr', 'n')", "0"});
    REQUIRE(connection.send(pipeline));
    for (std::uint64_t i = 1; i <= scripts; ++i)
        REQUIRE(connection.receive_reply().value() == ":" + std::to_string(i) + "\r\n");
    CHECK(syncs_of(cluster) < scripts / 4);
}

TEST_CASE("script_burst") {  // Labels: slow nightly_only
    Cluster cluster({.replicas = 1});
    const Address leader = cluster.client_address(cluster.wait_for_leader());
    RawConnection bursting(leader);
    std::string short_ones, long_ones;
    for (int i = 0; i < 40; ++i) {
        short_ones += encode({"EVAL", "return 1", "0"});
        long_ones += encode({"EVAL", "return #('x'):rep(4e6) + redis.call('incr', 'n')", "0"});
    }
    REQUIRE(bursting.send(short_ones));
    for (int i = 0; i < 40; ++i) REQUIRE(bursting.receive_reply().value() == ":1\r\n");
    // Only two are logged at a time, however short other scripts were.
    const std::uint64_t before = syncs_of(cluster);
    REQUIRE(bursting.send(long_ones));
    for (int i = 0; i < 40; ++i) REQUIRE(bursting.receive_reply().value().starts_with(":"));
    CHECK(syncs_of(cluster) - before >= 20);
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

TEST_CASE("script_flood") {  // Labels: slow nightly_only
    Cluster cluster({.keeps_leader = true});
    std::size_t leader = cluster.wait_for_leader();
    std::string flood;
    for (int i = 0; i < 1'000; ++i) flood += encode({"EVAL", "while true do end", "0"});
    RawConnection endless(cluster.client_address(leader));
    REQUIRE(endless.send(flood));
    CHECK(endless.receive_reply().value().starts_with("-ERR the script takes more than "));
    Client client(cluster.client_address(leader));
    for (int i = 1; i <= 5; ++i)
        CHECK(client.call({"EVAL", "return redis.call('incr', 'n')", "0"}).text ==
              ":" + std::to_string(i));
    // The other client has not waited for the flood.
    constexpr std::uint64_t steps_of_one = 8'000'000;
    const auto steps = [&] { return std::stoull(raft_field(cluster, leader, "script_steps")); };
    CHECK(steps() < 100 * steps_of_one);
    CHECK(wait_until([&] { return steps() >= steps_of_one; }));
}

TEST_CASE("script_address_limit") {  // Labels: no_sanitizers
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
TEST_CASE("script_patterns") {  // Labels: slow nightly_only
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
