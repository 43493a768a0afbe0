// Machines that apply a transition in several calls, or cannot apply just now.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;
using Ids = std::vector<std::uint64_t>;
using enum lr::TransitionState;

/// A transition takes as many calls as its payload says.
struct SteppingMachine : Machine {
    using Read = std::uint64_t;

    lr::RaftApplyStep apply_transition(const Command& command) {
        if (blocked || calls_left == 0) return lr::RaftApplyStep::not_now;
        --calls_left;
        *clock += 1ms;
        if (++step < command.payload) return lr::RaftApplyStep::partly;
        step = 0;
        Machine::apply_transition(command);
        return lr::RaftApplyStep::done;
    }
    std::string create_snapshot(Index index, Term term) {
        CHECK(step == 0);
        return Machine::create_snapshot(index, term);
    }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) {
        step = 0;
        Machine::set_snapshot(snapshot);
    }
    Ids get_pending_reads() { return std::exchange(reads, {}); }
    void apply_read(Read) {
        CHECK(step == 0);
        seen.push_back(applied.size());
    }
    void abandon_read(Read) {}

    lr::Time* clock = nullptr;
    bool blocked = false;
    std::uint64_t calls_left = UINT64_MAX;
    std::uint64_t step = 0;
    Ids reads, seen;
};
static_assert(lr::AppliesInSteps<SteppingMachine> && !lr::AppliesInSteps<Machine>);

struct WireWithClock : Wire {
    lr::Time get_raft_time() const { return *clock; }
    const lr::Time* clock = nullptr;
};

template <class W = Wire>
struct Stepper : NodeOf<SteppingMachine, Disk, W> {
    Stepper(std::uint64_t self, Ids others, lr::Options<SteppingMachine> chosen = {})
        : NodeOf<SteppingMachine, Disk, W>(self, std::move(others), chosen) {
        this->machine.clock = &this->now;
        if constexpr (std::is_same_v<W, WireWithClock>) this->wire.clock = &this->now;
    }
};

}  // namespace

TEST_CASE_TEMPLATE("a long transition is spread over polls, and counts after its last step", W,
                   Wire, WireWithClock) {
    Stepper<W> node(1, {});
    node.elect();
    node.machine.pending = {{7, 1000}};
    for (int polls = 0; polls < 1000 && node.machine.applied.empty(); ++polls) {
        CHECK(node.status().last_applied == Index{1});
        const lr::Time began = node.now;
        const bool is_due = node.poll() <= began;
        CHECK((is_due || node.machine.step == 0));
        CHECK(node.now - began <= 32ms);
    }
    CHECK(node.status().last_applied == Index{2});
    CHECK(node.machine.states_of(7) == std::vector{queued, committed, applied});
}

TEST_CASE_TEMPLATE("reads and snapshots get their turn between long transitions", W, Wire,
                   WireWithClock) {
    Stepper<W> node(1, {}, {.snapshot_delta = 2});
    node.elect();
    node.machine.pending = {{1, 101}};
    node.machine.reads = {1};
    for (int polls = 0; polls < 3; ++polls) node.poll();
    for (std::uint64_t id = 2; id <= 9; ++id) node.machine.pending.push_back({id, 101});
    for (int polls = 0; polls < 1000; ++polls) node.poll();
    CHECK(node.machine.seen == Ids{1});
    CHECK(node.machine.create_snapshot_calls == 5);
}

TEST_CASE("a read that needs no more entries still waits for the rest of a transition") {
    Stepper node(1, {2, 3});
    node.machine.reads = {1};
    node.poll({node.from(2, 1, AppendEntries{})});
    node.poll();
    const lr::Time request = node.sent_of<lr::AppendEntriesResponse>().back().read;
    node.poll({node.from(2, 1, AppendEntries{{}, {}, {}, {}, request}),
               node.from(2, 1, AppendEntries{{}, {1}, {{Term{1}, Command{1, 100}}}})});
    node.machine.blocked = true;
    node.poll();
    CHECK(node.machine.seen.empty());
    node.machine.blocked = false;
    for (int polls = 0; polls < 100; ++polls) node.poll();
    CHECK(node.machine.seen == Ids{1});
}

