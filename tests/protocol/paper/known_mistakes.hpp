// Mistakes that implementations of the paper have made.
#pragma once

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "setup.hpp"

// ===== What other implementations got wrong ======================================================

TEST_CASE("regression: a vote that comes twice is one vote") {
    Node node{1, {2, 3, 4, 5}};
    make_candidate(node);
    for (int i = 0; i < 5; ++i) node.poll({node.from(2, 1, granted), node.from(2, 1, granted)});
    CHECK(role_of(node) == Role::candidate);
    node.poll({node.from(5, 1, granted)});
    CHECK(role_of(node) == Role::leader);
}

TEST_CASE("regression: votes of an earlier election are gone in the next") {
    Node node{1, {2, 3, 4, 5}};
    make_candidate(node);
    node.poll({node.from(2, 1, granted)});
    node.time_out();
    node.poll({node.from(3, 1, pre_granted), node.from(4, 1, pre_granted)});
    REQUIRE(role_of(node) == Role::candidate);
    node.poll({node.from(3, 2, granted)});
    CHECK(role_of(node) == Role::candidate);
}

TEST_CASE("regression: votes that come after a step-down count for nothing") {
    Node node;
    make_candidate(node);
    node.poll({node.from(3, 1, append(0, 0, {1})), node.from(2, 1, granted)});
    CHECK(role_of(node) == Role::follower);
    CHECK(leader_of(node) == 3);
}

TEST_CASE("regression: a vote is kept through a step-down within its term") {
    SUBCASE("by another leader's append") {
        Node node;
        make_candidate(node);
        node.poll({node.from(2, 1, append(0, 0, {}))});
        REQUIRE(role_of(node) == Role::follower);
        CHECK(vote_of(node) == 1);
        CHECK_FALSE(is_granted(node, 3, 1, vote(9, 1)));
    }
    SUBCASE("by CheckQuorum") {
        Node node;
        make_followed_leader(node);
        node.advance(node.options.election_timeout_range.max);
        REQUIRE(role_of(node) == Role::follower);
        REQUIRE(term_of(node) == 1);
        CHECK(vote_of(node) == 1);
        CHECK_FALSE(is_granted(node, 3, 1, vote(9, 1)));
    }
    SUBCASE("by a time-out of its own, and a crash") {
        Node node;
        make_candidate(node);
        node.time_out();
        REQUIRE(role_of(node) == Role::pre_candidate);
        node.restart();
        CHECK(vote_of(node) == 1);
        CHECK_FALSE(is_granted(node, 3, 1, vote(9, 1)));
    }
}

TEST_CASE("regression: a success tells prev + count, not the follower's last index") {
    Node node = with_log({1, 1, 1, 1}, 2);
    CHECK(ask_append(node, 2, 2, append(0, 0, {})).body.match_index == Index{0});
    CHECK(ask_append(node, 2, 2, append(1, 1, {})).body.match_index == Index{1});
    CHECK(ask_append(node, 2, 2, append(1, 1, {1})).body.match_index == Index{2});
}

TEST_CASE("regression: the leader takes as matched what the answer says, not its own last index") {
    Node node;
    make_leader(node);
    propose(node, 7);
    node.poll();
    node.poll({node.from(2, 1, success(1))});
    CHECK(match_of(node, 2) == 1);
    CHECK(commit_of(node) == 1);
    CHECK(node.machine.applied.empty());
}

TEST_CASE("regression: the leader takes nothing as matched that its log does not have") {
    Node node;
    make_leader(node);
    node.poll({node.from(2, 1, success(2)), node.from(3, 1, success(9))});
    CHECK(match_of(node, 2) == 0);
    CHECK(match_of(node, 3) == 0);
    CHECK(commit_of(node) == 0);
}

TEST_CASE("regression: matchIndex never falls") {
    Node node{1, {2, 3, 4, 5}};
    make_followed_leader(node);
    for (std::uint64_t id = 1; id <= 3; ++id) propose(node, id);
    node.poll();
    node.poll({node.from(2, 1, success(4))});
    node.poll({node.from(2, 1, success(2))});
    CHECK(match_of(node, 2) == 4);
    CHECK(next_of(node, 2) == 5);
    node.poll({node.from(3, 1, success(4))});
    CHECK(commit_of(node) == 4);
}

