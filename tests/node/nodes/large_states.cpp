// Snapshots of Nodes: which thread saves and loads, how often, and what happens meanwhile.
#include <fstream>

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;

/// Lets a test hold a machine within its save or load.
struct Gate {
    void pass() {
        if (!is_closed) return;
        ++held;
        while (is_closed) std::this_thread::sleep_for(1ms);
    }
    std::atomic<bool> is_closed = false;
    std::atomic<int> held = 0;
};

/// Replica 0 passes the first gate, and the others pass the second.
NodeTestCluster<Streamed> gated_cluster(NodeTestClusterSettings settings, Gate& leaders,
                                        Gate& followers) {
    return {std::move(settings), [&leaders, &followers](std::size_t index) {
                Gate* gate = index == 0 ? &leaders : &followers;
                return Streamed{.before_save_or_load = [gate] { gate->pass(); }};
            }};
}

struct Encoded {
    struct Part {
        std::string encode() const {
            encoded_in = std::this_thread::get_id();
            return "part";
        }
        static std::optional<Part> decode(std::string_view) {
            decoded_in = std::this_thread::get_id();
            return Part();
        }
    };
    static inline std::atomic<std::thread::id> encoded_in, decoded_in;

    using Command = int;
    void apply(Command) {}
    Part part;
};

bool has_work(const NodeStatus& status, NodeSnapshotWork::Kind kind) {
    return std::any_of(status.snapshot_work.begin(), status.snapshot_work.end(),
                       [kind](const NodeSnapshotWork& work) { return work.kind == kind; });
}

template <class M>
void write_until_the_log_is_cut(Node<M>& node, const typename M::Command& command) {
    while (node.status().raft.first_log_index.value <= 1) node.submit(command).get();
}

/// Each answer submits the next command. So each command is an entry, and no other thread waits
/// for it.
void write_entries(Node<Rows>& node, int count, std::promise<void>& written) {
    if (count == 0) return written.set_value();
    node.submit("", [&node, count, &written](std::future<void>) {
        write_entries(node, count - 1, written);
    });
}

/// Only replica 0 takes snapshots.
void learner_saves_nothing(std::size_t index, NodeOptions& made) {
    if (index > 0) made.snapshot_every = 0;
}

}  // namespace

TEST_CASE("large_state_is_saved_and_loaded_beside_the_loop") {
    Gate leaders, followers;
    auto nodes = gated_cluster(cluster_of(1, learner_saves_nothing), leaders, followers);
    Node<Streamed>& leader = nodes[0];
    leader.submit(std::string(3 << 20, 'a')).get();
    write_first_snapshot(leader, nodes.options(0).snapshot_every,
                         [&] { leader.submit("b").get(); });

    followers.is_closed = true;
    auto added = begin_to_add_learner(nodes);
    Node<Streamed>& follower = nodes[1];
    REQUIRE(eventually([&] { return has_work(follower.status(), NodeSnapshotWork::loading); }));
    const Index loaded = follower.status().raft.snapshot.index;
    for (int i = 0; i < 3; ++i) leader.submit("c").get();
    const Index last = leader.status().raft.last_applied;
    CHECK(eventually([&] { return follower.status().raft.commit_index >= last; }));
    CHECK(follower.status().raft.last_applied == loaded);
    CHECK(error_of(follower.read(&Streamed::text, 50ms)) == NodeError::not_done);
    followers.is_closed = false;
    added.get();
    CHECK(follower.read(&Streamed::text).get() == leader.read(&Streamed::text).get());

    // While the leader saves, the other one's commands are committed and answered.
    leaders.is_closed = true;
    while (leaders.held == 0) follower.submit("d").get();
    const std::size_t size = follower.submit("e").get();
    CHECK(has_work(leader.status(), NodeSnapshotWork::saving));
    leaders.is_closed = false;
    CHECK(leader.submit("f").get() == size + 1);
}

TEST_CASE("large_state_own_encoding_stays_on_the_loop") {
    const auto loop_of = [](Node<Encoded>& node) {
        return node.read([](const Encoded&) { return std::this_thread::get_id(); }).get();
    };
    NodeTestCluster<Encoded> nodes(cluster_of(1, learner_saves_nothing));
    write_until_the_log_is_cut(nodes[0], 1);
    CHECK(Encoded::encoded_in.load() == loop_of(nodes[0]));
    const std::thread::id loop = loop_of(nodes[nodes.add_learner()]);
    CHECK(Encoded::decoded_in.load() == loop);
}