TEST_CASE("a machine that cannot apply costs no polls, and its log stays bounded") {
    for (std::uint64_t blocked : {1U, 2U}) {
        GroupOf<Stepper<>> group(3, {.inflight_messages_max = 4, .uncommitted_entries_max = 20});
        REQUIRE(group.elect(1));
        group[blocked].machine.blocked = true;
        for (std::uint64_t id = 1; id <= 100; ++id) {
            group[1].machine.pending = {{id, 1}};
            REQUIRE(group.advance(20ms));
        }
        CHECK(group.leader() == 1);
        CHECK(group[3].machine.applied.size() == (blocked == 1 ? 20 : 100));
        CHECK(group[blocked].status().last_log_index <= Index{1 + 20 + 4});
        group[blocked].machine.blocked = false;
        REQUIRE(group.advance(1s));
        CHECK(group[blocked].machine.applied == group[3].machine.applied);
    }
}

TEST_CASE("a transition that is given up half way ends as outcome_unknown") {
    Stepper node(1, {2, 3}, {.snapshot_delta = 1});
    node.elect();
    node.machine.pending = {{7, 1000}};
    node.poll();
    node.poll({node.from(2, 1, lr::AppendEntriesResponse{true, Index{2}, {}})});
    REQUIRE(node.machine.step > 0);
    SUBCASE("a leader's snapshot replaces it") {
        const lr::LogPosition at{Term{2}, Index{9}};
        node.poll({node.from(2, 2, InstallSnapshot{at, 0, "", true})});
        node.poll({node.from(2, 2, AppendEntries{at, {10}, {{Term{2}, lr::Noop{}}}})});
        CHECK(node.status().snapshot.index == Index{10});
    }
    SUBCASE("a fault stops the replica") {
        node.disk.sync_fails = true;
        node.machine.pending = {{8, 1}};
        node.poll();
    }
    CHECK(node.machine.states_of(7) == std::vector{queued, outcome_unknown});
}

TEST_CASE("without a clock, a poll that only finishes a transition does not raise the pace") {
    for (std::uint64_t steps : {3U, 5U, 7U}) {
        Stepper node(1, {}, {.heartbeat_timeout = 10ms});
        node.elect();
        for (std::uint64_t id = 1; id <= 500; ++id) node.machine.pending.push_back({id, steps});
        for (int polls = 0; polls < 5000; ++polls) {
            const lr::Time began = node.now;
            node.poll();
            REQUIRE(node.now - began <= 32ms);
        }
        CHECK(node.machine.applied.size() == 500);
    }
}

TEST_CASE("a leader whose machine stays blocked hands over, if another one's is not") {
    for (std::uint64_t healthy : {0U, 2U, 3U}) {
        GroupOf<Stepper<>> group(3);
        REQUIRE(group.elect(1));
        for (auto& node : group.nodes) node.machine.blocked = node.id.value != healthy;
        group[1].machine.pending = {{1, 1}};
        REQUIRE(group.advance(20s));
        CHECK(group.leader() == (healthy == 0 ? 1 : healthy));
    }
}

TEST_CASE("a leader stays if its machine often says not_now, but keeps applying") {
    for (std::uint64_t steps : {1U, 100U}) {
        GroupOf<Stepper<>> group(3);
        REQUIRE(group.elect(1));
        std::uint64_t proposed = 0;
        for (int ticks = 0; ticks < 600; ++ticks) {
            if (proposed < group[1].machine.applied.size() + 2)
                for (int i = 0; i < 2; ++i) group[1].machine.pending.push_back({++proposed, steps});
            for (auto& node : group.nodes) node.machine.calls_left = node.id.value;
            REQUIRE(group.advance(20ms));
        }
        CHECK(group.leader() == 1);
        CHECK(group[1].machine.applied.size() == 600 / steps);
    }
}
