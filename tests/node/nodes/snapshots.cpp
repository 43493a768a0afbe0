// When whole Nodes take snapshots: they follow --snapshot-every, and put off their snapshots while
// another replica saves.
#include "tests/node/fixtures/journal.hpp"

namespace {

using namespace node_tests;

struct Held {
    struct Saves {
        std::atomic<bool> are_held = false;
        std::atomic<int> begun = 0;
    };

    using NodeState = NodeStateOffLoop;
    using Command = int;
    void apply(Command) {}
    std::string save() const {
        const bool is_held = saves->are_held;
        saves->begun += is_held;
        while (is_held && saves->are_held) std::this_thread::sleep_for(1ms);
        return {};
    }
    void load(std::string_view) {}
    Saves* saves = nullptr;
};

/// Its checkpoints are far larger than the log, and can be held.
struct HeldJournal : Journal {
    void checkpoint(const fs::path& directory) const {
        const bool is_held = saves->are_held;
        saves->begun += is_held;
        while (is_held && saves->are_held) std::this_thread::sleep_for(1ms);
        Journal::checkpoint(directory);
        std::ofstream(directory / "pages") << std::string(300'000, 'p');
    }
    Held::Saves* saves = nullptr;
};

void small_leader_log(std::size_t index, NodeOptions& made) {
    if (index == 0) made.log_bytes_max = 2000;
}

}  // namespace

TEST_CASE("schedule_of_nodes_follows_snapshot_every") {
    constexpr std::uint64_t count = 50;
    Scratch scratch;
    std::optional<Node<Length>> nodes[3];
    for (std::uint64_t id = 1; id <= 3; ++id) {
        NodeOptions chosen = id == 1 ? options(scratch, 1, 1) : joining(scratch, id);
        chosen.snapshot_every = count;
        nodes[id - 1].emplace(chosen);
        if (id > 1) nodes[0]->add({{id}, own_address(id), true}).get();
    }
    const auto status = [&](std::size_t i) { return nodes[i]->status().raft; };
    // All replicas keep up, so that none is sent a snapshot.
    const auto write_up_to = [&](std::uint64_t index) {
        for (Index last; (last = status(0).last_log_index).value < index;) {
            nodes[0]->submit("x").get();
            for (std::size_t i = 0; i < 3; ++i)
                REQUIRE(eventually([&] { return status(i).last_applied > last; }));
        }
    };

    std::uint64_t due[] = {count, 42, 34};
    for (int round = 0; round < 6; ++round) {
        const auto next = static_cast<std::size_t>(std::min_element(due, due + 3) - due);
        write_up_to(due[next]);
        REQUIRE(eventually([&] { return status(next).snapshot.index.value >= due[next]; }));
        due[next] += count;
    }
}

TEST_CASE("turns_between_nodes") {
    Held::Saves leaders, followers;
    const auto configure = [](std::size_t index, NodeOptions& made) {
        made.heartbeat = index == 0 ? 10ms : 50ms;
        if (index == 0) return;
        made.snapshot_every = 100;
        made.election_timeout = 1h;
    };
    NodeTestCluster<Held> nodes(cluster_of(1, configure), [&](std::size_t index) {
        return Held{index == 0 ? &leaders : &followers};
    });
    Node<Held>& follower = nodes[nodes.add_learner()];

    leaders.are_held = true;
    while (leaders.begun == 0) follower.submit(0).get();
    std::this_thread::sleep_for(2 * nodes.options(0).heartbeat);
    for (int i = 0; i < 150; ++i) follower.submit(0).get();
    const Status status = follower.status().raft;
    CHECK(status.last_applied - status.snapshot.index > nodes.options(1).snapshot_every);
    leaders.are_held = false;
}

TEST_CASE("turns_do_not_fill_the_log") {
    Held::Saves leaders, followers;
    NodeTestCluster<Held> nodes(cluster_of(1, small_leader_log), [&](std::size_t index) {
        return Held{index == 0 ? &leaders : &followers};
    });
    nodes.add_learner();

    followers.are_held = true;
    while (followers.begun == 0) nodes[0].submit(0).get();
    std::this_thread::sleep_for(4 * nodes.options(0).heartbeat);
    int applied = 0;
    while (applied < 1000 && !error_of(nodes[0].submit(0, 20s))) ++applied;
    CHECK(applied == 1000);
    followers.are_held = false;
}

TEST_CASE("turns_do_not_fill_the_log_of_a_database") {
    Held::Saves leaders, followers;
    const std::string word(1000, 'w');
    NodeTestCluster<HeldJournal> nodes(cluster_of(1, small_leader_log), [&](std::size_t index) {
        return HeldJournal{{}, index == 0 ? &leaders : &followers};
    });
    Node<HeldJournal>& learner = nodes[nodes.add_learner()];
    while (nodes[0].status().raft.snapshot.index == Index{}) nodes[0].submit(word).get();

    followers.are_held = true;
    // The learner keeps up, so that it makes a snapshot instead of receiving the leader's.
    REQUIRE(eventually([&] {
        if (followers.begun > 0) return true;
        if (learner.status().raft.last_applied >= nodes[0].status().raft.last_log_index)
            nodes[0].submit("x").get();
        return false;
    }));
    std::this_thread::sleep_for(4 * nodes.options(0).heartbeat);
    const Index before = nodes[0].status().raft.last_applied;
    int applied = 0;
    while (applied < 100 && !error_of(nodes[0].submit(word, 20s))) ++applied;
    CHECK(applied == 100);
    CHECK(eventually([&] { return nodes[0].status().raft.snapshot.index > before; }));
    followers.are_held = false;
}
