// Large states: snapshots that are streamed, workers that have the state, and calls that block.
#include <doctest/doctest.h>

#include <memory>

#include "../support/support.hpp"

namespace {

using namespace support;
using Ids = std::vector<std::uint64_t>;
using Response = lr::AppendEntriesResponse;

/// A chunk, or a handle. The state is the number of transitions, and the rest has only a size.
struct File {
    std::uint64_t size = 0;
    std::uint64_t state = 0;
    std::shared_ptr<int> open = {};
    std::uint64_t get_raft_size() const { return size; }
};
using Chunk = lr::InstallSnapshot<File>;

struct Streaming {
    using Transition = Command;
    using SnapshotData = File;
    using Read = int;

    void register_transition_state(std::uint64_t, lr::TransitionState) {}
    std::vector<Command> get_pending_transitions() { return std::exchange(pending, {}); }
    void register_raft_position(lr::LogPosition at) { position = at; }
    lr::RaftApplyStep apply_transition(const Command&) {
        REQUIRE(!busy);
        ++state;
        return lr::RaftApplyStep::done;
    }
    bool is_raft_state_busy() const { return busy; }

    std::vector<int> get_pending_reads() { return std::exchange(reads, {}); }
    void apply_read(int) { ++served; }
    void abandon_read(int) {}

    void create_snapshot(Index index, Term term) {
        REQUIRE(!busy);
        begun = {{term, index}, {size, state}};
        busy = works;
    }
    std::optional<std::uint64_t> sync_snapshot() {
        saved = begun;
        return size;
    }
    bool defers_raft_snapshot() const { return defers; }
    std::optional<lr::Snapshot<File>> get_snapshot() {
        ++opened;
        if (!saved || is_missing) return std::nullopt;
        return lr::Snapshot<File>{saved->last_included, {size, saved->data.state, handles}};
    }
    void set_snapshot(const lr::Snapshot<File>& snapshot) {
        REQUIRE((!busy && snapshot.data.size == size));
        saved = {snapshot.last_included, {size, snapshot.data.state}};
        state = snapshot.data.state;
        busy = works;
        ++restored;
    }

    std::optional<File> read_raft_chunk(const File& file, std::uint64_t offset, std::uint64_t max) {
        REQUIRE(offset < file.size);
        if (offset >= read_up_to) return std::nullopt;
        if (is_damaged) return File{};
        return File{std::min({max, file.size - offset, read_up_to - offset}), file.state};
    }
    bool append_raft_chunk(File& received, const Chunk& chunk) {
        REQUIRE(chunk.offset == received.size);
        if (chunk.offset >= takes_up_to) return false;
        if (chunk.data.size > 0)
            received = {received.size + chunk.data.size, chunk.data.state, handles};
        if (chunk.done && std::exchange(fails_to_sync, false)) received = {};
        return !chunk.done || (received.size > 0 && !syncs);
    }
    long open_handles() const { return handles.use_count() - 1; }

    std::uint64_t size = 100;
    std::uint64_t read_up_to = UINT64_MAX, takes_up_to = UINT64_MAX;
    bool is_damaged = false, is_missing = false, syncs = false, fails_to_sync = false;
    bool works = false;  ///< A worker saves and loads, until the test ends `busy`.
    bool busy = false, defers = false;

    std::vector<Command> pending;
    std::vector<int> reads;
    std::uint64_t state = 0;
    lr::LogPosition position;
    std::optional<lr::Snapshot<File>> saved, begun;
    std::shared_ptr<int> handles = std::make_shared<int>();
    int opened = 0, restored = 0, served = 0;
};
static_assert(lr::StreamsRaftSnapshots<Streaming> && lr::ReportsRaftStateBusy<Streaming>);

struct FileWire {
    using Message = lr::MessageOf<Streaming>;
    std::vector<Message> inbox, sent;
    void send_message(ReplicaId, Message message) { sent.push_back(std::move(message)); }
    std::vector<Message> receive_messages() { return std::exchange(inbox, {}); }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}
};
using Streamer = NodeOf<Streaming, Disk, FileWire>;

