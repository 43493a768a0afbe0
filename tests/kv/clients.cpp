// Clients for Redis as their users call them, with their defaults: each is a program below clients/
// that fails where something is not as it expects.
#include <doctest/doctest.h>

#include "certificates.hpp"
#include "cluster.hpp"
#include "tests/support/paths.hpp"

namespace kv_tests {
namespace {

struct Program {
    std::string name;
    std::vector<std::string> command;
    std::vector<std::string> environment = {};
};

std::vector<Program> programs() {
    std::string home = test_paths::in_sources("tests/kv/clients/");
    std::vector<std::string> redis_py{"/usr/bin/python3", home + "redis_py.py"};
    return {{"redis-py", redis_py, {"WITHOUT_HIREDIS=1"}},
            {"redis-py with hiredis", redis_py},
            {"ioredis", {"node", home + "ioredis.js"}},
            {"node-redis", {"node", home + "node_redis.js"}},
            {"hiredis", {test_paths::in_build("tests/kv/hiredis_client")}}};
}

/// A program that runs, with its output in a file.
class Run {
 public:
    Run(const Program& program, std::vector<std::string> words, std::filesystem::path output)
        : output_(std::move(output)) {
        words.insert(words.begin(), program.command.begin(), program.command.end());
        process_ = Process::start({words, output_, program.environment});
    }

    std::string text() const { return read_file(output_); }

    /// The last line that it prints, once it has ended well.
    std::string outcome() {
        auto ended = process_.reap(patience);
        bool well = ended && ended->code == 0;
        CHECK_MESSAGE(well, text());
        std::string line = tail_of(output_, 1);
        return !well ? "FAILED" : line.empty() ? "works" : line.substr(0, line.find('\n'));
    }

