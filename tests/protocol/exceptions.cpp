// An exception from any of the user's functions passes through the replica, and stops it.
#include <doctest/doctest.h>

#include <algorithm>

#include "../support/support.hpp"

namespace {

using namespace support;
using enum lr::TransitionState;
using States = std::vector<lr::TransitionState>;

struct Thrown {};

/// Makes one call of one function throw, before that call has any effect.
struct Trap {
    std::string_view function;
    int call = 0;

    void enter(std::string_view name) {
        if (name == function && --call == 0) throw Thrown{};
    }
};

struct TrappedMachine : Machine {
    using Read = int;

    void register_transition_state(std::uint64_t id, lr::TransitionState state) {
        trap.enter("register_transition_state");
        Machine::register_transition_state(id, state);
    }
    void apply_transition(const Command& command) {
        trap.enter("apply_transition");
        Machine::apply_transition(command);
    }
    std::vector<Command> get_pending_transitions() {
        trap.enter("get_pending_transitions");
        return Machine::get_pending_transitions();
    }
    std::optional<lr::Snapshot<std::string>> get_snapshot() {
        trap.enter("get_snapshot");
        return Machine::get_snapshot();
    }
    std::string create_snapshot(Index index, Term term) {
        trap.enter("create_snapshot");
        return Machine::create_snapshot(index, term);
    }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) {
        trap.enter("set_snapshot");
        Machine::set_snapshot(snapshot);
    }
    std::vector<Read> get_pending_reads() {
        trap.enter("get_pending_reads");
        return std::exchange(reads, {});
    }
    void apply_read(Read) { trap.enter("apply_read"); }
    void abandon_read(Read) { trap.enter("abandon_read"); }

    Trap trap;
    std::vector<Read> reads;
};

struct TrappedWire : Wire {
    void send_message(ReplicaId to, Message message) {
        trap.enter("send_message");
        Wire::send_message(to, std::move(message));
    }
    std::vector<Message> receive_messages() {
        trap.enter("receive_messages");
        return Wire::receive_messages();
    }
    bool halt() const {
        trap.enter("halt");
        return false;
    }
    void register_leader(std::optional<ReplicaId> leader) {
        trap.enter("register_leader");
        Wire::register_leader(leader);
    }
    std::optional<ReplicaId> get_pending_transfer() {
        trap.enter("get_pending_transfer");
        return std::nullopt;
    }
    void register_raft_event(const lr::RaftEvent& event) {
        trap.enter("register_raft_event");
        stops += event.name == "replica_stopped" ? 1 : 0;
    }

    mutable Trap trap;
    int stops = 0;
};

/// With a clock, the replica reports transitions as committed in batches.
struct TrappedClockWire : TrappedWire {
    lr::Time get_raft_time() const {
        trap.enter("get_raft_time");
        return {};
    }
};

struct TrappedDisk : Disk {
    void save_vote(Term term, std::optional<ReplicaId> vote) {
        trap.enter("save_vote");
        Disk::save_vote(term, vote);
    }
    void append(Index first, const std::vector<Entry>& entries) {
        trap.enter("append");
        Disk::append(first, entries);
    }
    void compact(lr::LogPosition last) {
        trap.enter("compact");
        Disk::compact(last);
    }
    bool sync() {
        trap.enter("sync");
        return Disk::sync();
    }

    Trap trap;
};

using Trapped = NodeOf<TrappedMachine, TrappedDisk, TrappedWire>;
using TrappedWithClock = NodeOf<TrappedMachine, TrappedDisk, TrappedClockWire>;

/// Replica 1 leads, serves reads, sends a snapshot, is deposed, and receives a snapshot. There
/// are no assertions here, because they would catch the exception.
void use_every_function(auto& group) {
    group.elect(1);
    group.isolate(3);
    group[1].machine.pending = {{1}, {2}, {3}};
    group[1].machine.reads = {1, 2};
    group.advance(100ms);
    group.cut.clear();
    group.advance(500ms);
    group.isolate(1);
    group[1].machine.pending = {{4}, {5}};
    group[1].machine.reads = {3, 4};
    group.elect(2);
    group[2].machine.pending = {{6}, {7}, {8}, {9}};
    group.advance(100ms);
    group.cut.clear();
    group.advance(500ms);
}