TEST_CASE("regression: the follower's commit index is capped by what is verified, not by its log") {
    Node node = with_log({1, 1, 1, 1}, 2);
    node.poll({node.from(2, 2, append(1, 1, {}, 4))});
    CHECK(commit_of(node) == 1);
    node.poll({node.from(2, 2, append(1, 1, {2}, 9))});
    CHECK(commit_of(node) == 2);
    CHECK(node.machine.applied == Numbers{101, 202});
}

TEST_CASE("regression: an empty append never cuts off a suffix") {
    Node node = with_log({1, 1, 1}, 1);
    for (std::uint64_t prev = 0; prev <= 3; ++prev) {
        CHECK(ask_append(node, 2, 1, append(prev, prev == 0 ? 0 : 1, {})).body.success);
        CHECK(log_of(node) == Numbers{1, 1, 1});
    }
}

TEST_CASE("regression: a late append with fewer entries never cuts off what a newer one brought") {
    Node node;
    node.poll({node.from(2, 1, append(0, 0, {1, 1, 1, 1}))});
    CHECK(ask_append(node, 2, 1, append(0, 0, {1})).body.match_index == Index{1});
    CHECK(ask_append(node, 2, 1, append(1, 1, {1, 1})).body.match_index == Index{3});
    CHECK(log_of(node) == Numbers{1, 1, 1, 1});
    CHECK(node.status().last_log_index == Index{4});
}

TEST_CASE("regression: a snapshot lowers neither term nor commit index") {
    Node node = with_log({1, 1}, 7);
    node.poll({node.from(2, 7, append(2, 1, {}, 2))});
    node.poll({node.from(2, 7, snapshot(1, 1, {9})), node.from(2, 7, snapshot(2, 1, {9}))});
    CHECK(commit_of(node) == 2);
    node.poll({node.from(2, 7, snapshot(5, 3, {1, 2, 3, 4, 5}))});
    CHECK(term_of(node) == 7);
    CHECK(node.disk.durable.term == Term{7});
    CHECK(commit_of(node) == 5);
    CHECK_FALSE(ask_append(node, 3, 4, append(5, 3, {4})).body.success);
}

TEST_CASE("regression: behind a snapshot, truncation cuts at the right place") {
    Node node = with_snapshot(4, {2, 2, 2}, 3);
    CHECK(ask_append(node, 2, 3, append(5, 2, {3})).body.match_index == Index{6});
    CHECK(log_of(node) == Numbers{2, 3});
    CHECK(node.status().last_log_index == Index{6});
    node.poll({node.from(2, 3, append(6, 3, {}, 6))});
    CHECK(node.machine.applied == Numbers{101, 102, 103, 104, 205, 306});
}

TEST_CASE(
    "regression: behind a snapshot, truncation gives up the right transitions, once it is sure") {
    Node node = with_snapshot(4, {}, 1);
    make_followed_leader(node);
    for (std::uint64_t id = 11; id <= 13; ++id) propose(node, id);
    node.poll();
    using enum TransitionState;
    node.poll({node.from(2, 3, append(7, 2, {3}))});
    CHECK(log_of(node) == Numbers{2, 2, 2, 3});
    // As long as nothing later is committed, each of them may still commit.
    for (std::uint64_t id = 11; id <= 13; ++id) {
        CHECK(node.machine.states_of(id) == std::vector{queued});
    }
    node.poll({node.from(2, 3, append(8, 3, {}, 8))});
    CHECK(node.machine.states_of(11) == std::vector{queued, committed, applied});
    CHECK(node.machine.states_of(12) == std::vector{queued, committed, applied});
    CHECK(node.machine.states_of(13) == std::vector{queued, abandoned_conflict_with_leader});
}

TEST_CASE("regression: a snapshot over own transitions ends them: unknown, or replaced") {
    Node node;
    make_leader(node);
    for (std::uint64_t id = 11; id <= 13; ++id) propose(node, id);
    node.poll();
    node.poll({node.from(2, 3, snapshot(3, 3, {1, 2}))});
    using enum TransitionState;
    CHECK(node.machine.states_of(11) == std::vector{queued, outcome_unknown});
    CHECK(node.machine.states_of(12) == std::vector{queued, outcome_unknown});
    CHECK(node.machine.states_of(13) == std::vector{queued, abandoned_conflict_with_leader});
}

