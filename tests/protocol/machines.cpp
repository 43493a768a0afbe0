// Machines that keep their own state on disk, and machines that save snapshots in the background.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;
using lr::LogPosition;
using Ids = std::vector<std::uint64_t>;

/// Its syncs end only while it does not hang.
struct HangingDisk : Disk {
    bool hangs = false;
    std::optional<bool> sync() { return hangs ? std::nullopt : std::optional(Disk::sync()); }
};

/// All of it outlives the process.
struct Database : Machine {
    using Read = std::uint64_t;
    LogPosition next, position;
    Ids reads, abandoned;
    Ids seen;  // Of each read, how many transitions it saw.

    LogPosition get_durable_position() const { return position; }
    void register_log_position(LogPosition at) { next = at; }
    void apply_transition(const Command& command) {
        Machine::apply_transition(command);
        position = next;
    }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) {
        Machine::set_snapshot(snapshot);
        position = snapshot.last_included;
    }
    Ids get_pending_reads() { return std::exchange(reads, {}); }
    void apply_read(Read) { seen.push_back(applied.size()); }
    void abandon_read(Read read) { abandoned.push_back(read); }
};
static_assert(lr::KeepsOwnState<Database> && !lr::KeepsOwnState<Machine>);
using Keeper = NodeOf<Database, HangingDisk>;

/// Its snapshots become durable only while `ends`.
struct Large : Machine {
    std::optional<lr::Snapshot<std::string>> saving;
    Ids begun_at;
    bool ends = false;

    void create_snapshot(Index index, Term term) {
        REQUIRE_FALSE(saving);
        saving = {{term, index}, serialize()};
        begun_at.push_back(index.value);
    }
    std::optional<std::uint64_t> sync_snapshot() {
        REQUIRE(saving);
        if (!ends) return {};
        saved = std::exchange(saving, {});
        return saved->data.size();
    }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) {
        saving.reset();
        Machine::set_snapshot(snapshot);
    }
};
static_assert(lr::BackgroundSnapshots<Large> && !lr::BackgroundSnapshots<Machine>);
using Saver = NodeOf<Large>;

/// Its snapshots fail unless they end at once.
struct Failing : Large {
    bool has_raft_snapshot_failed() { return !hangs && std::exchange(saving, {}).has_value(); }
    bool hangs = false;
};

LogPosition at(std::uint64_t index) { return {Term{index > 0 ? 1U : 0U}, Index{index}}; }

Ids up_to(std::uint64_t last) {
    Ids ids;
    for (std::uint64_t id = 1; id <= last; ++id) ids.push_back(id);
    return ids;
}

/// Replica 2 leads term 1, and has committed the entries up to `last`. Ids are indexes.
void commit(auto& node, std::uint64_t last) {
    std::uint64_t has = node.status().last_log_index.value;
    auto entries = entries_of_terms(Ids(last - has, 1), has + 1);
    node.poll({node.from(2, 1, AppendEntries{at(has), Index{last}, entries})});
    node.poll();
}

void install(auto& node, std::uint64_t last) {
    Machine leader;
    leader.applied = up_to(last);
    node.poll({node.from(2, 1, InstallSnapshot{at(last), 0, leader.serialize(), true})});
}

/// The power fails, and the machine's disk has this many transitions.
void restart(Keeper& node, std::uint64_t kept) {
    node.replica.reset();
    node.disk.crash();
    node.machine.applied = up_to(kept);
    node.machine.position = at(kept);
    node.machine.set_snapshot_calls = 0;
}

TEST_CASE("a machine that keeps its state sees each transition once, wherever its disk stopped") {
    for (std::uint64_t kept = 0; kept <= 10; ++kept) {
        CAPTURE(kept);
        Keeper node;
        commit(node, 10);
        CHECK(node.machine.position == at(10));
        restart(node, kept);
        CHECK(node.status().last_applied == Index{kept});
        CHECK(node.status().commit_index == Index{kept});
        commit(node, 12);
        CHECK(node.machine.applied == up_to(12));
    }
}

TEST_CASE("it is given the snapshot only if it is behind it, and snapshots go on") {
    for (std::uint64_t kept = 0; kept <= 10; ++kept) {
        CAPTURE(kept);
        Keeper node(1, {2, 3}, {.snapshot_delta = 6, .snapshot_trailing = 2});
        commit(node, 6);
        commit(node, 10);
        restart(node, kept);
        commit(node, 12);
        CHECK(node.machine.set_snapshot_calls == (kept < 6 ? 1 : 0));
        CHECK(node.machine.applied == up_to(12));
        CHECK(node.machine.saved->last_included == at(12));
    }
}

