// A Storage that saves the snapshot and knows its replica, and a machine that reports a fault.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;
using Snapshot = lr::Snapshot<std::string>;
using Calls = std::vector<std::string>;
using Ids = std::vector<std::uint64_t>;

struct SavingDisk : Disk {
    bool claim_for_replica(ReplicaId id) {
        if (!owner) owner = id;
        return owner == id;
    }
    lr::StoredState<Command> load() {
        ++loads;
        return Disk::load();
    }
    void save_raft_snapshot(const Snapshot& snapshot) {
        CHECK_FALSE(is_syncing);
        calls.push_back("save_raft_snapshot");
        written_snapshot = snapshot;
    }
    void load_raft_snapshot(std::optional<Snapshot>& snapshot) { snapshot = written_snapshot; }
    std::optional<bool> sync() {
        is_syncing = stalls;
        if (stalls) return std::nullopt;
        durable_snapshot = written_snapshot;
        return Disk::sync();
    }
    void crash() {
        Disk::crash();
        written_snapshot = durable_snapshot;
    }

    std::optional<ReplicaId> owner;
    std::optional<Snapshot> written_snapshot, durable_snapshot;
    int loads = 0;
    bool stalls = false, is_syncing = false;
};

/// It has no get_snapshot, and cannot read a snapshot of the wrong length.
struct BareMachine : Machine {
    /// Hides the member of the base.
    template <class = void>
    void get_snapshot() requires false;

    void set_snapshot(const Snapshot& snapshot) {
        if (snapshot.data.size() % 8 != 0) fault = "the snapshot is unreadable";
        Machine::set_snapshot(snapshot);
    }
    std::optional<std::string_view> get_raft_fault() const { return fault; }

    std::optional<std::string_view> fault;
};

using Bare = NodeOf<BareMachine, SavingDisk>;
using Keeping = NodeOf<Machine, SavingDisk>;

/// The snapshot after entry `index` of term 1, of a machine that has applied these ids.
Snapshot snapshot_at(std::uint64_t index, const Ids& ids) {
    Machine machine;
    machine.applied = ids;
    return {{{1}, {index}}, machine.serialize()};
}

Message install(const auto& node, const Snapshot& snapshot) {
    return node.from(
        2, 1,
        InstallSnapshot{
            .last_included = snapshot.last_included, .data = snapshot.data, .done = true});
}

/// Replica 2 sends two committed entries, whose ids are their indexes.
lr::Time commit_two(auto& node, std::uint64_t after) {
    const lr::LogPosition prev{{after > 0 ? 1U : 0U}, {after}};
    return node.poll(
        {node.from(2, 1, AppendEntries{prev, {after + 2}, entries_of_terms({1, 1}, after + 1)})});
}

template <class N>
N node_with_short_log() {
    return N(1, {2, 3},
             {.snapshot_delta = 2, .snapshot_trailing = 0, .snapshot_growth_percent = 0});
}

TEST_CASE_TEMPLATE("the storage gets a snapshot before it compacts the log", N, Bare, Keeping) {
    N node = node_with_short_log<N>();
    CHECK(commit_two(node, 0) == node.now);  // The snapshot waits for the next poll.
    node.disk.calls.clear();
    node.poll();
    CHECK(node.disk.calls == Calls{"save_raft_snapshot", "compact", "sync"});
    node.machine.saved.reset();
    node.restart();
    CHECK_FALSE(node.status().fault);
    CHECK(node.machine.applied == Ids{1, 2});
    node.disk.calls.clear();
    node.poll();
    CHECK(node.disk.calls.empty());
}

TEST_CASE("a snapshot is saved even if the whole log stays") {
    Bare node(1, {2, 3}, {.snapshot_delta = 2});
    commit_two(node, 0);
    node.disk.calls.clear();
    node.poll();
    CHECK(node.disk.calls == Calls{"save_raft_snapshot", "sync"});
}

TEST_CASE("a leader's snapshot is written after the term, and before the entries that follow it") {
    Bare node;
    node.wire.inbox = {install(node, snapshot_at(9, {7}))};
    commit_two(node, 9);
    CHECK(node.disk.calls == Calls{"save_vote", "save_raft_snapshot", "compact", "append", "sync"});
    node.restart();
    CHECK(node.machine.applied == Ids{7});
    CHECK(node.status().last_log_index == Index{11});
}

TEST_CASE("a leader's snapshot is acknowledged only by the sync that covers it") {
    Bare node;
    node.poll({node.from(2, 1, AppendEntries{})});
    node.disk.stalls = true;
    commit_two(node, 0);
    node.poll({install(node, snapshot_at(9, {7}))});
    CHECK_FALSE(node.disk.written_snapshot);
    node.disk.stalls = false;
    CHECK(node.poll() == node.now);  // The sync of the two entries ends.
    node.disk.stalls = true;
    node.poll();
    CHECK(node.disk.written_snapshot);
    for (const auto& response : node.sent_of<lr::AppendEntriesResponse>())
        CHECK(response.match_index <= Index{2});
    node.disk.stalls = false;
    node.poll();
    CHECK(node.sent_of<lr::AppendEntriesResponse>().at(0).match_index == Index{9});
}

TEST_CASE_TEMPLATE("of the snapshots taken during a sync, the last is saved", N, Bare, Keeping) {
    N node = node_with_short_log<N>();
    node.disk.stalls = true;
    commit_two(node, 0);
    commit_two(node, 2);
    REQUIRE(node.status().snapshot.index == Index{4});
    node.disk.stalls = false;
    node.poll();
    node.disk.calls.clear();
    node.poll();
    CHECK(node.disk.calls == Calls{"save_raft_snapshot", "compact", "sync"});
    CHECK(node.disk.durable_snapshot.value().data == snapshot_at(4, {1, 2, 3, 4}).data);
}