/// Replica 1 leads. Replica 3 has been down, and needs a snapshot when it returns.
template <class N>
struct Behind : GroupOf<N> {
    explicit Behind(typename N::Options options = {.snapshot_delta = 20,
                                                   .snapshot_trailing = 0,
                                                   .snapshot_chunk_bytes = 10})
        : GroupOf<N>(3, options) {
        REQUIRE(this->elect(1));
        this->down = {3};
        for (int i = 0; i < 3; ++i) write(10);
    }
    /// Takes 10 ms.
    void write(int count) {
        for (; count > 0 && this->leader() != 0; --count)
            (*this)[this->leader()].machine.pending.push_back({++last_id, 0});
        REQUIRE(this->advance(10ms));
    }
    /// Fails if a replica asks for polls without end.
    void pass(lr::Duration time) { REQUIRE(this->advance(time)); }
    void come_back() {
        this->down.clear();
        pass(200ms);
    }
    lr::Progress progress() { return first.status().progress.at(2); }

    N& first = (*this)[1];
    N& third = (*this)[3];
    std::uint64_t last_id = 0;
};

void check_level(Behind<Streamer>& group) {
    CHECK(group.third.machine.state == group.last_id);
    CHECK(group.third.machine.restored == 1);
    CHECK(group.first.status().term == Term{1});
    CHECK(group.first.machine.open_handles() == 0);
    CHECK(group.third.machine.open_handles() == 0);
}

}  // namespace

// ----- Streams -----------------------------------------------------------------------------------

TEST_CASE("a streamed snapshot arrives once, and leaves no handle open") {
    for (std::uint64_t size : {1U, 10U, 11U, 100U}) {
        Behind<Streamer> group;
        for (auto& node : group.nodes) node.machine.size = size;
        std::uint64_t sent = 0;
        group.on_sent = [&](auto&, const auto& message) {
            if (auto* chunk = std::get_if<Chunk>(&message.body)) sent += chunk->data.size;
        };
        group.come_back();
        check_level(group);
        CHECK(sent == size);
    }
}

TEST_CASE("a chunk leaves in the first poll in which it is ready, however short it is") {
    Behind<Streamer> group;
    group.first.machine.read_up_to = 0;
    group.come_back();
    for (std::uint64_t ready : {3U, 25U, 99U}) {
        group.first.machine.read_up_to = ready;
        REQUIRE(group.settle());
        CHECK(group.progress().offset == ready);
        CHECK(group.first.poll() > group.first.now);
    }
    for (int i = 0; i < 600; ++i) group.write(1);
    group.first.machine.read_up_to = 100;
    REQUIRE(group.settle());
    check_level(group);
}

TEST_CASE("the log stays behind a snapshot whose first chunk is not ready") {
    Behind<Streamer> group;
    group.first.machine.read_up_to = 0;
    group.come_back();
    for (int i = 0; i < 10; ++i) group.write(10);
    CHECK(group.first.status().counters.snapshots_sent == 1);
}

TEST_CASE("a snapshot that cannot be read is dropped, and the next one is sent") {
    Behind<Streamer> group;
    Streaming& machine = group.first.machine;
    machine.read_up_to = 50;
    group.come_back();
    machine.read_up_to = 100;
    machine.is_damaged = true;
    SUBCASE("get_snapshot returns it again") {}
    SUBCASE("get_snapshot returns nothing") { machine.is_missing = true; }
    machine.opened = 0;
    group.first.poll();
    CHECK(machine.open_handles() == 0);
    group.pass(1s);
    CHECK((machine.opened >= 10 && machine.opened <= 20));
    for (int i = 0; i < 3; ++i) group.write(10);
    machine.is_damaged = machine.is_missing = false;
    group.pass(200ms);
    check_level(group);
}

