// Nodes whose machines have a thread of their own.
#include <pthread.h>

#include <asio/io_context.hpp>
#include <set>

#include "little_raft/node/operations/admin_client.hpp"
#include "little_raft/node/storage/disk_error.hpp"
#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;

/// What a test shares with the machines of a replica.
struct Probe {
    enum Hold { nothing, commands, everything };

    void enter(bool is_command = false) {
        {
            const std::lock_guard lock(mutex);
            threads.insert(std::this_thread::get_id());
        }
        if (holds != everything && !(holds == commands && is_command)) return;
        ++waiting;
        while (holds != nothing) std::this_thread::sleep_for(1ms);
        --waiting;
    }
    std::size_t thread_count() {
        const std::lock_guard lock(mutex);
        return threads.size();
    }

    std::mutex mutex;
    std::set<std::thread::id> threads;
    std::atomic<Hold> holds = nothing;
    std::atomic<int> waiting = 0;
};

/// Its timer fires after the third command.
struct Blocking {
    static constexpr bool node_has_thread = true;
    using Command = int;

    int apply(Command) {
        probe->enter(true);
        return ++count;
    }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        if (count < 3 || has_fired) return std::nullopt;
        return std::chrono::system_clock::time_point(1s);
    }
    void on_timer(const NodeApplyContext&) {
        probe->enter();
        has_fired = true;
    }
    static constexpr std::uint64_t node_version = 2;
    void on_node_upgrade(const NodeApplyContext&) { probe->enter(); }
    std::string save() const {
        probe->enter();
        return node::to_bytes(std::pair(count, has_fired));
    }
    void load(std::string_view bytes) {
        probe->enter();
        std::tie(count, has_fired) = node::from_bytes<std::pair<int, bool>>(bytes).value();
    }
    std::uint64_t node_digest() const {
        probe->enter();
        return static_cast<std::uint64_t>(count);
    }

    Probe* probe;
    int count = 0;
    bool has_fired = false;
};

int count_of(const Blocking& machine) { return machine.probe->enter(), machine.count; }

struct BlockingCluster {
    explicit BlockingCluster(std::size_t size,
                             std::function<void(std::size_t, NodeOptions&)> configure = {})
        : nodes(cluster_of(size, std::move(configure)),
                [this](std::size_t index) { return Blocking{&probes.at(index)}; }) {}
    ~BlockingCluster() {
        for (Probe& probe : probes) probe.holds = Probe::nothing;
    }

    /// Returns while the replica's machine is inside this command.
    std::future<int> hold_command(std::size_t index) {
        probes[index].holds = Probe::commands;
        std::future<int> answer = nodes[index].submit(0);
        REQUIRE(eventually([&] { return probes[index].waiting > 0; }));
        return answer;
    }

    std::array<Probe, 4> probes;
    NodeTestCluster<Blocking> nodes;
};

/// verify() leaves out a member that is still connecting.
NodeVerification verify_all(Node<Blocking>& node) {
    const auto was_away = [](const NodeVerification::Skipped& member) {
        return member.reason.find("not connected") != std::string::npos;
    };
    NodeVerification result;
    eventually([&] {
        result = node.verify().get();
        return !result.different.empty() ||
               std::none_of(result.not_compared.begin(), result.not_compared.end(), was_away);
    });
    return result;
}

std::string name_of_this_thread() {
    char name[16] = {};
    pthread_getname_np(pthread_self(), name, sizeof(name));
    return name;
}

}  // namespace

TEST_CASE("machine_thread_runs_all_functions_of_the_machine") {
    BlockingCluster site(3);
    auto& nodes = site.nodes;
    auto watch =
        nodes[1].read_when([](const Blocking& machine) { return machine.has_fired; }, count_of);
    for (int i = 1; i <= 30; ++i) CHECK(nodes[0].submit(0, {.key = std::to_string(i)}).get() == i);
    CHECK(nodes[2].submit(0, {.key = "7"}).get() == 7);
    CHECK(reason_of(nodes[1].submit(1, {.key = "7"})) == NodeError::Reason::key_reused);
    CHECK(watch.get() >= 3);
    const std::size_t added = nodes.add();
    CHECK(nodes[added].read(count_of).get() == 30);
    CHECK(verify_all(nodes[0]).all_agree());
    nodes[0].backup(nodes.options(0).directory + ".backup").get();
    for (Probe& probe : site.probes) CHECK(probe.thread_count() == 1);
}

TEST_CASE("machine_thread_leaves_callbacks_to_the_loop") {
    BlockingCluster site(1);
    std::promise<std::string> names;
    site.nodes[0].read([](const Blocking&) { return name_of_this_thread(); },
                       [&](std::future<std::string> name) {
                           names.set_value(name.get() + ", " + name_of_this_thread());
                       });
    CHECK(names.get_future().get() == "raft machine, raft loop");
}

TEST_CASE("machine_thread_leaves_the_loop_free_during_a_batch") {
    BlockingCluster site(1,
                         [](std::size_t, NodeOptions& options) { options.election_timeout = 1h; });
    Node<Blocking>& learner = site.nodes[site.nodes.add_learner()];
    std::future<int> held = site.hold_command(0);
    CHECK(learner.submit(0).get() == 2);
    CHECK(learner.read(count_of).get() == 2);
    site.probes[0].holds = Probe::nothing;
    CHECK(held.get() == 1);
}