TEST_CASE("a crash between saving a snapshot and compacting the log loses nothing") {
    Bare node;
    node.disk.written = {Term{1}, {}, {}, entries_of_terms({1, 1, 1})};
    node.disk.written_snapshot = snapshot_at(2, {1, 2});
    CHECK_FALSE(node.status().fault);
    CHECK(node.machine.applied == Ids{1, 2});
    CHECK(node.status().last_log_index == Index{3});
}

TEST_CASE("the machine's own snapshot serves if the storage has none that reaches the log") {
    Keeping node;
    node.disk.written = {Term{1}, {}, {Term{1}, Index{4}}, {}};
    node.machine.saved = snapshot_at(4, {1, 2, 3, 4});
    SUBCASE("the storage has no snapshot") {}
    SUBCASE("the storage has an older one") { node.disk.written_snapshot = snapshot_at(1, {1}); }
    node.poll();
    CHECK_FALSE(node.status().fault);
    CHECK(node.machine.applied == Ids{1, 2, 3, 4});
    CHECK(node.disk.durable_snapshot.value().last_included.index == Index{4});
}

TEST_CASE("a compacted log without any snapshot is a fault") {
    Bare node;
    node.disk.written = {Term{1}, {}, {Term{1}, Index{4}}, {}};
    CHECK(node.status().fault == "the stored log does not continue from the snapshot");
}

TEST_CASE_TEMPLATE("a leader sends the snapshot of a machine without get_snapshot", D, SavingDisk,
                   lr::Volatile) {
    GroupOf<NodeOf<BareMachine, D>> group(3, {.snapshot_delta = 2, .snapshot_trailing = 0});
    REQUIRE(group.elect(1));
    group.isolate(3);
    group[1].machine.pending = {{1}, {2}, {3}};
    REQUIRE(group.advance(100ms));
    REQUIRE(group[1].status().first_log_index == Index{5});
    if constexpr (std::is_same_v<D, SavingDisk>) {
        group[1].restart();
        REQUIRE(group.elect(1));
    }
    group.cut.clear();
    REQUIRE(group.advance(1s));
    CHECK(group[3].machine.applied == Ids{1, 2, 3});
}

TEST_CASE("a replica refuses the storage of another replica, and does not touch it") {
    Bare node;
    node.disk.owner = ReplicaId{2};
    CHECK(node.status().fault == "the storage belongs to another replica");
    CHECK(commit_two(node, 0) == lr::never);
    CHECK(node.disk.loads == 0);
    CHECK(node.disk.calls.empty());
}

TEST_CASE("a replica claims a storage that has no owner, and may return to it") {
    Bare node;
    node.boot();
    CHECK(node.disk.owner == ReplicaId{1});
    node.restart();
    CHECK_FALSE(node.status().fault);
}

TEST_CASE("a machine's fault stops the replica, and leaves its storage as it is") {
    Bare node;
    const Snapshot unreadable{{{1}, {9}}, "odd"};
    SUBCASE("at the start") { node.machine.fault = "the snapshot is unreadable"; }
    SUBCASE("from the stored snapshot") { node.disk.written_snapshot = unreadable; }
    SUBCASE("from the leader's snapshot") { node.wire.inbox = {install(node, unreadable)}; }
    CHECK(commit_two(node, 0) == lr::never);
    CHECK(node.status().fault == "the snapshot is unreadable");
    CHECK(node.disk.calls.empty());
    CHECK(node.machine.applied.empty());
    CHECK(node.sent().empty());
}

TEST_CASE("after a machine's fault, a replica without a storage answers no further message") {
    NodeOf<BareMachine, lr::Volatile> node;
    node.wire.inbox = {install(node, {{{1}, {9}}, "odd"})};
    CHECK(commit_two(node, 0) == lr::never);
    CHECK(node.sent().empty());
}

/// Accepts only the voters 1, 2 and 3, and may say why it fails.
struct VotersDisk : SavingDisk {
    bool claim_for_replica(ReplicaId, const std::vector<ReplicaId>& voters) {
        return voters == std::vector<ReplicaId>{{1}, {2}, {3}};
    }
    std::optional<std::string_view> get_raft_fault() const { return fault; }

    std::optional<std::string_view> fault;
};

TEST_CASE("a storage is given the sorted voters, however the peers are listed") {
    for (const Ids& peers : {Ids{1, 3}, Ids{3, 2, 1}, Ids{3, 1, 3, 2, 2}})
        CHECK_FALSE(NodeOf<Machine, VotersDisk>(2, peers).status().fault);
}

TEST_CASE("a replica refuses the storage of other voters, and does not touch it") {
    for (const Ids& peers : {Ids{}, Ids{2}, Ids{2, 4}, Ids{2, 3, 4}}) {
        NodeOf<Machine, VotersDisk> node(1, peers);
        CHECK(node.status().fault.value_or("").ends_with("other peers"));
        CHECK(node.poll() == lr::never);
        CHECK(node.disk.loads == 0);
        CHECK(node.disk.calls.empty());
    }
}

TEST_CASE("a storage's own explanation of a failure becomes the fault") {
    NodeOf<Machine, VotersDisk> node;
    node.disk.fault = "the disk is full";
    SUBCASE("of a claim") { node.peers.clear(); }
    SUBCASE("of a sync") {
        CHECK_FALSE(node.status().fault);
        node.disk.sync_fails = true;
    }
    commit_two(node, 0);
    CHECK(node.status().fault == "the disk is full");
}

}  // namespace
