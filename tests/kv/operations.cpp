// What an operator and the clients rely on besides: handing over, expiry, scans, snapshots.
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "faults.hpp"
#include "tests/support/paths.hpp"

namespace kv_tests {

namespace {

std::vector<std::string> items_of(const std::string& shown) {
    std::vector<std::string> items;
    std::istringstream in(shown);
    for (std::string item; std::getline(in, item, ',');) {
        std::erase_if(item, [](char c) { return c == ' ' || c == '[' || c == ']' || c == '$'; });
        if (!item.empty()) items.push_back(item);
    }
    return items;
}

/// The keys that a whole SCAN shows.
std::set<std::string> scan(Cluster& cluster, std::size_t replica, const std::string& pattern) {
    std::set<std::string> keys;
    std::string cursor = "0";
    for (int calls = 0; calls < 100'000; ++calls) {
        Reply reply = ask(cluster, replica, {"SCAN", cursor, "COUNT", "50", "MATCH", pattern});
        std::vector<std::string> items = items_of(reply.text);
        REQUIRE_MESSAGE(!items.empty(), reply.show());
        cursor = items.front();
        keys.insert(items.begin() + 1, items.end());
        if (cursor == "0") return keys;
    }
    FAIL("SCAN does not end");
    return keys;
}

}  // namespace

TEST_CASE("handover") {
    Cluster cluster({});
    cluster.wait_for_leader();
    Workload workload(cluster, settings.seed);
    REQUIRE(workload.writes_go_on());
    Milliseconds longest{0};
    constexpr int rounds = 5;
    for (int i = 0; i < rounds; ++i) {
        std::size_t leader = cluster.wait_for_leader();
        Clock::time_point begin = Clock::now();
        cluster.process(leader).signal(SIGTERM);
        std::optional<Ended> ended = cluster.process(leader).reap(patience);
        REQUIRE_MESSAGE(ended, "it does not stop", cluster.logs());
        CHECK_MESSAGE(ended->code == 0, "it ended with ", ended->text(), cluster.logs());
        REQUIRE(workload.writes_go_on());
        longest = (std::max)(longest, workload.longest_write_stop(begin));
        cluster.start(leader);
        REQUIRE(wait_until([&] {
            return Client(cluster.client_address(leader), 1s).call({"GET", "nothing"}).is("nil");
        }));
    }
    workload.finish_and_check();
    MESSAGE(rounds, " leaders told to stop, longest stop of writes ", longest.count(), " ms");
}

TEST_CASE("transfer") {
    constexpr Milliseconds election_timeout{2'000};  // Far longer than a stall of a busy machine.
    Cluster cluster(
        {.arguments = {"--election-timeout", std::to_string(election_timeout.count())}});
    std::size_t leader = cluster.wait_for_leader();
    std::vector<std::size_t> others;
    for (std::size_t i = 0; i < cluster.size(); ++i)
        if (i != leader) others.push_back(i);
    Client client(cluster.client_address(leader), patience);
    auto refuses = [&](const std::string& id, const std::string& why) {
        Reply reply = client.call({"RAFT", "TRANSFER", id});
        CHECK_MESSAGE((reply.starts_with("-ERR ") && reply.text.find(why) != std::string::npos),
                      "transfer to ", id, ": ", reply.show(), cluster.logs());
        REQUIRE(client.call({"SET", "a", id}).is("+OK"));
    };
    for (const std::size_t asked : {leader, others[0]})
        CHECK(wait_until([&] {
            Client of_asked(cluster.client_address(asked), patience);
            return of_asked.call({"RAFT", "TRANSFER", std::to_string(leader + 1)}).is("+OK");
        }));
    refuses("9", "no member");
    refuses("0", "no member");
    refuses("nobody", "no member");
    // One that was stopped this moment is still connected, and was heard a moment ago.
    std::string silent = std::to_string(others[0] + 1);
    cluster.process(others[0]).signal(SIGSTOP);
    // The leader cannot promise to stay while another transfer is pending.
    RawConnection both(cluster.client_address(leader));
    REQUIRE(both.send(encode({"RAFT", "TRANSFER", silent}) +
                      encode({"RAFT", "TRANSFER", std::to_string(leader + 1)})));
    CHECK(both.receive_reply().value().starts_with("-ERR "));
    CHECK(both.receive_reply().value().starts_with("-TRYAGAIN "));
    refuses(silent, "is not responding");
    refuses(silent, "is not responding");
    cluster.process(others[1]).kill_now();
    cluster.process(others[0]).signal(SIGCONT);
    refuses(std::to_string(others[1] + 1), "not connected");
    REQUIRE(wait_until([&] { return client.call({"RAFT", "TRANSFER", silent}).is("+OK"); }));
    // leader() writes. If the successor stalls, a write makes its log too short to win.
    REQUIRE_MESSAGE(wait_until([&] { return raft_field(cluster, others[0], "role") == "leader"; }),
                    cluster.logs());
    CHECK(wait_until([&] { return cluster.leader() == others[0]; }));
}

TEST_CASE("priority") {
    Cluster cluster({});
    const std::size_t preferred = (cluster.wait_for_leader() + 1) % cluster.size();
    const std::filesystem::path config = cluster.files() / "kv.conf";
    cluster.set_arguments({"--config", config.string()});
    cluster.process(preferred).kill_now();

    std::ofstream(config) << "priority = 1001\n";
    cluster.start(preferred);
    CHECK(cluster.process(preferred).reap(patience).value().code == 2);
    CHECK(read_file(cluster.log(preferred)).find("priority") != std::string::npos);

    std::ofstream(config) << "priority = 7\n";
    cluster.start(preferred);
    // On a busy machine the first transfer may fail, and the next comes a minute later.
    REQUIRE_MESSAGE(wait_until([&] { return cluster.leader() == preferred; }, 120s),
                    cluster.logs());
    const std::string member = "member_" + std::to_string(preferred + 1);
    CHECK(raft_field(cluster, preferred, member).find(",priority=7") != std::string::npos);
}

TEST_CASE("handover_to_one_that_answers") {
    Cluster cluster({.keeps_leader = true});
    std::size_t leader = cluster.wait_for_leader();
    std::size_t silent = leader == 0 ? 1 : 0, answers = 3 - leader - silent;
    cluster.process(silent).signal(SIGSTOP);
    for (int i = 0; i < 5; ++i) {
        std::string heard = raft_field(cluster, leader, "received");
        REQUIRE(wait_until([&] { return raft_field(cluster, leader, "received") != heard; }));
    }
    // The logs of both are as long.
    cluster.process(leader).signal(SIGTERM);
    REQUIRE(cluster.process(leader).reap(patience));
    CHECK_MESSAGE(
        log_says(cluster, answers, "replica " + std::to_string(answers + 1) + " is the leader"),
        cluster.logs());
}

TEST_CASE("clock_set_right") {
    TemporaryDirectory files;
    std::filesystem::path ahead = files.path() / "ahead";
    std::ofstream(ahead) << 3600;
    Cluster cluster(
        {.environment = {"LD_PRELOAD=" + test_paths::in_build("tests/kv/libwrong_clock.so"),
                         "KV_AHEAD=" + ahead.string()}});
    REQUIRE(write(cluster, {"SET", "before", "1", "EX", "7200"}).is("+OK"));
    std::ofstream(ahead) << 0;
    REQUIRE(write(cluster, {"SET", "after", "1", "PX", "1000"}).is("+OK"));
    for (std::size_t i = 0; i < cluster.size(); ++i)
        CHECK(wait_until([&] { return ask(cluster, i, {"GET", "after"}).is("nil"); }));
    CHECK(ask(cluster, 0, {"GET", "before"}).is("$1"));
}

TEST_CASE("clock_of_leader_steps") {
    TemporaryDirectory files;
    Cluster cluster(
        {.environment = {"LD_PRELOAD=" + test_paths::in_build("tests/kv/libwrong_clock.so"),
                         "KV_AHEAD=" + (files.path() / "ahead").string()}});
    REQUIRE(write(cluster, {"SET", "lease", "1", "EX", "600"}).is("+OK"));
    const std::size_t wrong = cluster.wait_for_leader();
    std::ofstream(files.path() / fmt::format("ahead.{}", cluster.process(wrong).pid())) << 3600;
    REQUIRE(wait_until([&] { return cluster.wait_for_leader() != wrong; }));
    CHECK(write(cluster, {"PERSIST", "lease"}).is(":1"));
}

TEST_CASE("elections_differ") {
    std::vector<std::unique_ptr<Cluster>> clusters;
    for (int i = 0; i < 10; ++i) clusters.push_back(std::make_unique<Cluster>(ClusterOptions{}));
    std::set<std::size_t> leaders;
    for (const auto& cluster : clusters) leaders.insert(cluster->wait_for_leader());
    CHECK(leaders.size() > 1);  // By chance it is one, once in 20,000 runs.
}

TEST_CASE("expiry") {
    Cluster cluster({});
    constexpr int count = 100;
    constexpr Milliseconds life{3'000};
    // The clocks of all replicas are one here; this is for the corrections it may have meanwhile.
    constexpr Milliseconds tolerance{100};
    std::vector<Clock::time_point> written;
    for (int i = 0; i < count; ++i) {
        written.push_back(Clock::now());
        Reply reply = write(
            cluster, {"SET", "short" + std::to_string(i), "1", "PX", std::to_string(life.count())});
        REQUIRE_MESSAGE(reply.is("+OK"), reply.show());
    }
    REQUIRE(write(cluster, {"SET", "long", "1", "EX", "100000"}).is("+OK"));
    REQUIRE(write(cluster, {"SET", "ever", "1", "EX", "100000"}).is("+OK"));
    REQUIRE(write(cluster, {"PERSIST", "ever"}).is(":1"));
    // The next leader, and all of them anew, agree on what the first one decided.
    std::size_t first = cluster.wait_for_leader();
    cluster.process(first).kill_now();
    cluster.start(first);
    int seen_alive = 0;
    for (int i = 0; i < count; ++i) {
        std::size_t replica = static_cast<std::size_t>(i) % cluster.size();
        Reply reply = ask(cluster, replica, {"GET", "short" + std::to_string(i)});
        bool must_live = Clock::now() < written[static_cast<std::size_t>(i)] + life - tolerance;
        seen_alive += reply.is("$1") ? 1 : 0;
        CHECK_MESSAGE((reply.is("$1") || !must_live), "short", i,
                      " expired too early: ", reply.show());
    }
    cluster.kill_and_restart_all();
    for (std::size_t i = 0; i < cluster.size(); ++i) {
        CHECK(wait_until([&] { return ask(cluster, i, {"DBSIZE"}).is(":2"); }));
        CHECK(ask(cluster, i, {"TTL", "short0"}).is(":-2"));
        CHECK(ask(cluster, i, {"TTL", "ever"}).is(":-1"));
        long left = std::stol(ask(cluster, i, {"TTL", "long"}).text.substr(1));
        CHECK_MESSAGE((left > 99'000 && left <= 100'000), left);
    }
    MESSAGE(count, " keys expired on all replicas; ", seen_alive,
            " were read before, over a killed leader");
}

TEST_CASE("scan") {
    Cluster cluster({});
    constexpr int count = 2'000;
    std::size_t leader = cluster.wait_for_leader();
    std::set<std::string> stable;
    std::vector<std::string> command{"MSET"};
    for (int i = 0; i < count; ++i) {
        stable.insert("stable" + std::to_string(i));
        command.insert(command.end(), {"stable" + std::to_string(i), "1"});
    }
    REQUIRE(write(cluster, command).is("+OK"));
    std::atomic<bool> stop = false;
    std::thread disturbs([&] {
        Client client(cluster.client_address(leader));
        for (int i = 0; !stop; ++i) {
            client.call({i % 3 == 2 ? "DEL" : "SET", "passing" + std::to_string(i % 5'000), "1"});
        }
    });
    for (std::size_t replica = 0; replica < cluster.size(); ++replica) {
        CHECK(scan(cluster, replica, "stable*") == stable);
        std::set<std::string> all = scan(cluster, replica, "*");
        CHECK(std::includes(all.begin(), all.end(), stable.begin(), stable.end()));
    }
    stop = true;
    disturbs.join();
}

TEST_CASE("snapshots") {  // Labels: slow nightly_only long_with_sanitizers
    Cluster cluster({.arguments = {"--snapshot-every", "200"}});
    std::size_t leader = cluster.wait_for_leader();
    std::size_t away = (leader + 1) % cluster.size();
    cluster.process(away).kill_now();
    // More than one chunk of a snapshot holds, and more entries than are kept.
    constexpr int count = 1'000;
    auto value = [](int i) { return std::to_string(i) + std::string(20'000, 'x'); };
    for (int i = 0; i < count; ++i) {
        Reply reply = write(cluster, {"SET", "key" + std::to_string(i), value(i)});
        REQUIRE_MESSAGE(reply.is("+OK"), reply.show());
    }
    cluster.start(away);
    auto read_all_from = [&](std::size_t replica) {
        constexpr int at_once = 20;
        for (int first = 0; first < count; first += at_once) {
            std::vector<std::string> command{"MGET"}, expected;
            for (int i = first; i < first + at_once; ++i) {
                command.push_back("key" + std::to_string(i));
                expected.push_back("$" + value(i));
            }
            REQUIRE(
                ask(cluster, replica, command).is(fmt::format("[{}]", fmt::join(expected, ", "))));
        }
    };
    read_all_from(away);
    // From its own snapshot file and the rest of its log.
    cluster.kill_and_restart_all();
    for (std::size_t i = 0; i < cluster.size(); ++i) read_all_from(i);
}

}  // namespace kv_tests