TEST_CASE("regression: a snapshot leaves open what is of its term and behind it; it may commit") {
    Node node;
    make_followed_leader(node);
    for (std::uint64_t id = 11; id <= 13; ++id) propose(node, id);  // At 2 to 4, of term 1.
    node.poll();
    // Another leader's entry replaces them here; the next leader had them, and its snapshot's last
    // entry is the first of them.
    node.poll({node.from(3, 2, append(1, 1, {2}))});
    node.poll({node.from(2, 3, snapshot(2, 1, {11}))});
    using enum TransitionState;
    CHECK(node.machine.states_of(11) == std::vector{queued, outcome_unknown});
    CHECK(node.machine.states_of(12) == std::vector{queued});
    CHECK(node.machine.states_of(13) == std::vector{queued});
    AppendEntries rest{{Term{1}, Index{2}}, Index{5}, {}};
    for (std::uint64_t id : Numbers{12, 13}) rest.entries.push_back({Term{1}, Command{id, id}});
    rest.entries.push_back({Term{3}, lr::Noop{}});
    node.poll({node.from(2, 3, rest)});
    CHECK(node.machine.applied == Numbers{11, 12, 13});
    CHECK(node.machine.states_of(12) == std::vector{queued, committed, applied});
    CHECK(node.machine.states_of(13) == std::vector{queued, committed, applied});
}

TEST_CASE("regression: a snapshot leaves open what may commit, in a history of five replicas") {
    Options options;
    options.append_bytes_max = 2 * sizeof(Entry);
    Group group(5, options);
    group[4].options.snapshot_delta = 5;
    group[4].options.snapshot_trailing = 0;
    for (Node& node : group.nodes) node.disk = std::move(with_log({1, 1, 1}, 1).disk);
    group.boot();
    const Numbers all{1, 2, 3, 4, 5};

    // Term 2: replica 1 takes 11, 12 and 13, at indexes 5 to 7. They reach only replica 2.
    REQUIRE(group.elect(1, all));
    for (std::uint64_t id = 11; id <= 13; ++id) propose(group[1], id);
    group.beat(1, {1, 2});
    REQUIRE(log_of(group[2]) == Numbers{1, 1, 1, 2, 2, 2, 2});

    // Term 3: replica 3 never saw them, and overwrites them on replica 1. It commits nothing, so
    // replica 1 must not call them abandoned.
    group[1].time_out();
    REQUIRE(group.elect(3, {3, 4, 5}));
    group.beat(3, {1, 3});
    REQUIRE(log_of(group[1]) == Numbers{1, 1, 1, 3});

    // Replica 2 still has them. It is elected and commits all three, without replica 1.
    group[3].time_out();
    REQUIRE(group.elect(2, {2, 4, 5}));
    group.beat(2, {2, 3, 5});
    REQUIRE(commit_of(group[2]) == 8);

    // Replica 4 gets them two at a time, so its snapshot covers 11, but not 12 and 13.
    group.beat(2, {2, 4});
    REQUIRE(group[4].status().snapshot.index == Index{5});
    REQUIRE(group[4].status().last_applied == Index{8});

    // Replica 4 leads, and sends replica 1 that snapshot and the log behind it.
    group[2].time_out();
    REQUIRE(group.elect(4, {3, 4, 5}));
    group.beat(4, {1, 3, 4, 5});
    group.beat(4, {1, 3, 4, 5});
    CHECK(group[1].machine.set_snapshot_calls == 1);

    // Replica 1 cannot see whether 11 is in the snapshot. It sees the other two in the log.
    using enum TransitionState;
    CHECK(group[1].machine.applied == Numbers{101, 102, 103, 11, 12, 13});
    CHECK(group[1].machine.states_of(11) == std::vector{queued, outcome_unknown});
    CHECK(group[1].machine.states_of(12) == std::vector{queued, committed, applied});
    CHECK(group[1].machine.states_of(13) == std::vector{queued, committed, applied});
}