TEST_CASE("machine_thread_that_hangs_on_the_leader_causes_a_handover") {
    BlockingCluster site(3);
    auto& nodes = site.nodes;
    const std::size_t leader = nodes.leader(), other = (leader + 1) % 3;
    std::future<int> held = site.hold_command(leader);
    CHECK(nodes[other].submit(0).get() == 2);
    CHECK(eventually([&] { return !nodes[leader].leadership(); }));
    CHECK(error_of(nodes[leader].read(count_of, 50ms)) == NodeError::not_done);
    site.probes[leader].holds = Probe::nothing;
    CHECK(held.get() == 1);
    CHECK(nodes[leader].read(count_of).get() == 2);
}

TEST_CASE("machine_thread_that_hangs_in_a_read_makes_its_replica_not_ready") {
    BlockingCluster site(1, [](std::size_t, NodeOptions& options) { options.admin_socket = true; });
    const auto exit_status_of = [&](const char* command) {
        return node::detail::AdminClient("test", true)
            .run(site.nodes.options(0).directory, {command});
    };
    const auto is_ready = [&] { return exit_status_of("status") == 0; };
    REQUIRE(eventually(is_ready));
    site.probes[0].holds = Probe::everything;
    std::future<int> held = site.nodes[0].read(count_of);
    CHECK(eventually([&] { return std::this_thread::sleep_for(200ms), !is_ready(); }));
    site.probes[0].holds = Probe::nothing;
    CHECK(held.get() == 0);
    CHECK(eventually(is_ready));
    CHECK(exit_status_of("snapshot") == 0);
    CHECK(eventually([&] { return site.nodes[0].status().raft.snapshot.index > Index{}; }));
}

TEST_CASE("machine_thread_gets_a_snapshot_during_a_command") {
    BlockingCluster site(3);
    auto& nodes = site.nodes;
    const std::size_t leader = nodes.leader(), slow = (leader + 1) % 3;
    std::future<int> held = site.hold_command(slow);
    nodes.isolate(slow);
    for (int i = 0; i < 50; ++i) nodes[leader].submit(0).get();
    nodes[leader].snapshot().get();
    const Index saved = nodes[leader].status().raft.snapshot.index;
    // After an election, the third replica may send its snapshot instead.
    Node<Blocking>& third = nodes[(leader + 2) % 3];
    third.read(count_of).get();
    third.snapshot().get();
    nodes.heal();
    REQUIRE(eventually([&] { return nodes[slow].status().raft.snapshot.index >= saved; }));
    site.probes[slow].holds = Probe::nothing;
    CHECK(nodes[slow].read(count_of).get() == 51);
    CHECK(verify_all(nodes[leader]).all_agree());
}

TEST_CASE("machine_thread_delays_the_destructor_but_not_stop") {
    Scratch scratch;
    Probe probe;
    auto node = std::make_unique<Node<Blocking>>(sole_voter(scratch), Blocking{&probe});
    node->submit(0).get();
    probe.holds = Probe::commands;
    std::future<int> held = node->submit(0);
    REQUIRE(eventually([&] { return probe.waiting > 0; }));
    node->stop();
    CHECK(node->wait() == 0);
    CHECK(error_of(std::move(held)) == NodeError::unknown);
    auto destroyed = std::async(std::launch::async, [&] { node.reset(); });
    CHECK(destroyed.wait_for(50ms) == std::future_status::timeout);
    CHECK_THROWS_WITH(Node<Length>(sole_voter(scratch)), doctest::Contains("is in use"));
    probe.holds = Probe::nothing;
    destroyed.get();
    CHECK(Node<Blocking>(sole_voter(scratch), Blocking{&probe}).read(count_of).get() == 2);
}

TEST_CASE("machine_thread_may_destroy_its_node") {
    Scratch scratch;
    Probe probe;
    auto node = std::make_unique<Node<Blocking>>(sole_voter(scratch), Blocking{&probe});
    std::promise<void> has_returned;
    auto read = node->read([&](const Blocking&) {
        has_returned.get_future().wait();
        node.reset();
    });
    has_returned.set_value();
    read.get();
    CHECK(eventually([&] {
        try {
            return Node<Blocking>(sole_voter(scratch), Blocking{&probe}).submit(0).get() == 1;
        } catch (const node::DiskError&) {
            return false;  // The directory is still in use.
        }
    }));
}

TEST_CASE("machine_thread_has_ended_when_the_context_of_a_destroyed_node_is_gone") {
    for (const bool in_callback : {true, false}) {
        Scratch scratch;
        Probe probe;
        {
            asio::io_context io;
            auto node = std::make_unique<Node<Blocking>>(io, sole_voter(scratch), Blocking{&probe});
            const auto look = [&](const Blocking&) {
                if (!in_callback) node.reset(), io.stop();
            };
            node->read(look, [&, in_callback](std::future<void>) {
                if (in_callback) node.reset(), io.stop();
            });
            io.run();
        }
        CHECK_NOTHROW(Node<Blocking>(sole_voter(scratch), Blocking{&probe}));
    }
}

TEST_CASE("machine_thread_has_migrated_when_a_version_is_released") {
    BlockingCluster site(1, [](std::size_t, NodeOptions& options) { options.hold_version = 1; });
    Node<Blocking>& node = site.nodes[0];
    site.probes[0].holds = Probe::everything;
    std::future<void> released = node.release_version();
    REQUIRE(eventually([&] { return site.probes[0].waiting > 0; }));
    CHECK(released.wait_for(100ms) == std::future_status::timeout);
    CHECK(node.status().node_version == 1);
    site.probes[0].holds = Probe::nothing;
    released.get();
    CHECK(node.status().node_version == 2);
}
