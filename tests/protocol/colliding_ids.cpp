// Ids that are not unique: `applied` for another replica's entry must not confirm a transition that
// this replica has taken, or has yet to take.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;
using enum lr::TransitionState;
using States = std::vector<lr::TransitionState>;

struct ClockWire : Wire {
    lr::Time get_raft_time() const { return {}; }
};

struct SteppingMachine : Machine {
    lr::RaftApplyStep apply_transition(const Command& command) {
        is_inside = !is_inside;
        if (is_inside) return lr::RaftApplyStep::partly;
        Machine::apply_transition(command);
        return lr::RaftApplyStep::done;
    }
    bool is_inside = false;
};

struct UnorderedId {
    std::uint64_t value;
    bool operator==(const UnorderedId&) const = default;
};

/// It has `<`, but no other relational operator.
struct CountedId {
    bool operator==(const CountedId& other) const { return counted(value == other.value); }
    bool operator<(const CountedId& other) const { return counted(value < other.value); }

    /// Fails at once, because a quadratic search would take minutes.
    static bool counted(bool result) {
        if (comparisons_left-- == 0) FAIL("ids are compared too often");
        return result;
    }

    static inline std::uint64_t comparisons_left = 0;
    std::uint64_t value;
};

template <class Id>
struct MachineWithId {
    struct Transition {
        std::uint64_t id;
        Id get_id() const { return {id}; }
    };
    void register_transition_state(Id id, lr::TransitionState state) {
        states.emplace_back(id.value, state);
    }
    void apply_transition(const Transition& transition) { applied.push_back(transition.id); }
    std::vector<Transition> get_pending_transitions() { return std::exchange(pending, {}); }

    std::vector<Transition> pending;
    std::vector<std::uint64_t> applied;
    std::vector<std::pair<std::uint64_t, lr::TransitionState>> states;
};

template <class M>
struct WireOf {
    void send_message(ReplicaId, const lr::MessageOf<M>&) {}
    std::vector<lr::MessageOf<M>> receive_messages() { return std::exchange(inbox, {}); }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}
    std::vector<lr::MessageOf<M>> inbox;
};

template <class Id>
using NodeWithId = NodeOf<MachineWithId<Id>, lr::Volatile, WireOf<MachineWithId<Id>>>;

States states_of(const auto& node, std::uint64_t id) {
    States found;
    for (const auto& [other, state] : node.machine.states)
        if (other == id) found.push_back(state);
    return found;
}

/// Makes the node the leader of term 2. Its log has the ids 1 to `count` from term 1, uncommitted.
template <class N>
void inherit(N& node, std::uint64_t count) {
    using T = typename decltype(N::machine)::Transition;
    lr::AppendEntries<T> append;
    for (std::uint64_t id = 1; id <= count; ++id) append.entries.push_back({Term{1}, T{id}});
    node.poll({node.from(2, 1, std::move(append))});
    node.elect();
    REQUIRE(node.status().role == lr::Role::leader);
}

auto acknowledgement(auto& node, std::uint64_t index) {
    return node.from(2, node.status().term.value, lr::AppendEntriesResponse{true, {index}, {}});
}