TEST_CASE("large_state_waits_for_the_log_to_grow") {  // Labels: slow long_with_sanitizers
    Scratch scratch;
    NodeOptions chosen = sole_voter(scratch);
    {
        Node<Rows> node(chosen, {std::vector<std::string>(100, std::string(200'000, 'x'))});
        for (std::uint64_t i = 0; i < chosen.snapshot_every; ++i) node.submit("").get();
        REQUIRE(eventually([&] { return node.status().raft.first_log_index.value > 1; }));
    }
    std::atomic<int> begun = 0;
    chosen.on_event = [&](const node::Event& event) {
        begun += event.text.starts_with("snapshot_begun");
    };
    chosen.snapshot_every = NodeOptions().snapshot_every;
    {
        std::promise<void> written;
        Node<Rows> node(chosen);
        std::future<void> all = written.get_future();
        write_entries(node, 10'010, written);
        all.get();
        node.read(&Rows::rows).get();
        const Status status = node.status().raft;
        CHECK(status.last_applied - status.snapshot.index > chosen.snapshot_every);
    }
    CHECK(begun == 0);

    // The same log is enough for any other count.
    chosen.snapshot_every = 9'999;
    Node<Rows> node(chosen);
    REQUIRE(eventually([&] { return node.status().raft.snapshot.index.value >= 9'999; }));
    CHECK(begun == 1);
}

TEST_CASE("large_state_leader_with_a_damaged_snapshot_hands_over") {
    NodeTestCluster<Rows> nodes(cluster_of(2));
    nodes[0].submit(std::string(5000, 'a')).get();
    for (const std::size_t index : {0U, 1U}) write_until_the_log_is_cut(nodes[index], "b");
    for (const std::size_t index : {1U, 0U}) nodes.stop(index);
    for (const std::size_t index : {0U, 1U}) {
        nodes.options(index).snapshot_every = 0;
        nodes.restart(index);
    }
    nodes[0].submit("c").get();
    std::fstream(nodes.options(nodes.leader()).directory + "/snapshot").seekp(2500).put('x');

    begin_to_add_learner(nodes);
    CHECK(eventually([&] { return nodes[2].status().raft.last_applied > Index{}; }));
}

TEST_CASE("large_state_damage_after_the_transfer_stops_the_follower") {
    Gate leaders, followers;
    auto nodes = gated_cluster(cluster_of(1), leaders, followers);
    nodes[0].submit(std::string(3 << 20, 'a')).get();
    write_until_the_log_is_cut(nodes[0], "b");

    followers.is_closed = true;
    begin_to_add_learner(nodes);
    const std::string file = nodes.options(1).directory + "/snapshot";
    CHECK(eventually([&] { return followers.held > 0 && std::filesystem::exists(file); }));
    std::fstream(file).seekp(2 << 20).put('x');
    followers.is_closed = false;
    REQUIRE(error_of(nodes[1].read(&Streamed::text)) == NodeError::not_done);
    REQUIRE(eventually([&] { return nodes[1].status().stopped; }));
    CHECK(nodes[1].status().fault.find(file + " is damaged") != std::string::npos);
}

TEST_CASE("large_state_damaged_snapshot_is_not_sent") {
    std::atomic<bool> is_told = false;
    const auto on_event = [&](const node::Event& event) {
        if (event.level == node::Event::error && event.text.find("is damaged") != event.text.npos)
            is_told = true;
    };
    NodeTestCluster<Rows> nodes(cluster_of(1, [&](std::size_t index, NodeOptions& made) {
        if (index > 0) return;
        made.snapshot_every = 50;
        made.on_event = on_event;
    }));
    Node<Rows>& leader = nodes[0];
    const NodeOptions& first = nodes.options(0);
    const std::string row(3 << 20, 'a');
    leader.submit(row).get();
    write_until_the_log_is_cut(leader, "b");
    // No snapshot may replace the damaged file, so the entries of add() must not make one due.
    // The leader saves at the multiples of snapshot_every.
    REQUIRE(eventually([&] {
        leader.submit("b").get();
        const Status status = leader.status().raft;
        const std::uint64_t every = first.snapshot_every;
        return (status.last_applied.value + every / 2) / every ==
               status.snapshot.index.value / every;
    }));
    std::fstream(first.directory + "/snapshot").seekp(1000).put('x');

    auto added = begin_to_add_learner(nodes);
    REQUIRE(eventually([&] { return is_told.load(); }));
    CHECK(nodes[1].status().raft.last_applied == Index{});
    for (int i = 0; i < 50; ++i) leader.submit("c").get();
    added.get();
    CHECK((nodes[1].read(&Rows::rows).get().at(0) == row));
}