TEST_CASE("a leader's snapshot replaces its state, and counts before the log is cut") {
    Keeper node;
    commit(node, 3);
    restart(node, 3);
    node.disk.hangs = true;
    install(node, 20);
    CHECK(node.machine.applied == up_to(20));
    node.disk.hangs = false;
    restart(node, 20);
    REQUIRE_FALSE(node.status().fault);
    commit(node, 21);
    CHECK(node.machine.applied == up_to(21));
}

TEST_CASE("a sync that began before a snapshot replaced the log counts for nothing behind it") {
    Keeper node;
    commit(node, 1);
    node.disk.hangs = true;
    node.poll({node.from(2, 1, AppendEntries{at(1), Index{1}, entries_of_terms(Ids(20, 1), 2)})});
    const LogPosition other{Term{2}, Index{10}};
    node.poll({node.from(3, 2, InstallSnapshot{other, 0, "", true}),
               node.from(3, 2, AppendEntries{other, Index{11}, entries_of_terms({2}, 11)})});
    node.disk.hangs = false;
    node.poll();  // The old sync ends.
    CHECK(node.machine.applied.empty());
    node.poll();
    CHECK(node.machine.applied == Ids{11});
}

TEST_CASE("reads are abandoned while a hung disk keeps a follower from asking its new leader") {
    Keeper node;
    node.disk.hangs = true;
    node.machine.reads = {1};
    for (; node.now < lr::Time(1100ms); node.now += 50ms)
        node.poll({node.from(2, 1, AppendEntries{})});
    CHECK(node.machine.abandoned == Ids{1});
}

TEST_CASE("a position that the log does not hold is a fault, and the state is left alone") {
    for (LogPosition claimed : {at(11), at(~0ULL), LogPosition{Term{2}, Index{6}},
                                LogPosition{Term{2}, Index{8}}, LogPosition{Term{}, Index{8}}}) {
        Keeper node(1, {2, 3}, {.snapshot_delta = 6});
        commit(node, 6);
        commit(node, 10);
        restart(node, 10);
        node.machine.position = claimed;
        CHECK(node.status().fault == "the stored log does not hold the machine's durable position");
        CHECK(node.machine.applied == up_to(10));
    }
}

TEST_CASE("a leader gives it nothing that only the followers have on disk") {
    GroupOf<Keeper> group(3);
    REQUIRE(group.elect(1));
    group[1].disk.hangs = true;
    group[1].machine.pending = {{7, 7}};
    REQUIRE(group.advance(100ms));  // It does not poll without end meanwhile.
    CHECK(group[2].machine.applied == Ids{7});
    group[1].machine.reads = {1};
    REQUIRE(group.advance(100ms));
    CHECK(group[1].machine.applied.empty());
    CHECK(group[1].machine.seen.empty());
    group[1].disk.hangs = false;
    REQUIRE(group.settle());
    CHECK(group[1].machine.seen == Ids{1});
}

TEST_CASE("a leader's read does not wait for what is committed after it was confirmed") {
    GroupOf<Keeper> group(3);
    REQUIRE(group.elect(1));
    Keeper& leader = group[1];
    leader.disk.hangs = true;
    leader.machine.pending = {{1, 1}};
    leader.machine.reads = {1};
    REQUIRE(group.advance(100ms));
    leader.machine.pending = {{2, 2}};
    REQUIRE(group.advance(100ms));
    leader.disk.hangs = false;
    leader
        .poll();  // The first sync ends. Under steady load, the machine is always this far behind.
    REQUIRE(leader.status().last_applied < leader.status().commit_index);
    CHECK(leader.machine.seen == Ids{1});
}

TEST_CASE("a read after a restart waits for what the machine's disk has lost") {
    GroupOf<Keeper> group(3);
    REQUIRE(group.elect(1));
    group[1].machine.pending = {{1, 1}, {2, 2}};
    REQUIRE(group.settle());
    restart(group[2], 0);
    group[2].poll({group[2].from(1, 1, AppendEntries{})});
    group[2].machine.reads = {1};
    REQUIRE(group.advance(100ms));
    CHECK(group[2].machine.seen == Ids{2});
}

