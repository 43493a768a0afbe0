// Replicas put off their snapshots while another one saves.
//
// Group: node
#include "little_raft/node/cluster/snapshot_turns.hpp"

#include "tests/node/fixtures/journal.hpp"

namespace {

using namespace node_tests;
using node::detail::SnapshotTurns;
using enum node::detail::SavePhase;

constexpr Time start = Time{} + 1h;

Status status_of(std::uint64_t id) {
    Status status;
    status.id = {id};
    status.progress.resize(3);
    for (std::uint64_t i = 0; i < 3; ++i) status.progress[i].id = {i + 1};
    return status;
}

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

TEST_CASE("turns_only_long_saves_are_announced") {
    SnapshotTurns turns(50ms, 500ms);
    CHECK(!turns.maybe_announce(holds_state, start));
    CHECK(!turns.maybe_announce(none, start + 60ms));
    CHECK(!turns.maybe_announce(holds_state, start + 100ms));
    CHECK(turns.maybe_announce(holds_state, start + 150ms).value().number == 2);
    CHECK(!turns.maybe_announce(holds_state, start + 199ms));
    CHECK(turns.maybe_announce(holds_state, start + 200ms).value().number == 2);
}

TEST_CASE("turns_last_until_an_announced_save_is_finished") {
    SnapshotTurns turns(50ms, 500ms);
    CHECK(!turns.maybe_announce(holds_state, start));
    CHECK(turns.maybe_announce(holds_state, start + 50ms).value().number == 1);
    CHECK(turns.maybe_announce(finishes, start + 100ms).value().number == 1);
    CHECK(!turns.maybe_announce(none, start + 150ms));

    // This one gives the state back at once.
    CHECK(!turns.maybe_announce(holds_state, start + 200ms));
    CHECK(!turns.maybe_announce(finishes, start + 250ms));
    CHECK(!turns.maybe_announce(finishes, start + 300ms));
}

TEST_CASE("turns_go_by_id") {
    SnapshotTurns first(50ms, 500ms), second(50ms, 500ms);
    first.on({3}, {1}, status_of(1), start);
    second.on({3}, {1}, status_of(2), start);
    CHECK(first.must_wait(start + 499ms));
    CHECK(!first.must_wait(start + 500ms));
    CHECK(second.must_wait(start + 699ms));
    CHECK(!second.must_wait(start + 700ms));
}

TEST_CASE("turns_starve_nobody") {
    SnapshotTurns turns(50ms, 500ms);
    turns.on({2}, {1}, status_of(1), start);
    turns.on({3}, {1}, status_of(1), start + 400ms);
    turns.on({2}, {2}, status_of(1), start + 800ms);
    CHECK(turns.must_wait(start + 899ms));
    CHECK(!turns.must_wait(start + 900ms));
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