void apply_up_to(auto& node, std::uint64_t index) {
    node.wire.inbox.push_back(acknowledgement(node, index));
    for (int polls = 0; polls < 100'000 && node.status().last_applied.value < index; ++polls)
        node.poll();
    REQUIRE(node.status().last_applied == Index{index});
}

template <class N>
void check_only_own_entry_confirms() {
    N node;
    inherit(node, 3);
    node.machine.pending = {{2}};
    node.poll();
    SUBCASE("the foreign entries commit first") {
        apply_up_to(node, 4);
        CHECK(states_of(node, 2) == States{queued});
    }
    SUBCASE("all entries commit at once") {}
    apply_up_to(node, 5);
    CHECK(node.machine.applied == std::vector<std::uint64_t>{1, 2, 3, 2});
    CHECK(states_of(node, 1) == States{applied});
    CHECK(states_of(node, 2) == States{queued, committed, applied});
    CHECK(states_of(node, 3) == States{applied});
}

TEST_CASE("only a transition's own entry confirms it") { check_only_own_entry_confirms<Node>(); }

TEST_CASE("only its own entry confirms it, in batches with a clock") {
    check_only_own_entry_confirms<NodeOf<Machine, Disk, ClockWire>>();
}

TEST_CASE("only its own entry confirms it, if the machine applies in steps") {
    check_only_own_entry_confirms<NodeOf<SteppingMachine>>();
}

TEST_CASE("only its own entry confirms it, if ids have no order") {
    check_only_own_entry_confirms<NodeWithId<UnorderedId>>();
}

TEST_CASE("two own transitions with one id are both reported as applied") {
    Node node;
    node.elect();
    node.machine.pending = {{7}, {7}};
    node.poll();
    apply_up_to(node, 2);
    CHECK(states_of(node, 7) == States{queued, queued, committed, applied});
}

TEST_CASE("a poll that only applies takes the pending transitions first") {
    Node node;
    inherit(node, 1000);
    node.poll({acknowledgement(node, 1001)});
    int polls_that_only_applied = 0;
    while (node.machine.applied.size() < 1000) {
        const std::uint64_t next = node.machine.applied.size() + 1;
        node.machine.pending = {{next}};
        node.poll({acknowledgement(node, 1001)});
        polls_that_only_applied += node.wire.inbox.empty() ? 0 : 1;
        REQUIRE(node.machine.applied.size() >= next);
        CHECK(states_of(node, next) == States{queued});
    }
    CHECK(polls_that_only_applied > 0);
}

TEST_CASE("a leader that pauses for a transfer refuses transitions while it applies foreign ones") {
    Node node;
    inherit(node, 1000);
    node.wire.transfer_to = ReplicaId{2};
    node.poll({acknowledgement(node, 1001)});
    REQUIRE(node.sent_of<lr::TimeoutNow>().size() == 1);
    const std::uint64_t next = node.machine.applied.size() + 1;
    node.machine.pending = {{next}};
    apply_up_to(node, 1001);
    CHECK(states_of(node, next) == States{abandoned_overloaded, applied});
    CHECK(node.status().last_log_index == Index{1001});
}

TEST_CASE("a follower refuses pending transitions before it applies entries for a snapshot") {
    Node node;
    node.machine.pending = {{1}};
    node.poll({node.from(2, 1, AppendEntries{{}, Index{1}, entries_of_terms({1})}),
               node.from(2, 1, InstallSnapshot{{{1}, {9}}, 0, "", true})});
    REQUIRE(node.status().snapshot.index == Index{9});
    CHECK(states_of(node, 1) == States{abandoned_not_leader, applied});
}

TEST_CASE("an abandoned transition no longer withholds the reports for its id") {
    Node node;
    inherit(node, 1);
    node.machine.pending = {{7}};
    node.poll();
    node.poll({node.from(3, 3, AppendEntries{{{1}, {1}}, {}, entries_of_terms({3, 3}, 7)})});
    node.elect();
    node.machine.pending = {{8}};
    node.poll();
    apply_up_to(node, 4);
    CHECK(node.machine.applied == std::vector<std::uint64_t>{1, 7, 8});
    CHECK(states_of(node, 7) == States{queued, abandoned_conflict_with_leader, applied});
    CHECK(states_of(node, 8) == States{queued});
}

TEST_CASE("ids are told apart by ==, whatever their < does") {
    struct CoarseId {
        bool operator==(const CoarseId&) const = default;
        bool operator<(const CoarseId& other) const { return value / 10 < other.value / 10; }
        std::uint64_t value;
    };
    const auto check = []<class Id>(std::type_identity<Id>) {
        lr::detail::Outstanding<Id> outstanding;
        for (const std::uint64_t id : {14U, 12U})
            outstanding.add({{1}, {30 - id}}, typename MachineWithId<Id>::Transition{id}, 1);
        for (std::uint64_t id = 10; id < 16; ++id)
            CHECK(outstanding.has_id(Id{id}) == (id == 12 || id == 14));
    };
    check(std::type_identity<CoarseId>());
    check(std::type_identity<std::variant<std::uint64_t, std::vector<UnorderedId>>>());
}

TEST_CASE("ids that arrive out of order during a replay are all found") {
    lr::detail::Outstanding<std::uint64_t> outstanding;
    const auto id_at = [](std::uint64_t count) { return count * 37 % 101; };  // A permutation.
    for (std::uint64_t count = 1; count <= 100; ++count) {
        outstanding.add({{1}, {count}}, MachineWithId<std::uint64_t>::Transition{id_at(count)}, 1);
        if (count % 7 > 3) continue;  // Sometimes several ids arrive together.
        for (std::uint64_t other = 1; other <= 100; ++other)
            REQUIRE(outstanding.has_id(id_at(other)) == (other <= count));
    }
}

TEST_CASE("ids are compared about n log n times in a replay, and never in steady state") {
    constexpr std::uint64_t count = 100'000;
    NodeWithId<CountedId> node(1, {2, 3}, {.uncommitted_entries_max = 3 * count});
    inherit(node, count);
    for (std::uint64_t id = 1; id <= count; ++id) node.machine.pending.push_back({2 * id});
    node.poll();
    CountedId::comparisons_left = 100 * count;
    apply_up_to(node, count + 1);
    CHECK(node.machine.states.size() == count + count / 2);  // All queued, and the odd ids applied.

    CountedId::comparisons_left = 0;
    apply_up_to(node, 2 * count + 1);
    CHECK(node.machine.applied.size() == 2 * count);
}

}  // namespace