TEST_CASE("the log is cut when a snapshot in the background is durable, where that began") {
    Saver node(1, {2, 3}, {.snapshot_delta = 5, .snapshot_trailing = 0});
    commit(node, 5);
    commit(node, 12);
    CHECK(node.machine.applied == up_to(12));
    CHECK(node.machine.begun_at == Ids{5});
    CHECK(node.status().first_log_index == Index{1});
    node.machine.ends = true;
    node.poll();
    CHECK(node.status().snapshot == at(5));
    CHECK(node.status().first_log_index == Index{6});

    node.machine.ends = false;
    commit(node, 13);
    CHECK(node.machine.begun_at == Ids{5, 13});
    node.restart();  // A crash in between leaves the last one.
    CHECK(node.machine.applied == up_to(5));
    commit(node, 14);
    CHECK(node.machine.applied == up_to(14));
}

TEST_CASE("a leader's snapshot ends the one in the background") {
    Saver node(1, {2, 3}, {.snapshot_delta = 5});
    commit(node, 5);
    install(node, 20);
    node.machine.ends = true;
    node.poll();
    CHECK(node.status().snapshot == at(20));
    commit(node, 25);
    CHECK(node.status().snapshot == at(25));
}

TEST_CASE("a snapshot that fails leaves the log, and is tried again less and less often") {
    NodeOf<Failing> node;
    Index first_at_the_end{31};
    SUBCASE("due by entries") { node.options = {.snapshot_delta = 30, .snapshot_trailing = 0}; }
    SUBCASE("due by bytes") {
        node.options = {.log_bytes_max = 20 * sizeof(Entry)};
        first_at_the_end = {11};
    }
    auto run = [&](lr::Duration length) {
        for (; length > 0s; length -= 50ms) node.advance(50ms);
    };
    commit(node, 30);
    run(100s);
    CHECK(node.machine.begun_at.size() == 8);  // At 0, 1, 3, 7, 15, 31, 63 and 95 s.
    CHECK(node.status().snapshot == at(0));
    CHECK(node.status().first_log_index == Index{1});
    node.machine.ends = true;
    run(32s);
    CHECK(node.status().snapshot == at(30));
    CHECK(node.status().first_log_index == first_at_the_end);

    node.machine.ends = false;
    commit(node, 60);
    run(2s);
    CHECK(node.machine.begun_at.size() == 11);  // The pauses are short again.
}

TEST_CASE("while snapshots fail, the log has a bound in every role") {
    for (std::uint64_t sick : {1U, 2U}) {
        GroupOf<NodeOf<Failing>> group(
            3, {.inflight_messages_max = 4, .log_bytes_max = 10 * sizeof(Entry)});
        REQUIRE(group.elect(1));
        for (auto& node : group.nodes) node.machine.ends = node.id.value != sick;
        for (std::uint64_t id = 1; id <= 200; ++id) {
            group[1].machine.pending = {{id, id}};
            REQUIRE(group.advance(10ms));
            const lr::Status status = group[sick].status();
            // In the end a follower is sent a snapshot, whose size raises the bound.
            if (status.snapshot == at(0))
                REQUIRE(status.last_log_index.value <= (sick == 1 ? 41 : 81 + 4));
        }
        CHECK(group[3].machine.applied.size() == (sick == 1 ? 40 : 200));
        group[sick].machine.ends = true;
        REQUIRE(group.advance(5s));
        group[1].machine.pending = {{201, 201}};
        REQUIRE(group.advance(100ms));
        CHECK(group[sick].machine.applied.back() == 201);
    }
}

TEST_CASE("while a snapshot hangs, the log has a bound, too") {
    NodeOf<Failing> node(1, {}, {.log_bytes_max = 10 * sizeof(Entry)});
    node.machine.hangs = true;
    node.elect();
    for (std::uint64_t id = 1; id <= 200; ++id) {
        node.machine.pending = {{id, id}};
        node.poll();
    }
    CHECK(node.status().last_log_index == Index{161});
}

TEST_CASE("replicas begin their snapshots in the background at different indexes, and none late") {
    for (Saver::Options options : {Saver::Options{.snapshot_delta = 30},
                                   Saver::Options{.log_bytes_max = 30 * sizeof(Entry) - 1}}) {
        GroupOf<Saver> group(5, options);
        REQUIRE(group.elect(1));
        for (std::uint64_t id = 2; id <= 30; ++id) {
            group[1].machine.pending = {{id, id}};
            REQUIRE(group.settle());
        }
        std::set<std::uint64_t> indexes;
        for (Saver& node : group.nodes) indexes.insert(node.machine.begun_at.at(0));
        CHECK(indexes.size() == 5);
        CHECK(*indexes.begin() >= 15);
    }
}

