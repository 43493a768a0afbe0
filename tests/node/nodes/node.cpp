// Node's interface, within one process.
#include <asio/io_context.hpp>
#include <thread>

#include "little_raft/node/util/mailbox.hpp"
#include "little_raft_node.hpp"
#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
using namespace std::chrono_literals;

/// It has no answers, and makes all its bytes itself.
class Own {
 public:
    struct Command {
        std::string word;
        std::string encode() const { return word; }
        static std::optional<Command> decode(std::string_view bytes) {
            return bytes == "unreadable" ? std::nullopt
                                         : std::optional(Command{std::string(bytes)});
        }
    };
    explicit Own(bool saves) : saves_(saves) {}
    void apply(const Command& command) { text_ += command.word; }
    std::string save() const { return saves_ ? text_ : throw std::runtime_error("cannot save"); }
    void load(std::string_view bytes) { text_ = bytes; }

 private:
    bool saves_;
    std::string text_;
};

struct Balancer {
    int load() const;
};
struct Overloaded {
    std::string save() const;
    void save(int) const;
    void load(const auto&);
};
static_assert(!node::detail::SavesItself<Balancer> && node::detail::SavesItself<Overloaded>);

/// Its snapshots take until the test lets them end.
struct Slow {
    using Command = int;
    int apply(int more) { return sum += more; }
    auto save() const {
        return [copy = *this] {
            copy.may_end.wait();
            return std::to_string(copy.sum);
        };
    }
    void load(std::string_view bytes) { sum = std::stoi(std::string(bytes)); }

    std::shared_future<void> may_end;
    int sum = 0;
};

}  // namespace

