// Snapshots that the user asks for or defers, and how the bound of the log treats both.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;

constexpr std::uint64_t entry_bytes = sizeof(Entry);
constexpr std::uint64_t limit_entries = 10;
constexpr std::uint64_t limit = limit_entries * entry_bytes;

/// Saves in the background, and ends as the test says.
struct Saver {
    using Transition = Command;
    using SnapshotData = std::string;
    enum class Outcome { succeeds, hangs, fails };

    void register_transition_state(std::uint64_t, lr::TransitionState state) {
        refused += state == lr::TransitionState::abandoned_overloaded ? 1 : 0;
    }
    lr::RaftApplyStep apply_transition(const Command&) { return step; }
    std::vector<Command> get_pending_transitions() { return std::exchange(pending, {}); }
    bool is_raft_state_busy() const { return is_busy; }

    void create_snapshot(Index index, Term term) { begun.push_back({term, index}); }
    std::optional<std::uint64_t> sync_snapshot() {
        if (outcome != Outcome::succeeds) return std::nullopt;
        saved = {begun.back(), "x"};
        return 1;
    }
    bool has_raft_snapshot_failed() const { return outcome == Outcome::fails; }
    bool defers_raft_snapshot() const { return defers; }
    std::optional<lr::Snapshot<std::string>> get_snapshot() { return saved; }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) { saved = snapshot; }

    Outcome outcome = Outcome::succeeds;
    lr::RaftApplyStep step = lr::RaftApplyStep::done;
    bool is_busy = false;
    bool defers = false;
    std::vector<Command> pending;
    std::vector<lr::LogPosition> begun;
    std::optional<lr::Snapshot<std::string>> saved;
    int refused = 0;
};

/// The leader of a cluster of one.
template <class M>
struct Alone : NodeOf<M> {
    explicit Alone(std::uint64_t snapshot_delta = 0)
        : NodeOf<M>(1, {}, {.snapshot_delta = snapshot_delta, .log_bytes_max = limit}) {
        this->elect();
        REQUIRE(this->status().role == lr::Role::leader);
    }
    void write(std::uint64_t count) {
        for (; count > 0; --count) {
            this->machine.pending.push_back({count, 0});
            settle();
        }
    }
    void settle() {
        for (int i = 0; i < 3; ++i) this->poll();
    }
    Index request() { return this->boot().request_snapshot(); }
    Index saved_up_to() { return this->status().snapshot.index; }
    std::uint64_t unsaved_entries() { return this->status().last_applied - saved_up_to(); }
};

struct WithoutSnapshots {
    using Transition = Command;
};
template <class M>
concept TakesRequests = requires(lr::Replica<Wire, M>& replica) {
    replica.request_snapshot();
};
static_assert(TakesRequests<Machine> && !TakesRequests<WithoutSnapshots>);

}  // namespace

TEST_CASE("a request gives one snapshot, and none if nothing was applied since the last") {
    for (std::uint64_t snapshot_delta : {0U, 1000U}) {
        Alone<Machine> node(snapshot_delta);
        node.write(3);
        CHECK(node.status().log_bytes_since_snapshot == 4 * entry_bytes);
        CHECK(node.request() == Index{4});
        CHECK(node.request() == Index{4});
        node.poll();
        CHECK(node.saved_up_to() == Index{4});
        CHECK(node.status().log_bytes_since_snapshot == 0);
        CHECK(node.request() == Index{4});
        node.write(3);
        CHECK(node.machine.create_snapshot_calls == 1);
        node.restart();
        node.elect();
        CHECK(node.status().log_bytes_since_snapshot == node.unsaved_entries() * entry_bytes);
    }
}

TEST_CASE("a request waits until the machine is ready") {
    Alone<Saver> node;
    node.write(3);
    SUBCASE("it is busy") { node.machine.is_busy = true; }
    SUBCASE("it defers") { node.machine.defers = true; }
    SUBCASE("it is inside a transition") { node.machine.step = lr::RaftApplyStep::partly; }
    node.write(1);
    const Index wanted = node.request();
    node.settle();
    CHECK(node.machine.begun.empty());
    node.machine.is_busy = false;
    node.machine.defers = false;
    node.machine.step = lr::RaftApplyStep::done;
    node.settle();
    CHECK(node.saved_up_to() >= wanted);
    CHECK(node.machine.begun.size() == 1);
}

TEST_CASE("a snapshot that is being saved meets only requests for what it covers") {
    Alone<Saver> node;
    node.machine.outcome = Saver::Outcome::hangs;
    node.write(3);
    node.request();
    node.settle();
    std::uint64_t later_writes = 0;
    SUBCASE("nothing was applied meanwhile") {}
    SUBCASE("more was applied") { later_writes = 2; }
    node.write(later_writes);
    CHECK(node.status().log_bytes_since_snapshot == (4 + later_writes) * entry_bytes);
    const Index wanted = node.request();
    node.machine.outcome = Saver::Outcome::succeeds;
    node.settle();
    CHECK(node.saved_up_to() == wanted);
    CHECK(node.machine.begun.size() == (later_writes > 0 ? 2 : 1));
}

TEST_CASE("a request is tried again after a failure, and does not shorten the backoff") {
    Alone<Saver> node;
    node.machine.outcome = Saver::Outcome::fails;
    const Index wanted = node.request();
    node.settle();
    node.machine.outcome = Saver::Outcome::succeeds;
    SUBCASE("without a second request") {}
    SUBCASE("with a second request") { node.request(); }
    node.settle();
    CHECK(node.machine.begun.size() == 1);
    node.advance(node.options.election_timeout_range.max);
    node.settle();
    CHECK(node.saved_up_to() == wanted);
}