TEST_CASE("a follower's machine may delay a snapshot, or lose what it has") {
    Behind<Streamer> group;
    Streaming& machine = group.third.machine;
    int chunks = 0;
    group.on_sent = [&](auto&, const auto& message) {
        chunks += std::holds_alternative<Chunk>(message.body);
    };
    std::uint64_t arrives = 100;
    SUBCASE("its queue is full") { machine.takes_up_to = arrives = 40; }
    SUBCASE("it syncs") { machine.syncs = true; }
    SUBCASE("its sync fails once") { machine.syncs = machine.fails_to_sync = true; }
    SUBCASE("its state is busy") { machine.busy = true; }
    group.come_back();
    chunks = 0;
    group.pass(5s);
    CHECK(machine.restored == 0);
    CHECK(group.progress().offset == arrives);
    CHECK(chunks <= 5s / 50ms);
    machine.takes_up_to = UINT64_MAX;
    machine.syncs = machine.busy = false;
    group.pass(100ms);
    check_level(group);
}

TEST_CASE("handles are closed when a transfer has no use any more") {
    Behind<Streamer> group({.snapshot_delta = 20,
                            .snapshot_trailing = 0,
                            .snapshot_chunk_bytes = 10,
                            .inflight_messages_max = 1});
    group.third.machine.takes_up_to = 40;
    group.come_back();
    REQUIRE(group.first.machine.open_handles() == 1);
    REQUIRE(group.third.machine.open_handles() == 1);
    SUBCASE("the follower is dead, and the log has left its snapshot behind") {
        group.down = {3};
        for (int i = 0; i < 500; ++i) group.write(1);
        CHECK(group.first.machine.open_handles() == 0);
        group.third.machine.takes_up_to = UINT64_MAX;
        group.come_back();
        check_level(group);
    }
    SUBCASE("the term has ended") {
        for (Streamer* node : {&group.first, &group.third}) {
            node->poll({node->from(2, 2, AppendEntries{})});
            CHECK(node->machine.open_handles() == 0);
        }
    }
    SUBCASE("delayed entries have arrived") {
        std::vector<Entry> entries = entries_of_terms(Ids(30, 1));
        group.third.poll({group.third.from(1, 1, AppendEntries{{{1}, {1}}, {}, entries})});
        CHECK(group.third.machine.open_handles() == 0);
    }
}

