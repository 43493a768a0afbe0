// A Node in an ordinary program: thread pools, shared ownership, retries, signals, child processes.
#include <fcntl.h>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <csignal>

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
namespace fs = std::filesystem;

struct Pool {
    Pool() {
        for (std::thread& thread : threads) thread = std::thread([this] { io.run(); });
    }
    ~Pool() {
        work.reset();
        for (std::thread& thread : threads) thread.join();
    }
    asio::io_context io;
    asio::executor_work_guard<asio::io_context::executor_type> work{io.get_executor()};
    std::thread threads[4];
};

TEST_CASE("node_thread_pool") {
    Scratch scratch;
    Pool pool;
    std::size_t sum = 0;
    for (int start = 0; start < 2; ++start) {
        Node<Length> one(pool.io, options(scratch, 1, 2)), two(pool.io, options(scratch, 2, 2));
        for (int round = 0; round < 100; ++round) {
            std::future<std::size_t> answers[20];
            for (auto& answer : answers) answer = (round % 2 ? one : two).submit("x");
            for (auto& answer : answers) REQUIRE(answer.get() == ++sum);
        }
    }
}

TEST_CASE("node_destroyed_in_a_callback_that_throws_tells_its_hook_nothing") {
    Scratch scratch;
    std::atomic<bool> is_destroyed = false;
    std::atomic<int> late_events = 0;
    NodeOptions made = options(scratch, 1, 1);
    made.on_event = [&](const auto&) { late_events += is_destroyed; };
    auto of_machine = std::make_shared<int>();
    const std::weak_ptr<int> life = of_machine;
    auto owner = std::make_unique<Node<Streamed>>(
        made, Streamed{.before_apply = [kept = std::move(of_machine)] {}});
    std::promise<void> has_submitted;
    owner->submit("x", [&](auto) {
        has_submitted.get_future().wait();
        owner.reset();
        is_destroyed = true;
        throw std::runtime_error("late");
    });
    has_submitted.set_value();
    REQUIRE(eventually([&] { return life.expired(); }));
    CHECK(is_destroyed);
    CHECK(late_events == 0);
}

TEST_CASE("node_destroyed_in_a_callback") {
    Scratch scratch;
    Pool pool;
    for (bool has_thread : {true, false}) {
        auto of_machine = std::make_shared<int>();
        const std::weak_ptr<int> life = of_machine;
        const auto machine = [&of_machine] {
            return Streamed{.before_apply = [kept = std::move(of_machine)] {}};
        };
        const NodeOptions made = options(scratch, 1, 1);
        auto owner = has_thread ? std::make_shared<Node<Streamed>>(made, machine())
                                : std::make_shared<Node<Streamed>>(pool.io, made, machine());
        std::promise<void> is_last;
        std::promise<std::future<std::size_t>> left_over;
        owner->submit("x", [owner, &is_last, &left_over](auto) mutable {
            is_last.get_future().wait();
            auto answer = owner->submit("never");
            owner.reset();
            left_over.set_value(std::move(answer));
        });
        owner.reset();
        is_last.set_value();
        CHECK(error_of(left_over.get_future().get()) == NodeError::not_done);
        REQUIRE(eventually([&] { return life.expired(); }));
    }
}

TEST_CASE("node_destructor_hands_over") {
    Scratch scratch;
    asio::io_context io;
    bool was_handed_over = false;
    std::optional<Node<Length>> nodes[3];
    for (std::uint64_t id : {1u, 2u, 3u}) {
        NodeOptions made = options(scratch, id, 3);
        made.heartbeat = 5s;  // A follower that is silent for a few heartbeats is no successor.
        made.election_timeout = 1h;
        made.snapshot_every = 0;  // A follower that is saving does not take over.
        made.test_hooks.is_new = true;
        made.test_hooks.campaigns_at_once = id == 1;
        made.on_event = [&](const node::Event& event) {
            was_handed_over |= event.text.find("the leader is handing over") != event.text.npos;
        };
        nodes[id - 1].emplace(io, made);
    }
    // The destructor cannot wait, so a follower must have the whole log, with the node's own
    // entries.
    REQUIRE(eventually([&] {
        io.poll();
        const NodeStatus leader = nodes[0]->status();
        return leader.cluster_version == node::detail::latest_cluster_version &&
               leader.raft.commit_index == leader.raft.last_log_index;
    }));
    nodes[0].reset();
    CHECK(eventually([&] {
        io.poll();
        return was_handed_over;
    }));
}