void check_has_stopped(auto& node) {
    CHECK(node.status().fault == "one of your functions threw an exception");
    const auto applied_before = node.machine.applied;
    const auto disk_calls_before = node.disk.calls;
    node.sent();
    for (int polls = 0; polls < 3; ++polls) CHECK(node.advance(1s) == lr::never);
    CHECK(node.machine.applied == applied_before);
    CHECK(node.disk.calls == disk_calls_before);
    CHECK(node.sent().empty());
    CHECK(node.wire.stops == 1);
    CHECK(node.status().role == lr::Role::follower);
    CHECK(node.wire.leaders.back() == std::nullopt);
}

void check_each_transition_ends_once(const Machine& machine) {
    const auto is_final = [](auto state) { return state != queued && state != committed; };
    for (const auto& [id, state] : machine.states) {
        const States states = machine.states_of(id);
        CHECK(std::count_if(states.begin(), states.end(), is_final) == 1);
        CHECK(is_final(states.back()));
    }
}

/// Lets the first call of the function throw, then the second, and so on.
template <class N>
void check_stops_after_exception_from(std::string_view function) {
    CAPTURE(function);
    for (int call = 1; call <= 16; ++call) {
        CAPTURE(call);
        GroupOf<N> group(3, {.snapshot_delta = 2, .snapshot_trailing = 0});
        N& node = group[1];
        node.boot();
        node.machine.trap = node.wire.trap = node.disk.trap = {function, call};
        try {
            use_every_function(group);
            CHECK_MESSAGE(call > 1, "the function is never called");
            return;
        } catch (const Thrown&) {
            check_has_stopped(node);
            check_each_transition_ends_once(node.machine);
        }
    }
}

TEST_CASE("an exception from any function stops the replica, and ends its transitions") {
    for (const char* function :
         {"register_transition_state", "apply_transition", "get_pending_transitions",
          "get_snapshot", "create_snapshot", "set_snapshot", "get_pending_reads", "apply_read",
          "abandon_read", "send_message", "receive_messages", "register_leader",
          "get_pending_transfer", "register_raft_event", "save_vote", "append", "compact", "sync"})
        check_stops_after_exception_from<Trapped>(function);
}

TEST_CASE("an exception within a batch stops the replica, and ends its transitions") {
    for (const char* function : {"register_transition_state", "apply_transition", "get_raft_time"})
        check_stops_after_exception_from<TrappedWithClock>(function);
}

TEST_CASE("the transition that threw, and those after it, have an unknown outcome") {
    Trapped node;
    node.elect();
    node.machine.pending = {{1}, {2}, {3}, {4}};
    node.poll();
    node.machine.trap = {"apply_transition", 2};
    const lr::AppendEntriesResponse has_three{true, {4}, {}};
    CHECK_THROWS_AS(node.poll({node.from(2, 1, has_three)}), Thrown);
    check_has_stopped(node);
    CHECK(node.machine.states_of(1) == States{queued, committed, applied});
    CHECK(node.machine.states_of(2) == States{queued, committed, outcome_unknown});
    CHECK(node.machine.states_of(3) == States{queued, committed, outcome_unknown});
    CHECK(node.machine.states_of(4) == States{queued, outcome_unknown});
    CHECK(node.status().last_applied == Index{2});
}

TEST_CASE("an exception between the polls of start() stops the replica") {
    Trapped node;
    node.wire.trap = {"halt", 1};
    lr::Notifier notifier;
    CHECK_THROWS_AS(node.boot().start(notifier), Thrown);
    check_has_stopped(node);
}

}  // namespace