TEST_CASE("regression: term and vote are written together, and before the vote leaves") {
    Node node;
    node.poll();
    REQUIRE(is_granted(node, 2, 5, vote(0, 0)));
    CHECK(node.disk.calls == std::vector<std::string>{"save_vote", "sync"});
    CHECK(node.disk.durable.term == Term{5});
    CHECK(vote_of(node) == 2);
}

TEST_CASE("regression: nextIndex never falls below 1, however often the follower refuses") {
    Node node = with_log({1, 1}, 1);
    make_leader(node);
    for (int i = 0; i < 10; ++i) {
        for (std::uint64_t prev : Numbers{2, 1, 0}) {
            node.poll({node.from(2, 2, reject(prev, 0, 0)), node.from(2, 2, reject(prev, 0, 0))});
            CHECK(next_of(node, 2) >= 1);
            CHECK(next_of(node, 2) <= 4);
        }
    }
    for (const AppendEntries& request : take_to<AppendEntries>(node, 2)) {
        CHECK(request.prev_log.index <= Index{3});
    }
}

TEST_CASE("regression: nextIndex stays above matchIndex, whatever a refusal says") {
    Node node = with_log({1, 1, 1}, 1);
    make_leader(node);
    node.poll({node.from(2, 2, success(2)), node.from(2, 2, reject(3, 0, 0)),
               node.from(2, 2, reject(3, 0, 0)), node.from(2, 2, reject(3, 1, 1))});
    CHECK(match_of(node, 2) == 2);
    CHECK(next_of(node, 2) >= 3);
}

TEST_CASE("regression: a probe that waits while the log is cut past it ends up in a snapshot") {
    Node node{1, {2, 3}, small_snapshots()};
    make_leader(node);
    // Replica 3 answers, replica 2 does not: its probe waits.
    for (std::uint64_t id = 1; id <= 5; ++id) {
        propose(node, id);
        node.poll();
        node.poll({node.from(3, 1, success(id + 1))});
    }
    node.poll();
    REQUIRE(node.status().first_log_index > Index{next_of(node, 2)});
    node.sent();
    node.advance(node.options.heartbeat_timeout);
    auto beat = take_to<AppendEntries>(node, 2);
    REQUIRE(beat.size() == 1);
    CHECK(beat[0].entries.empty());
    CHECK(beat[0].prev_log.index == node.status().first_log_index - 1);
    node.poll({node.from(2, 1, reject(beat[0].prev_log.index.value, 0, 0))});
    CHECK(take_to<InstallSnapshot>(node, 2).size() == 1);
}

TEST_CASE("regression: a follower that comes back empty-handed ends up in a snapshot") {
    Group group(3, small_snapshots());
    group.boot();
    REQUIRE(group.elect(1, {1, 2, 3}));
    group.beat(1, {1, 2});
    for (std::uint64_t id = 1; id <= 7; ++id) {
        propose(group[1], id);
        group.beat(1, {1, 2});
    }
    REQUIRE(group[1].status().first_log_index > Index{4});
    REQUIRE(match_of(group[1], 3) == 0);
    group.crash(3);
    group.beat(1, {1, 3});
    group.beat(1, {1, 3});
    CHECK(group[3].machine.applied == Numbers{1, 2, 3, 4, 5, 6, 7});
    CHECK(group[3].machine.set_snapshot_calls == 1);
}

TEST_CASE("regression: a heartbeat does not undo what a refusal just taught about a probe") {
    Node node = sending_snapshot();
    make_leader(node);
    node.poll({node.from(2, 2, reject(5, 4, 1))});
    node.sent();
    node.now += node.options.heartbeat_timeout;
    node.poll({node.from(2, 2, reject(4, 0, 0))});
    CHECK(take_to<InstallSnapshot>(node, 2).size() == 1);
}

TEST_CASE("regression: an entry that was cut off is taken when a leader brings it again") {
    Node node;
    node.poll({node.from(2, 1, append(0, 0, {1, 1}))});
    node.poll({node.from(3, 2, append(1, 1, {2, 2}))});
    CHECK(ask_append(node, 2, 3, append(0, 0, {1, 1, 3})).body.match_index == Index{3});
    CHECK(log_of(node) == Numbers{1, 1, 3});
}