TEST_CASE("node_threads") {
    // A node refuses a call that would miss its deadline at the present speed, which may be low.
    NodeTestCluster<Length> nodes(
        cluster_of(2, [](std::size_t, NodeOptions& made) { made.timeout = 5min; }));
    std::vector<std::future<std::size_t>> answers[4];
    std::vector<std::thread> threads(4);
    for (std::size_t t = 0; t < 4; ++t)
        threads[t] = std::thread([&, t] {
            for (int i = 0; i < 2500; ++i) answers[t].push_back(nodes[t / 2].submit("x"));
        });
    for (std::thread& thread : threads) thread.join();
    for (auto& of_thread : answers) {
        std::size_t last = 0;
        for (auto& future : of_thread) {
            std::size_t answer = future.get();
            REQUIRE(std::exchange(last, answer) < answer);
        }
    }
    CHECK(sum_of(nodes[1]) == 10'000);
    for (auto* replica : {&nodes[0], &nodes[1]}) {
        CHECK(error_of(replica->submit("")) == NodeError::threw);
        CHECK(error_of(replica->submit(std::string(17 << 20, 'x'))) == NodeError::refused);
        replica->submit(std::string(3'000'000, 'x'), Duration::max()).get();
    }
    const auto on_the_loop = [&](const std::function<void()>& action) {
        nodes[0].read([&action](const Length&) { action(); }).get();
    };
    CHECK_THROWS_AS(on_the_loop([] { throw std::out_of_range(""); }), std::out_of_range);
    CHECK_THROWS_AS(on_the_loop([&] { nodes[0].wait(); }), std::logic_error);
    nodes[0].submit("x", [](auto) { throw std::runtime_error("in a callback"); });
    CHECK(nodes[0].submit("x").get() == 6'010'002);
}

TEST_CASE("node_deadlines") {
    Scratch scratch;
    Node<Length> alone(options(scratch, 1, 3));
    auto patient = alone.submit("x");
    auto change = alone.remove({2});
    auto backup = alone.backup(scratch.path + "/backup");
    CHECK(error_of(alone.submit("x", 1ms)) == NodeError::not_done);
    CHECK_THROWS_WITH(
        alone.read(&Length::sum, 1ms).get(),
        "not done: this replica is waiting for all members of the new cluster to start");
    alone.stop();
    CHECK(alone.wait() == 0);
    CHECK(error_of(std::move(patient)) == NodeError::not_done);
    CHECK(error_of(std::move(change)) == NodeError::not_done);
    CHECK(error_of(std::move(backup)) == NodeError::not_done);
    CHECK(error_of(alone.submit("x")) == NodeError::not_done);
    CHECK_THROWS_AS(Node<Length>(options(scratch, 4, 3)), std::invalid_argument);
    CHECK_THROWS_AS(Node<Length>(options(scratch, 1, 3)), std::runtime_error);
}

TEST_CASE("node_own_loop") {
    Scratch scratch;
    asio::io_context io;
    std::size_t sum = 0;
    bool ended = false;
    {
        Node<Length> one(io, options(scratch, 1, 2)), two(io, options(scratch, 2, 2));
        one.submit("abc", [&](std::future<std::size_t> answer) {
            CHECK(io.get_executor().running_in_this_thread());
            CHECK(answer.get() == 3);
            two.read(&Length::sum, [&](auto read) { sum = read.get(); });
        });
        for (Time end = Clock::now() + 60s; sum == 0 && Clock::now() < end;) io.run_one();
        one.submit("x", [&](auto answer) { ended = error_of(std::move(answer)).has_value(); });
    }
    CHECK(sum == 3);
    CHECK(ended);
    // Nodes that are destroyed at any step of connecting leave nothing on the loop.
    for (int steps = 0; steps < 60; ++steps) {
        auto one = std::make_unique<Node<Length>>(io, options(scratch, 1, 2));
        auto two = std::make_unique<Node<Length>>(io, options(scratch, 2, 2));
        for (int i = 0; i < steps; ++i) io.poll_one();
    }
    io.run_for(60s);
    CHECK(io.stopped());
}

TEST_CASE("node_failed_save_loses_nothing") {
    Scratch scratch;
    std::string answered;
    {
        Node<Own> broken(options(scratch, 1, 1), Own(false));
        CHECK(error_of(broken.submit({"unreadable"})) == NodeError::refused);
        for (; answered.size() < 30; answered += "x") broken.submit({"x"}).get();
        CHECK(broken.status().raft.first_log_index.value == 1);
    }
    for (int start = 0; start < 2; ++start) {
        Node<Own> mended(options(scratch, 1, 1), Own(true));
        CHECK(mended.read(&Own::save).get() == answered);
        mended.submit({"y"}).get();
        answered += "y";
        CHECK(eventually([&] { return mended.status().raft.snapshot.index.value > 0; }));
    }
    CHECK_THROWS_AS(Node<Length>(options(scratch, 1, 1)), std::runtime_error);
}

TEST_CASE("node_saves_in_the_background") {
    Scratch scratch;
    std::promise<void> release;
    const Slow initial{release.get_future().share()};
    std::string log;
    {
        NodeOptions logged = options(scratch, 1, 1);
        logged.on_event = [&](const node::Event& event) { log += event.text; };
        Node<Slow> slow(logged, initial);
        auto backup = slow.backup(scratch.path + "/backup");
        for (int i = 1; i <= 50; ++i) CHECK(slow.submit(1).get() == i);
        CHECK(slow.status().raft.snapshot.index.value == 0);
        release.set_value();
        backup.get();
        for (Time end = Clock::now() + 60s; slow.status().raft.snapshot.index.value == 0;
             std::this_thread::sleep_for(1ms))
            REQUIRE((Clock::now() < end));
    }
    CHECK(log.find("election_won: ") != log.npos);
    CHECK(log.find("snapshot_begun: ") != log.npos);
    CHECK(Node<Slow>(options(scratch, 1, 1), initial).read(&Slow::sum).get() == 50);
}

TEST_CASE("mailbox") {
    int woken = 0;
    node::Mailbox<int> mailbox([&] { ++woken; });
    for (int round = 1; round <= 2; ++round) {
        CHECK(mailbox.put(1));
        CHECK(mailbox.put(2));
        CHECK(woken == round);
        CHECK((mailbox.take() == std::vector{1, 2}));
    }
    mailbox.close();
    CHECK(!mailbox.put(3));
    CHECK(mailbox.take().empty());
    CHECK(woken == 2);
}