TEST_CASE("under writes, a follower needs one snapshot that takes 20 s to send and 10 s to load") {
    // The leader saves three more meanwhile, and the entries far exceed log_bytes_max.
    Behind<Streamer> group({.snapshot_delta = 20,
                            .snapshot_trailing = 0,
                            .log_bytes_max = 100,
                            .snapshot_growth_percent = 100});
    const std::uint64_t size = 1'000 * sizeof(Entry);
    for (auto& node : group.nodes) node.machine.size = size;
    for (int i = 0; i < 9; ++i) group.write(100);
    group.third.machine.works = true;
    group.down.clear();
    for (std::uint64_t step = 1; step <= 3'000; ++step) {
        group.first.machine.read_up_to = size * step / 2'000;
        group.write(1);
    }
    CHECK(group.progress().match_index == group.first.status().last_log_index);
    CHECK(group.third.status().commit_index == group.first.status().commit_index);
    CHECK(group.third.machine.state < 1'000);
    group.third.machine.works = group.third.machine.busy = false;
    REQUIRE(group.settle());
    check_level(group);
}

// ----- Workers that have the state ---------------------------------------------------------------

TEST_CASE("a busy leader commits and ends its snapshot, but applies, reads and begins nothing") {
    GroupOf<Streamer> group(3, {.snapshot_delta = 2});
    REQUIRE(group.elect(1));
    Streaming& machine = group[1].machine;
    machine.works = true;
    machine.pending = {{1, 0}};
    REQUIRE(group.settle());
    REQUIRE(machine.busy);
    machine.reads = {1};
    REQUIRE(group.advance(100ms));
    machine.pending = {{2, 0}, {3, 0}};
    REQUIRE(group.advance(1s));
    CHECK(group[1].status().snapshot.index == Index{2});
    CHECK(group[1].status().last_applied == Index{2});
    CHECK(group[2].machine.state == 3);
    CHECK(machine.served == 0);
    machine.works = machine.busy = false;
    group[1].poll();
    CHECK(machine.served == 1);
    CHECK(machine.state == 3);
    CHECK((machine.position == lr::LogPosition{{1}, {4}}));
}

TEST_CASE("a busy follower applies no no-op either, and acknowledges within its limit") {
    Streamer node(2, {1, 3}, {.uncommitted_entries_max = 5});
    node.machine.busy = true;
    node.poll({node.from(1, 1, AppendEntries{{}, {1}, {{Term{1}, lr::Noop{}}}})});
    node.poll({node.from(1, 1, AppendEntries{{{1}, {1}}, {9}, entries_of_terms(Ids(8, 1))})});
    CHECK(node.status().last_applied == Index{});
    CHECK(node.sent_of<Response>().back().match_index == Index{5});
}

TEST_CASE("a busy replica lets the others lead, but votes") {
    GroupOf<Streamer> group(3);
    group[1].machine.busy = true;
    SUBCASE("at the start") { group.down = {3}; }
    SUBCASE("as the leader") {
        group[1].machine.busy = false;
        REQUIRE(group.elect(1));
        group[1].machine.busy = true;
    }
    REQUIRE(group.settle());
    group[1].advance(group.leader() == 0 ? 1s : 0s);
    REQUIRE(group.advance(8s));
    CHECK(group.leader() > 1);
}

// ----- Calls that block --------------------------------------------------------------------------

namespace {

struct Blocking : Machine {
    std::optional<lr::Snapshot<std::string>> get_snapshot() {
        opened += saved.has_value();
        return saved;
    }
    int opened = 0;
};
using Blocker = NodeOf<Blocking>;

}  // namespace

TEST_CASE("the log stays for a follower that is as silent as its last snapshot made it") {
    Behind<Blocker> group({.snapshot_delta = 20, .snapshot_trailing = 0});
    // Its response to a snapshot leaves after seven seconds.
    int blocked = 0;
    std::uint64_t loaded = 0;
    group.holds = [&](const Message& message) {
        if (loaded < group.third.machine.set_snapshot_calls) blocked = 700;
        loaded = group.third.machine.set_snapshot_calls;
        return blocked > 0 && (message.from.value == 3 || message.to.value == 3);
    };
    group.down.clear();
    for (int i = 0; i < 1'600; ++i, --blocked) {
        group.first.machine.pending = {{++group.last_id, 0}};
        for (auto& node : group.nodes)
            node.now += &node == &group.third && blocked > 0 ? 0ms : 10ms;
        for (int steps = 0; steps < 3; ++steps) group.step();
    }
    CHECK(loaded == 2);
    CHECK(group.third.machine.applied.size() + 2 >= group.last_id);
}

TEST_CASE("a deposed leader keeps its copy of the snapshot, and the log behind it, for a while") {
    Behind<Blocker> group;
    group.down.clear();
    group.on_sent = [&](auto&, const Message& message) {
        if (std::holds_alternative<InstallSnapshot>(message.body)) group.down = {3};
    };
    group.pass(200ms);
    REQUIRE(group.first.machine.opened == 1);
    group.on_sent = [](auto&, const Message&) {};
    auto hand_over = [&](std::uint64_t from, std::uint64_t to) {
        group[from].wire.transfer_to = ReplicaId{to};
        group.pass(100ms);
        REQUIRE(group.leader() == to);
    };
    hand_over(1, 2);
    bool is_calm = false;
    SUBCASE("it leads again soon") {}
    SUBCASE("it leads again after a minute") { is_calm = true; }
    if (is_calm) group.pass(61s);
    for (int i = 0; i < 10; ++i) group.write(10);
    CHECK((group.first.status().first_log_index > Index{100}) == is_calm);
    hand_over(2, 1);
    group.come_back();
    CHECK(group.first.machine.opened == (is_calm ? 2 : 1));
    CHECK(group.third.machine.applied == group.first.machine.applied);
    CHECK(group.third.machine.set_snapshot_calls == 1);
}

TEST_CASE("a machine defers its snapshot, and goes on applying") {
    Behind<Streamer> group;
    Streaming& machine = group.first.machine;
    const Index saved = group.first.status().snapshot.index;
    machine.defers = true;
    group.write(50);
    group.pass(100ms);
    CHECK(machine.state == 80);
    CHECK(group.first.status().snapshot.index == saved);
    machine.defers = false;
    group.pass(100ms);
    CHECK(group.first.status().snapshot.index == group.first.status().last_applied);
}
