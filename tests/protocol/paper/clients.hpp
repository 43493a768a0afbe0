// Section 8 of the paper: what clients can rely on.
#pragma once

#include <doctest/doctest.h>

#include <cstdint>
#include <variant>
#include <vector>

#include "setup.hpp"

// ===== 8 Client interaction ======================================================================

TEST_CASE("8: a leader begins its term with a no-op, which no state machine sees") {
    Node node = with_log({1}, 1);
    make_leader(node);
    REQUIRE(log_of(node) == Numbers{1, 2});
    CHECK(std::holds_alternative<lr::Noop>(node.disk.durable.entries[1].command));
    node.poll({node.from(2, 2, success(2))});
    CHECK(commit_of(node) == 2);
    CHECK(node.machine.applied == Numbers{101});
    CHECK(node.machine.states_of(101) == std::vector{TransitionState::applied});
    CHECK(node.machine.states.size() == 1);
}

TEST_CASE("8: a new leader learns what is committed with no new command from a client") {
    Group group(3);
    group.boot();
    REQUIRE(group.elect(1, {1, 2, 3}));
    group.beat(1, {1, 2, 3});
    propose(group[1], 7);
    group[1].poll();
    // Both have the entry, but the acknowledgements are lost with the leader.
    group.settle({1, 2, 3}, [](const Message& message) { return message.from == ReplicaId{1}; });
    group.crash(1);
    REQUIRE(group.elect(2, {2, 3}));
    group.beat(2, {2, 3});
    CHECK(group[2].machine.applied == Numbers{7});
    CHECK(group[3].machine.applied == Numbers{7});
}

TEST_CASE("8: a client's command ends in exactly one outcome, when leadership is lost too") {
    Node node;
    make_followed_leader(node);
    for (std::uint64_t id = 11; id <= 13; ++id) propose(node, id);
    node.poll();
    node.poll({node.from(2, 1, success(2))});
    // The next leader has the second of them, and another entry in place of the third.
    node.poll(
        {node.from(2, 2, AppendEntries{{Term{1}, Index{3}}, Index{4}, entries_after(3, {2})})});
    propose(node, 14);
    node.poll();
    using enum TransitionState;
    CHECK(node.machine.states_of(11) == std::vector{queued, committed, applied});
    CHECK(node.machine.states_of(12) == std::vector{queued, committed, applied});
    CHECK(node.machine.states_of(13) == std::vector{queued, abandoned_conflict_with_leader});
    CHECK(node.machine.states_of(14) == std::vector{abandoned_not_leader});
    CHECK(node.machine.applied == Numbers{11, 12, 204});
}

TEST_CASE("8: another command that commits in its place does not make a command committed") {
    Node node = with_log({1}, 1);
    make_leader(node);
    propose(node, 11);
    node.poll();
    // The next leader's log has older entries where this one's are.
    node.poll({node.from(2, 3, append(1, 1, {1, 1, 3}, 3))});
    CHECK(node.machine.applied == Numbers{101, 102, 103});
    CHECK(node.machine.states_of(11) == std::vector{TransitionState::queued});
    node.poll({node.from(2, 3, append(4, 3, {}, 4))});
    CHECK(node.machine.states_of(11) ==
          std::vector{TransitionState::queued, TransitionState::abandoned_conflict_with_leader});
}