 private:
    std::filesystem::path output_;
    Process process_;
};

std::string row(const std::vector<std::string>& cells) {
    std::string text;
    for (const std::string& cell : cells) {
        std::size_t width = text.empty() ? 28 : 16;
        text += "| " + cell + std::string(width - std::min(width, cell.size()), ' ');
    }
    return text + "|";
}

}  // namespace

TEST_CASE("clients") {
    Cluster cluster({});
    TemporaryDirectory files;
    std::size_t leader = cluster.wait_for_leader(), follower = (leader + 1) % cluster.size();
    std::vector<std::string> ports;
    for (std::size_t i = 0; i < cluster.size(); ++i)
        ports.push_back(std::to_string(cluster.client_address(i).port));
    auto run = [&](const Program& program, std::vector<std::string> words, bool knows_all) {
        if (knows_all) words.insert(words.end(), ports.begin(), ports.end());
        return Run(program, words, files.path() / (program.name + " " + words[0]));
    };

    std::vector<std::vector<std::string>> table;
    for (const Program& program : programs()) {
        std::string version =
            run(program, {"plain", ports[leader], ports[follower]}, false).outcome();
        std::string plain = version == "FAILED" ? version : "works";
        table.push_back(
            {program.name + " " + version, plain, run(program, {"cluster"}, true).outcome()});
    }

    std::vector<Run> runs;
    for (const Program& program : programs())
        runs.push_back(run(program, {"failover", program.name}, true));
    for (std::size_t i = 0; i < runs.size(); ++i) {
        std::string key = programs()[i].name;
        bool counts = wait_until([&] { return ask(cluster, leader, {"EXISTS", key}).is(":1"); });
        REQUIRE_MESSAGE(counts, key, ": ", runs[i].text());
    }
    cluster.process(leader).kill_now();
    REQUIRE(write(cluster, {"SET", "over", "yes"}).is("+OK"));
    for (std::size_t i = 0; i < runs.size(); ++i) table[i].push_back(runs[i].outcome());

    MESSAGE(row({"client", "plain", "cluster mode", "after kill -9"}));
    for (const auto& cells : table) MESSAGE(row(cells));
}

/// All clients add to two counters by reading and writing them: to one under a lock, to the other
/// one after WATCH. With each write they increment a witness, so an update that is lost would show.
TEST_CASE("clients_locks") {
    Cluster cluster({});
    TemporaryDirectory files;
    std::size_t leader = cluster.wait_for_leader(), other = (leader + 1) % cluster.size();
    std::vector<Program> all = programs();
    all.pop_back();  // hiredis has nothing of its own for this.
    std::vector<Run> runs;
    for (const Program& program : all) {
        std::vector<std::string> words{"locks", "{n}" + program.name};
        for (std::size_t i = 0; i < cluster.size(); ++i)
            words.push_back(std::to_string(cluster.client_address(i).port));
        runs.emplace_back(program, words, files.path() / program.name);
    }
    auto count = [&](const std::string& key) {
        Reply reply = ask(cluster, other, {"GET", "{n}" + key});
        return reply.is("nil") ? 0 : std::stoi(reply.text.substr(1));
    };
    auto all_go_on = [&] {
        for (std::size_t i = 0; i < all.size(); ++i) {
            int before = count(all[i].name);
            bool counts = wait_until([&] { return count(all[i].name) > before + 3; });
            REQUIRE_MESSAGE(counts, all[i].name, ": ", runs[i].text());
        }
    };
    all_go_on();
    cluster.process(leader).kill_now();
    all_go_on();
    REQUIRE(write(cluster, {"SET", "over", "yes"}).is("+OK"));
    for (Run& run : runs) run.outcome();
    CHECK(count("locked") == count("locked witness"));
    CHECK(count("watched") == count("watched witness"));
    MESSAGE(count("locked"), " additions under a lock, ", count("watched"), " after WATCH");
}

/// Each client talks to one follower, without cluster mode, and fails at its first error.
TEST_CASE("clients_forwarding") {
    ClusterOptions options{.forwards = true};
    bool transfers = false;
    SUBCASE("a crash") {}
    SUBCASE("a transfer, and then a crash") {
        transfers = true;
        // The transfer fails if the successor stalls for three heartbeats, so heartbeats are rare.
        options.arguments = {"--heartbeat",     "500",  "--election-timeout", "2000",
                             "--write-timeout", "20000"};
    }
    Cluster cluster(options);
    TemporaryDirectory files;
    const std::size_t first = cluster.wait_for_leader();
    const std::size_t second = (first + 1) % 3, follower = (first + 2) % 3;
    const std::string port = std::to_string(cluster.client_address(follower).port);
    const std::vector<Program> all{programs()[0], programs()[2]};
    std::vector<Run> runs;
    for (const Program& program : all)
        runs.emplace_back(program, std::vector<std::string>{"follower", program.name, port},
                          files.path() / program.name);
    auto all_go_on = [&] {
        for (std::size_t i = 0; i < all.size(); ++i) {
            auto count = [&] { return ask(cluster, follower, {"GET", all[i].name}).text; };
            const std::string before = count();
            REQUIRE_MESSAGE(wait_until([&] { return count() != before; }), runs[i].text());
        }
    };
    all_go_on();
    if (transfers) {
        REQUIRE(ask(cluster, first, {"RAFT", "TRANSFER", std::to_string(second + 1)}).is("+OK"));
        REQUIRE(wait_until([&] { return cluster.leader() == second; }));
        all_go_on();
    }
    cluster.process(transfers ? second : first).kill_now();
    cluster.wait_for_leader();
    all_go_on();
    REQUIRE(write(cluster, {"SET", "over", "yes"}).is("+OK"));
    for (Run& run : runs) CHECK(run.outcome() == "works");
}

TEST_CASE("clients_tls") {
    Authority authority, stranger;
    for (const char* name : {"localhost", "client"}) authority.certify(name);
    stranger.certify("client");
    std::vector<std::string> arguments{"--client-tls-cert", authority.path("localhost.pem")};
    Cluster cluster({.start = false});
    auto refusal = [&](int status) {
        cluster.set_arguments(arguments);
        cluster.start(0);
        CHECK(cluster.process(0).reap(patience).value().code == status);
        return tail_of(cluster.log(0), 1);
    };
    CHECK(refusal(2).find("--client-tls-key") != std::string::npos);
    arguments.insert(arguments.end(), {"--client-tls-key", authority.path("client.key")});
    CHECK(refusal(1).find("client.key") != std::string::npos);
    arguments.back() = authority.path("localhost.key");

    std::vector<std::string> command{"/usr/bin/python3",
                                     test_paths::in_sources("tests/kv/clients/tls.py"),
                                     authority.path(""), stranger.path("")};
    for (std::size_t i = 0; i < cluster.size(); ++i) {
        if (i == 1)
            arguments.insert(arguments.end(), {"--client-tls-ca", authority.path("ca.pem")});
        cluster.set_arguments(arguments);
        cluster.start(i);
        command.push_back(std::to_string(cluster.client_address(i).port));
    }
    for (std::size_t i = 0; i < cluster.size(); ++i)
        REQUIRE(log_says(cluster, i, " is the leader"));
    Ran ran = run_command(command);
    REQUIRE_MESSAGE(ran.code == 0, ran.output, cluster.logs());
    CHECK(log_says(cluster, 1, "TLS failed: "));
}

/// Redis writes no brackets, and clients take what is behind the last colon for the port.
TEST_CASE("moved_ipv6") {
    int socket_fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in6 loopback{};
    loopback.sin6_family = AF_INET6;
    loopback.sin6_addr = in6addr_loopback;
    int bound = bind(socket_fd, reinterpret_cast<sockaddr*>(&loopback), sizeof loopback);
    close(socket_fd);
    if (bound != 0) throw Skip("this machine has no IPv6");

    Cluster cluster({.host = "::1", .keeps_leader = true});
    std::size_t leader = cluster.wait_for_leader(), follower = (leader + 1) % cluster.size();
    Reply reply = Client(cluster.client_address(follower)).call({"SET", "a", "1"});
    std::string port = std::to_string(cluster.client_address(leader).port);
    CHECK(reply.show() == "-MOVED 15495 ::1:" + port);
}

}  // namespace kv_tests