TEST_CASE("the leader's snapshot meets a follower's request") {
    NodeOf<Saver> node(1, {2, 3}, {.snapshot_delta = 0});
    node.poll({node.from(2, 1, AppendEntries{{}, Index{2}, entries_of_terms({1, 1})})});
    CHECK(node.boot().request_snapshot() == Index{2});
    node.poll({node.from(2, 1, InstallSnapshot{{Term{1}, Index{9}}, 0, "x", true})});
    node.poll({node.from(2, 1, AppendEntries{{Term{1}, Index{9}}, Index{10}, {{Term{1}, {}}}})});
    CHECK(node.status().snapshot.index == Index{9});
    CHECK(node.status().log_bytes_since_snapshot == entry_bytes);
    CHECK(node.machine.begun.empty());
}

TEST_CASE("with snapshot_delta 0, the bound of the log counts from the request") {
    Alone<Saver> node;
    std::uint64_t growth = 0;
    SUBCASE("the snapshot hangs") {
        node.machine.outcome = Saver::Outcome::hangs;
        growth = 16;
    }
    SUBCASE("the snapshot fails") {
        node.machine.outcome = Saver::Outcome::fails;
        growth = 4;
    }
    node.write(40 * limit_entries);
    CHECK(node.machine.begun.empty());
    node.request();
    node.write((growth - 1) * limit_entries);
    CHECK(node.machine.refused == 0);
    node.request();  // Asking again does not move the bound.
    node.write(limit_entries);
    CHECK(node.machine.refused == limit_entries - 1);

    node.machine.outcome = Saver::Outcome::succeeds;
    node.advance(node.options.election_timeout_range.max);
    node.settle();
    node.write(40 * limit_entries);
    CHECK(node.machine.refused == limit_entries - 1);
}

TEST_CASE("a cancelled request is not tried again, and does not bound the log") {
    Alone<Saver> node;
    node.machine.outcome = Saver::Outcome::fails;
    node.request();
    node.write(5 * limit_entries);
    REQUIRE(std::exchange(node.machine.refused, 0) > 0);
    node.boot().cancel_snapshot_request();
    node.advance(node.options.election_timeout_range.max);
    node.write(limit_entries);
    CHECK(node.machine.refused == 0);
    CHECK(node.machine.begun.size() == 1);
}

TEST_CASE("a new request does not wait for the backoff of a cancelled request") {
    Alone<Saver> node;
    node.machine.outcome = Saver::Outcome::fails;
    node.request();
    node.settle();
    node.boot().cancel_snapshot_request();
    node.machine.outcome = Saver::Outcome::succeeds;
    const Index wanted = node.request();
    node.settle();
    CHECK(node.saved_up_to() == wanted);
}

TEST_CASE("with snapshot_delta 0, a restart does not raise the bound of the log") {
    constexpr std::uint64_t writes = 5 * limit_entries;
    Alone<Saver> node;
    node.machine.outcome = Saver::Outcome::fails;
    node.request();
    node.write(writes);
    REQUIRE(node.machine.refused > 0);

    for (int run = 0; run < 3; ++run) {
        node.restart();
        node.machine.outcome = Saver::Outcome::fails;
        node.machine.refused = 0;
        node.elect();
        REQUIRE(node.unsaved_entries() > 4 * limit_entries);
        node.request();
        node.settle();
        node.write(writes);
        CHECK(node.machine.refused == writes);
    }
}

TEST_CASE("with snapshot_delta 0, growth between a restart and the request does not count") {
    Alone<Saver> node;
    node.write(3 * limit_entries - 1);
    node.restart();
    node.machine.outcome = Saver::Outcome::fails;
    node.elect();
    node.write(40 * limit_entries);
    node.request();
    node.write(limit_entries);
    CHECK(node.machine.refused == 0);
    node.write(limit_entries);
    CHECK(node.machine.refused == limit_entries - 1);
}

TEST_CASE("no snapshot begins while the machine defers, even when the log is full") {
    std::uint64_t snapshot_delta = 0;
    SUBCASE("the snapshot is requested") {}
    SUBCASE("the snapshot is due by the options") { snapshot_delta = 1000; }
    Alone<Saver> node(snapshot_delta);
    node.machine.defers = true;
    if (snapshot_delta == 0) node.request();
    node.write(16 * limit_entries);
    CHECK(node.machine.refused == 0);
    node.write(limit_entries);
    CHECK(node.machine.refused == limit_entries);
    CHECK(node.machine.begun.empty());

    node.machine.defers = false;
    node.settle();
    CHECK(node.machine.begun.size() == 1);
    node.write(limit_entries);
    CHECK(node.machine.refused == limit_entries);
}

TEST_CASE("a user who waits until each request is met gets one snapshot for each interval") {
    constexpr std::uint64_t interval = 20;
    Alone<Saver> node;
    auto& replica = node.boot();
    const lr::Status& s = replica.status();
    Index asked;
    while (s.last_applied < Index{3 * interval + interval / 2}) {
        // Each save lasts for five writes.
        const bool has_ended = s.last_applied >= asked + 5;
        node.machine.outcome = has_ended ? Saver::Outcome::succeeds : Saver::Outcome::hangs;
        node.write(1);
        const bool due = node.unsaved_entries() >= interval;
        if (s.snapshot.index >= asked && due) asked = replica.request_snapshot();
        node.poll();
    }
    CHECK(node.machine.begun.size() == 3);
    CHECK(node.saved_up_to() == Index{3 * interval});
}
