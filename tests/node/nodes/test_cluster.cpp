// NodeTestCluster itself.
#include <fcntl.h>
#include <sys/resource.h>

#include "tests/node/fixtures/journal.hpp"

namespace {

using namespace node_tests;

struct Versioned {
    static constexpr std::uint64_t node_version = 3;
    using Command = int;
    std::uint64_t apply(int, const NodeApplyContext& context) { return context.version; }
    void on_node_upgrade(const NodeApplyContext&) {}
};

bool contains(std::future<std::vector<std::string>> read, const std::string& row) {
    const std::vector<std::string> rows = read.get();
    return std::find(rows.begin(), rows.end(), row) != rows.end();
}

std::size_t count_in(const std::string& text, const std::string& part) {
    std::size_t count = 0;
    for (auto at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
    return count;
}

std::string standard_error_of(const std::function<void()>& action) {
    const Scratch scratch;
    const std::string path = scratch.path + "/stderr";
    const int saved = dup(STDERR_FILENO), file = open(path.c_str(), O_CREAT | O_WRONLY, 0600);
    dup2(file, STDERR_FILENO);
    action();
    dup2(saved, STDERR_FILENO);
    close(saved);
    close(file);
    std::ifstream in(path);
    return {std::istreambuf_iterator<char>(in), {}};
}

bool is_port_taken(const std::string& address) {
    sockaddr_in endpoint = {};
    endpoint.sin_family = AF_INET;
    endpoint.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    endpoint.sin_port = htons(node::detail::to_address(address).peer_port);
    const int probe = socket(AF_INET, SOCK_STREAM, 0);
    const bool is_taken =
        bind(probe, reinterpret_cast<sockaddr*>(&endpoint), sizeof(endpoint)) < 0 &&
        errno == EADDRINUSE;
    close(probe);
    return is_taken;
}

/// While it lives, the process can open only eight more file descriptors.
class FewDescriptors {
 public:
    FewDescriptors() {
        getrlimit(RLIMIT_NOFILE, &saved_);
        std::array<int, 8> unused = {};
        for (int& number : unused) number = dup(STDERR_FILENO);
        for (const int number : unused) close(number);
        const rlimit lowered = {static_cast<rlim_t>(unused.back()) + 1, saved_.rlim_max};
        setrlimit(RLIMIT_NOFILE, &lowered);
    }
    FewDescriptors(const FewDescriptors&) = delete;
    ~FewDescriptors() { setrlimit(RLIMIT_NOFILE, &saved_); }

 private:
    rlimit saved_ = {};
};

}  // namespace

TEST_CASE("test_cluster_isolates_in_both_directions") {
    NodeTestCluster<Rows> nodes(cluster_of(3));
    for (const std::size_t behind_leader : {0U, 1U}) {
        const std::size_t alone = (nodes.leader() + behind_leader) % 3;
        const std::string inside = "inside " + std::to_string(behind_leader),
                          outside = inside + "!";
        nodes.isolate(alone);
        auto held_back = nodes[alone].submit(inside);
        const std::size_t leader = nodes.leader();
        REQUIRE(leader != alone);
        nodes[leader].submit(outside).get();
        CHECK(error_of(nodes[alone].read(&Rows::rows, 100ms)) == NodeError::not_done);
        CHECK(!contains(nodes[alone].read_local(&Rows::rows), outside));
        CHECK(!contains(nodes[leader].read(&Rows::rows), inside));
        nodes.heal();
        held_back.get();
        CHECK(contains(nodes[alone].read(&Rows::rows), outside));
    }
}

TEST_CASE("test_cluster_isolation_outlasts_a_restart") {
    NodeTestCluster<Rows> nodes(cluster_of(3));
    nodes.isolate(2);
    nodes.kill(2);
    nodes[0].submit("missed").get();
    nodes.restart(2);
    nodes.heal(1);
    CHECK(error_of(nodes[2].read(&Rows::rows, 200ms)) == NodeError::not_done);
    nodes.heal(2);
    CHECK(contains(nodes[2].read(&Rows::rows), "missed"));
}

TEST_CASE("test_cluster_returns_no_leader_without_a_majority") {
    NodeTestCluster<Rows> nodes(cluster_of(3));
    const std::size_t leader = nodes.leader();
    nodes.isolate((leader + 1) % 3);
    nodes.kill((leader + 2) % 3);
    for (const char* part :
         {"no leader within 50 ms", ", and is isolated", "is stopped", "is killed by the test"})
        CHECK_THROWS_WITH_AS(nodes.leader(50ms), doctest::Contains(part), std::runtime_error);
}

TEST_CASE("test_cluster_returns_no_leader_that_has_only_its_lease") {
    NodeTestCluster<Rows> nodes(cluster_of(3, [](std::size_t, NodeOptions& options) {
        options.election_timeout = 10s;
        options.lease_drift = 50ms;
    }));
    nodes.add_learner();
    const std::size_t leader = nodes.leader();
    nodes.kill((leader + 1) % 3);
    CHECK(nodes.leader() == leader);
    nodes.isolate((leader + 2) % 3);
    CHECK_THROWS_WITH(nodes.leader(50ms), doctest::Contains("no leader"));
}

TEST_CASE("test_cluster_finds_the_successor_of_a_blocked_leader") {
    std::promise<void> entered;
    NodeTestCluster<Rows> nodes(cluster_of(3));
    std::promise<void> release;  // Its destructor ends the wait.
    const std::size_t blocked = nodes.leader();
    nodes[blocked].read_local([&entered, released = release.get_future().share()](const Rows&) {
        entered.set_value();
        released.wait();
    });
    entered.get_future().wait();
    CHECK(nodes.leader() != blocked);
}

TEST_CASE("test_cluster_begins_at_once_with_any_election_timeout") {
    NodeTestCluster<Length> nodes(cluster_of(1, [](std::size_t, NodeOptions& options) {
        const auto uptime = std::chrono::ceil<std::chrono::seconds>(Clock::now() - Time{});
        options.election_timeout = uptime + 1h;
    }));
    CHECK(nodes[0].submit("abc").get() == 3);
}

TEST_CASE("test_cluster_does_not_warn_of_a_second_cluster") {
    const NodeTestCluster<Length> nodes(cluster_of(1));
    CHECK(count_in(nodes.log(), "will create a second") == 0);
}

TEST_CASE("test_cluster_is_unchanged_if_configure_throws") {
    bool fails = false;
    NodeTestCluster<Length> nodes(cluster_of(1, [&fails](std::size_t, NodeOptions&) {
        if (fails) throw std::range_error("no certificate");
    }));
    fails = true;
    CHECK_THROWS_AS(nodes.add(), std::range_error);
    CHECK_THROWS_AS(nodes.start_joining(), std::range_error);
    CHECK(nodes.size() == 1);
    CHECK_THROWS_AS(nodes.is_running(1), std::out_of_range);
    fails = false;
    REQUIRE(nodes.add_learner() == 1);
    CHECK(nodes[1].submit("abc").get() == 3);
    nodes.isolate(1);
    CHECK(error_of(nodes[1].read(&Length::sum, 50ms)) == NodeError::not_done);
}

TEST_CASE("test_cluster_adds_a_replica_while_another_is_in_use") {
    NodeTestCluster<Length> nodes(cluster_of(1));
    auto client = std::async(std::launch::async, [&nodes] {
        std::size_t count = 0;
        do {
            nodes[0].submit("x").get();
            ++count;
        } while (nodes.size() == 1);
        return count;
    });
    const std::size_t learner = nodes.add_learner(), count = client.get();
    CHECK(sum_of(nodes[learner]) == count);
}

TEST_CASE("test_cluster_names_a_shortage_of_descriptors") {
    NodeTestCluster<Length> nodes(cluster_of(1));
    nodes.kill(0);
    CHECK_THROWS_WITH(nodes.leader(1ms), doctest::Contains("1 ms\n[0] is stopped"));
    const FewDescriptors shortage;
    CHECK_THROWS_WITH(nodes.leader(1ms), doctest::Contains("running out of file descriptors"));
}

#ifdef __cpp_lib_jthread
namespace {

/// The service: each new leader enters its name.
void start_service(Node<Rows>& replica, const std::string& name) {
    replica.while_leading([&replica, name](const std::stop_token&, const NodeLeadership& term) {
        replica.submit(name, {.in_term = term}).get();
    });
}

}  // namespace

TEST_CASE("test_cluster_runs_leader_work") {
    NodeTestCluster<Rows> nodes;
    for (std::size_t i = 0; i < nodes.size(); ++i) start_service(nodes[i], std::to_string(i));
    const std::size_t killed = nodes.leader();
    nodes.kill(killed);
    const auto has_successor = [name = std::to_string(killed)](const Rows& state) {
        return std::count(state.rows.begin(), state.rows.end(), name) < std::ssize(state.rows);
    };
    CHECK_NOTHROW(nodes[nodes.leader()].read_when(has_successor, &Rows::rows, 60s).get());
}
#endif

TEST_CASE("test_cluster_begins_with_a_backup") {
    const Scratch scratch;
    const std::string backup = scratch.path + "/backup";
    NodeTestCluster<Length> original(cluster_of(1));
    original[0].submit("abc").get();
    original[0].backup(backup).get();

    const auto restore = [&backup](std::size_t index, const NodeOptions& options) {
        if (index > 0) return;
        NodeOptions recovery = options;
        recovery.restore = backup;
        Node<Length>::recover(recovery);
    };
    NodeTestCluster<Length> nodes({.replicas = 1, .configure = restore});
    const std::size_t added = nodes.add();
    CHECK(nodes[added].read(&Length::sum, 60s).get() == 3);

    nodes.kill(added);
    nodes.options(added).restore = backup;
    CHECK_THROWS_WITH(nodes.restart(added), doctest::Contains("Call Node::recover"));
}

TEST_CASE("test_cluster_kills_without_a_handover") {
    const auto configure = [](std::size_t, NodeOptions& options) {
        // A stall causes no election, and the leader waits 3 s for its successor.
        options.heartbeat = 1s;
        options.election_timeout = 10s;
        options.timeout = 60s;
    };
    NodeTestCluster<Length> nodes({.configure = configure});
    const std::size_t stopped = nodes.leader();
    auto finished = nodes[stopped].submit("abc");
    nodes.stop(stopped);
    CHECK(finished.get() == 3);
    CHECK(count_in(nodes.log(), "handing leadership over") == 1);

    nodes.restart(stopped);
    const std::size_t killed = nodes.leader();
    bool (*const never_holds)(const Length&) = [](const Length&) { return false; };
    auto waiting = nodes[killed].read_when(never_holds, &Length::sum);
    nodes.kill(killed);
    CHECK(error_of(std::move(waiting)) == NodeError::not_done);
    CHECK(count_in(nodes.log(), "handing leadership over") == 1);
}

TEST_CASE("test_cluster_refuses_misuse") {
    using doctest::Contains;
    using Nodes = NodeTestCluster<Length>;
    Nodes nodes(cluster_of(1));
    CHECK_THROWS_WITH_AS(nodes[1], Contains("no replica at index 1"), std::out_of_range);
    for (const auto member : {&Nodes::stop, &Nodes::kill, &Nodes::restart, &Nodes::isolate})
        CHECK_THROWS_AS((nodes.*member)(1), std::out_of_range);
    CHECK_THROWS_AS(nodes.heal(1), std::out_of_range);
    CHECK_THROWS_AS(nodes.delay(1, 1ms), std::out_of_range);
    CHECK_THROWS_AS(nodes.delay(0, -1ms), std::invalid_argument);
    CHECK_THROWS_WITH_AS(nodes.restart(0), Contains("index 0 is running"), std::logic_error);
    nodes.kill(0);
    CHECK(!nodes.is_running(0));
    CHECK_THROWS_WITH_AS(nodes[0], Contains("index 0 is stopped"), std::logic_error);
    CHECK_THROWS_WITH(nodes.stop(0), Contains("is stopped"));
    nodes.options(0).bind = "127.0.0.2";
    CHECK_THROWS_WITH(nodes.restart(0), Contains("the option `bind`"));
    CHECK_THROWS_WITH(Nodes(cluster_of(0)), Contains("1 to 100 replicas"));

    NodeTestClusterSettings strangers = cluster_of(2, [](std::size_t index, NodeOptions& options) {
        options.cluster = std::to_string(index);
    });
    strangers.timeout = 50ms;
    CHECK_THROWS_WITH(Nodes{strangers},
                      Contains("did not finish starting\n[0] is not participating"));
}

TEST_CASE("test_cluster_runs_a_database_and_removes_its_files") {
    fs::path directory;
    {
        auto make = [fails_at = "!"](std::size_t index) mutable {
            return Journal{.fails_at = index == 2 ? std::exchange(fails_at, "") : ""};
        };
        // A snapshot could carry replica 3 past the failing command.
        NodeTestCluster<Journal> nodes(cluster_of(3, no_snapshots), make);
        directory = fs::path(nodes.options(0).directory).parent_path();
        nodes[0].submit("!").get();
        REQUIRE(eventually([&] { return !nodes.is_running(2); }));
        CHECK(nodes[2].status().fault.find("database is locked") != std::string::npos);
        nodes.restart(2);
        CHECK(nodes[2].submit("?").get() == "!?");
        CHECK(fs::exists(directory / "3/state/journal"));
    }
    CHECK(!fs::exists(directory));
}

TEST_CASE("test_cluster_runs_a_machine_that_cannot_be_moved") {
    struct Pinned {
        using NodeState [[maybe_unused]] = NodeStateOffLoop;
        using Command = int;
        explicit Pinned(int first) : sum(first) {}
        int apply(Command more) { return sum += more; }
        void save(std::ostream& out) const { out << sum; }
        void load(std::istream& in) { sum = *std::istream_iterator<int>(in); }
        std::atomic<int> sum;
    };
    NodeTestCluster<Pinned> nodes(cluster_of(1), [](std::size_t) { return Pinned(100); });
    while (nodes[0].status().raft.first_log_index.value <= 1) nodes[0].submit(0).get();
    nodes[0].submit(1).get();
    const std::size_t voter = nodes.add(), learner = nodes.add_learner();
    CHECK(nodes[voter].submit(1).get() == 102);
    CHECK(nodes[learner].submit(1).get() == 103);
    const std::vector<Member> members = nodes[learner].status().membership.members;
    REQUIRE(members.size() == 3);
    CHECK(!members[voter].learner);
    CHECK(members[learner].learner);
}

TEST_CASE("test_cluster_delays_both_directions") {
    NodeTestCluster<Length> nodes(cluster_of(1));
    const std::size_t far = nodes.add_learner();
    nodes.delay(far, 75ms);
    const Time began = Clock::now();
    CHECK(nodes[far].submit(std::string(3'000'000, 'x')).get() == 3'000'000);
    const Time between = Clock::now();
    nodes[far].submit("x").get();
    CHECK((std::min(between - began, Clock::now() - between) >= 150ms));
}

TEST_CASE("test_clusters_run_side_by_side") {
    const auto count_to = [](std::size_t sum) {
        NodeTestCluster<Length> nodes(cluster_of(3));
        for (std::size_t round = 0; round < sum; ++round) {
            nodes[round % 3].submit("x").get();
            nodes.stop(round % 3);
            CHECK(is_port_taken(nodes.options(round % 3).address));
            nodes.restart(round % 3);
        }
        return sum_of(nodes[nodes.leader()]);
    };
    std::vector<std::future<std::size_t>> sums;
    for (std::size_t sum = 0; sum < 4; ++sum)
        sums.push_back(std::async(std::launch::async, count_to, sum));
    for (std::size_t sum = 0; sum < 4; ++sum) CHECK(sums[sum].get() == sum);
}

TEST_CASE("test_cluster_begins_at_the_highest_version") {
    NodeTestCluster<Versioned> nodes;
    for (std::size_t i = 0; i < nodes.size(); ++i) CHECK(nodes[i].status().node_version == 3);
}

TEST_CASE("test_cluster_begins_at_a_held_version") {
    const auto hold = [](std::size_t, NodeOptions& options) {
        options.hold_version = 2;
        options.timeout = 60s;
    };
    NodeTestCluster<Versioned> nodes({.configure = hold});
    CHECK(nodes[0].submit(0).get() == 2);
    nodes[0].release_version().get();
    CHECK(nodes[0].submit(0).get() == 3);
}

TEST_CASE("test_cluster_dials_no_other_cluster") {
    NodeTestCluster<Length> nodes(cluster_of(1)), others(cluster_of(1));
    const std::string address = others.options(0).address;
    nodes[0].add({{2}, address});
    CHECK(eventually([&] { return count_in(nodes.log(), address + ": Connection refused") > 0; }));
    CHECK(count_in(others.log(), "refused") == 0);
}

TEST_CASE("test_cluster_prints_its_log_only_after_an_exception") {
    unsetenv("LITTLE_RAFT_EVENTS");
    const auto run = [](bool fails) {
        try {
            NodeTestCluster<Length> nodes(cluster_of(1));
            nodes.isolate(0);
            if (fails) throw std::range_error("a failed assertion");
        } catch (const std::range_error&) {
        }
    };
    const std::string line = "[0] is isolated by the test";
    CHECK(standard_error_of([&] { run(false); }).empty());
    CHECK(count_in(standard_error_of([&] { run(true); }), line) == 1);
    setenv("LITTLE_RAFT_EVENTS", "1", 1);
    CHECK(count_in(standard_error_of([&] { run(false); }), line) == 1);
    unsetenv("LITTLE_RAFT_EVENTS");
}