TEST_CASE("after a restart, each entry counts on its side of the snapshot") {
    for (std::uint64_t kept : {0U, 12U, 15U}) {
        CAPTURE(kept);
        Keeper node(1, {2, 3}, {.snapshot_delta = 12, .log_bytes_max = 20 * sizeof(Entry)});
        commit(node, 12);
        commit(node, 17);
        restart(node, kept);
        CHECK(node.status().log_bytes_since_snapshot == (kept == 15 ? 3 : 0) * sizeof(Entry));
        CHECK((node.status().first_log_index == Index{1} && node.status().snapshot == at(12)));
        commit(node, 23);
        CHECK(node.status().log_bytes_since_snapshot == 11 * sizeof(Entry));
        commit(node, 24);
        CHECK(node.status().first_log_index == Index{5});
    }
}

TEST_CASE("after a leader's snapshot, nothing counts of the log that it has replaced") {
    for (std::uint64_t before : {5U, 12U, 15U}) {  // With 12, a snapshot has begun.
        CAPTURE(before);
        Saver node(1, {2, 3}, {.snapshot_delta = 12, .log_bytes_max = 20 * sizeof(Entry)});
        for (std::uint64_t last = 1; last <= before; ++last) commit(node, last);
        CHECK(node.status().log_bytes_since_snapshot == before * sizeof(Entry));
        install(node, 30);
        CHECK(node.status().log_bytes_since_snapshot == 0);
        node.machine.ends = true;
        commit(node, 41);
        CHECK(node.status().snapshot == at(30));
        commit(node, 42);
        CHECK(node.status().first_log_index == Index{31});
        commit(node, 54);
        CHECK(node.status().first_log_index == Index{35});
    }
}

TEST_CASE("the log may grow as large as the last snapshot, wherever that came from") {
    constexpr std::uint64_t last = 2 * sizeof(Entry);  // Its snapshot is as large as 16 entries.
    Saver node(1, {2, 3}, {.log_bytes_max = 1});
    node.machine.ends = true;
    SUBCASE("from the leader") { install(node, last); }
    SUBCASE("from the disk") {
        install(node, last);
        node.restart();
    }
    SUBCASE("from the background") {
        node.machine.applied.resize(last - 1);
        commit(node, 1);
    }
    const std::uint64_t saved = node.status().snapshot.index.value;
    REQUIRE(node.machine.saved->data.size() == 16 * sizeof(Entry));
    node.machine.begun_at.clear();
    commit(node, saved + 16);
    CHECK(node.machine.begun_at.empty());
    commit(node, saved + 17);
    CHECK(node.machine.begun_at == Ids{saved + 17});
}

TEST_CASE("a snapshot in the background keeps its position through a change of term") {
    Saver node(1, {2, 3}, {.snapshot_delta = 5, .snapshot_trailing = 0});
    commit(node, 5);
    node.poll({node.from(3, 2, AppendEntries{at(5), Index{7}, entries_of_terms({2, 2}, 6)})});
    node.machine.ends = true;
    node.poll();
    CHECK(node.status().snapshot == at(5));
    CHECK(node.status().log_bytes_since_snapshot == 2 * sizeof(Entry));
}

TEST_CASE(
    "a follower whose log is full acknowledges what it did before, and all once it has room") {
    NodeOf<Failing> node(1, {2, 3}, {.log_bytes_max = sizeof(Entry)});
    const auto acknowledges = [&](std::uint64_t last) {
        commit(node, last);
        return node.sent_of<lr::AppendEntriesResponse>().back().match_index.value;
    };
    CHECK(acknowledges(8) == 8);
    CHECK(acknowledges(9) == 9);
    CHECK(acknowledges(12) == 9);
    SUBCASE("its own snapshot succeeds") {
        node.machine.ends = true;
        node.advance(1s);
        node.poll();
    }
    SUBCASE("the leader's arrives") {
        install(node, 15);
        CHECK(node.sent_of<lr::AppendEntriesResponse>().back().match_index == Index{15});
    }
    CHECK(acknowledges(16) == 16);
}

// A machine that contains its Replica is incomplete when the Replica's layout is decided.
TEST_CASE("a replica's size does not depend on how its machine saves") {
    CHECK(sizeof(Saver::Replica) == sizeof(Replica));
    CHECK(sizeof(Keeper::Replica) == sizeof(Replica));
}

}  // namespace