TEST_CASE("node_retries_at_stop") {
    Scratch scratch;
    Node<Length> alone(options(scratch, 1, 3));
    int after_stop = 0;
    Node<Length>::Callback<std::size_t> retry = [&](auto) {
        if (!alone.status().stopped || ++after_stop < 50'000) alone.submit("x", retry);
    };
    alone.submit("x", retry);
    alone.stop();
    CHECK(alone.wait() == 0);
    CHECK(after_stop == 50'000);
}

TEST_CASE("node_stopped") {
    Scratch scratch;
    Node<Length> one(options(scratch, 1, 1));
    one.submit("x").get();
    void (*const own)(int) = [](int) {};
    const auto before = std::signal(SIGTERM, own);
    one.stop();
    one.wait();
    CHECK((std::signal(SIGTERM, before) == own));
    CHECK(one.status().raft.role == Role::follower);
    CHECK(!one.status().raft.leader);
}

volatile std::sig_atomic_t hangups = 0;

TEST_CASE("own_hangup_handler_stays") {
    const auto before = std::signal(SIGHUP, [](int) { hangups = 1; });
    Scratch scratch;
    NodeOptions program = sole_voter(scratch);
    program.program = "program";
    const Node<Length> node(program);
    std::raise(SIGHUP);
    CHECK(hangups == 1);
    std::signal(SIGHUP, before);
}

TEST_CASE("node_leaves_no_descriptor_to_children") {
    auto inheritable = [] {
        int count = 0;
        for (int descriptor = 0; descriptor < 1024; ++descriptor)
            count += fcntl(descriptor, F_GETFD) == 0;
        return count;
    };
    const int before = inheritable();
    NodeTestCluster<Length> nodes(cluster_of(2));
    nodes[0].submit("x").get();
    CHECK(inheritable() == before);
}

TEST_CASE("node_survives_chdir") {
    Scratch scratch;
    const fs::path before = fs::current_path();
    fs::current_path(scratch.path);
    NodeOptions relative = options(scratch, 1, 1);
    relative.directory = "1";
    Node<Length> one(relative);
    auto backup = one.backup("backup");
    fs::current_path(before);
    while (one.status().raft.snapshot.index == Index{}) one.submit("x").get();
    backup.get();
    CHECK(fs::exists(scratch.path + "/backup"));
    CHECK(error_of(one.backup(scratch.path + "/1/snapshot")) == NodeError::refused);
}

TEST_CASE("node_bounds_waiting_calls") {
    Scratch scratch;
    for (bool loop_runs : {false, true}) {
        asio::io_context io;
        NodeOptions small = options(scratch, 1, 3);
        small.waiting_bytes_max = 1000;
        small.timeout = 1h;
        Node<Length> alone(io, small);
        auto take_turn = [&] {
            bool has_passed = false;
            alone.submit(
                "x", [&](auto) { has_passed = true; }, 0s);
            while (!has_passed) io.run_one();
        };
        std::future<std::size_t> last;
        std::uint64_t refused = 0;
        for (int calls = 1; calls <= 150'000; ++calls) {
            last = alone.read(&Length::sum);
            refused += last.wait_for(0s) == std::future_status::ready;
            if (loop_runs && calls % 50'000 == 0) take_turn();
        }
        REQUIRE((last.wait_for(0s) == std::future_status::ready));
        CHECK_THROWS_WITH(last.get(),
                          doctest::Contains(loop_runs ? "too many reads" : "too many calls"));
        CHECK((alone.transfer({2}).wait_for(0s) == std::future_status::timeout));
        bool on_the_loop = false;
        alone.read(&Length::sum,
                   [&](auto) { on_the_loop = io.get_executor().running_in_this_thread(); });
        take_turn();
        CHECK(on_the_loop);
        take_turn();  // The status is at most one tick old.
        if (!loop_runs) CHECK(alone.status().overload_refusals == refused + 2);
        CHECK(alone.status().overload_refusals > refused);
    }
}

/// It has large answers and no state.
struct Repeat {
    struct Command {
        char letter = 0;
        std::size_t count = 0;
    };
    std::string apply(const Command& command) { return std::string(command.count, command.letter); }
};

TEST_CASE("node_delivers_large_answers_and_keeps_few") {
    constexpr std::size_t answer_bytes = std::size_t{2} << 20;
    Scratch scratch;
    asio::io_context io;
    Node<Repeat> alone(io, sole_voter(scratch));
    const auto get = [&io](auto future) {
        while (future.wait_for(0s) != std::future_status::ready) io.run_one();
        return future.get();
    };
    get(alone.submit({}, {.key = "first"}));
    const std::string letters = "abcdefghijkl";
    std::vector<std::future<std::string>> answers;
    for (const char letter : letters) answers.push_back(alone.submit({letter, answer_bytes}));
    for (std::size_t i = 0; i < letters.size(); ++i)
        CHECK((get(std::move(answers[i])) == std::string(answer_bytes, letters[i])));
    get(alone.backup(scratch.path + "/backup"));
    CHECK(fs::file_size(scratch.path + "/backup") < 5 * answer_bytes);
}

TEST_CASE("node_keeps_no_answers_over_a_stop") {
    Scratch scratch;
    NodeTestCluster<Repeat> nodes(cluster_of(3, tolerate_stalls));
    SUBCASE("a follower stops") { make_leader(nodes, 0); }
    SUBCASE("the leader stops") { make_leader(nodes, 2); }
    nodes[2].submit({'x', 100'000}).get();
    nodes.stop(2);
    nodes[0].backup(scratch.path + "/backup").get();
    CHECK(fs::file_size(scratch.path + "/backup") < 1000);
}

}  // namespace
