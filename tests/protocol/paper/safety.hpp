// Sections 5.4 and 5.5 of the paper: what is committed survives elections and crashes.
#pragma once

#include <doctest/doctest.h>

#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "setup.hpp"

// ===== 5.4.1 Election restriction ================================================================

TEST_CASE("5.4.1: a candidate tells of its log's last index and term") {
    for (const Numbers& terms : {Numbers{}, Numbers{1}, Numbers{1, 1, 3}}) {
        Node node = with_log(terms, 4);
        make_candidate(node);
        auto asked = take<RequestVote>(node);
        REQUIRE(asked.size() == 4);
        for (const auto& request : asked) {
            CHECK(request.body.last_log.index == Index{terms.size()});
            CHECK(request.body.last_log.term == Term{terms.empty() ? 0 : terms.back()});
        }
    }
}

TEST_CASE("5.4.1: the later last term is more up to date; of equal ones, the longer log is") {
    // The voter's log is 1, 2, 2: each pair of a last index and a last term around it.
    for (std::uint64_t last_term = 0; last_term <= 4; ++last_term) {
        for (std::uint64_t last = 0; last <= 5; ++last) {
            CAPTURE(last_term);
            CAPTURE(last);
            bool expected = last_term > 2 || (last_term == 2 && last >= 3);
            Node node = with_log({1, 2, 2}, 4);
            node.poll();
            CHECK(is_granted(node, 2, 5, pre_vote(last, last_term)) == expected);
            CHECK(is_granted(node, 2, 5, vote(last, last_term)) == expected);
            CHECK(vote_of(node) == (expected ? 2 : 0));
        }
    }
}

TEST_CASE("5.4.1: behind a snapshot, its last entry stands for the log's") {
    Node node = with_snapshot(4, {}, 3);
    node.poll();
    CHECK_FALSE(is_granted(node, 2, 4, vote(3, 1)));
    CHECK(is_granted(node, 3, 4, vote(4, 1)));
    Node other = with_snapshot(4, {}, 3);
    make_candidate(other);
    auto asked = take<RequestVote>(other);
    REQUIRE(asked.size() == 4);
    CHECK(asked.back().body.last_log.index == Index{4});
    CHECK(asked.back().body.last_log.term == Term{1});
}

TEST_CASE("5.4.1: who lacks a committed entry is not elected, who holds all of them is") {
    Group group(5);
    group.boot();
    REQUIRE(group.elect(1, {1, 2, 3, 4, 5}));
    group.beat(1, {1, 2, 3, 4, 5});
    propose(group[1], 7);
    group.beat(1, {1, 2, 3});
    REQUIRE(group[1].machine.applied == Numbers{7});
    group.crash(1);
    CHECK_FALSE(group.elect(5, {1, 2, 3, 4, 5}));
    CHECK_FALSE(group.elect(4, {1, 2, 3, 4, 5}));
    CHECK(group.elect(3, {3, 4, 5}));
    group.beat(3, {3, 4, 5});
    CHECK(group[3].machine.applied == Numbers{7});
    CHECK(group[5].machine.applied == Numbers{7});
}

// ===== 5.4.2 Committing entries from previous terms ==============================================

namespace {

/// Figure 8 up to (c): replica 1 leads in term 4, and a majority holds its entry of term 2 at 2;
/// its entry of term 4 is on its own disk alone. Replica 5 has an entry of term 3 at 2.
inline void make_figure_8(Group& group) {
    auto without_own_entry = [](const Message& message) {
        auto* request = std::get_if<AppendEntries>(&message.body);
        if (!request) return true;
        return request->prev_log.index.value + request->entries.size() < 3;
    };
    for (Node& node : group.nodes) {
        node.options.append_bytes_max = 1;  // One entry a message.
        node.disk = std::move(with_log({1}, 1).disk);
    }
    group.boot();
    const Numbers all{1, 2, 3, 4, 5};
    REQUIRE(group.elect(1, all));  // (a)
    group.beat(1, {1, 2});
    REQUIRE(log_of(group[2]) == Numbers{1, 2});
    REQUIRE(log_of(group[3]) == Numbers{1});
    group.crash(1);
    REQUIRE(group.elect(5, {3, 4, 5}));  // (b)
    REQUIRE(term_of(group[5]) == 3);
    group.crash(5);
    REQUIRE(group.elect(1, {1, 2, 3, 4}));  // (c)
    REQUIRE(term_of(group[1]) == 4);
    group[1].advance(group[1].options.heartbeat_timeout);
    group.settle({1, 2, 3}, without_own_entry);
    REQUIRE(log_of(group[1]) == Numbers{1, 2, 4});
    REQUIRE(log_of(group[2]) == Numbers{1, 2});
    REQUIRE(log_of(group[3]) == Numbers{1, 2});
    REQUIRE(log_of(group[5]) == Numbers{1, 3});
    REQUIRE(match_of(group[1], 2) == 2);
    REQUIRE(match_of(group[1], 3) == 2);
}

}  // namespace

TEST_CASE("5.4.2, Figure 8 (c): an entry of an old term is not committed by counting replicas") {
    Group group(5);
    make_figure_8(group);
    CHECK(commit_of(group[1]) == 0);
    for (Node& node : group.nodes) CHECK(node.machine.applied.empty());
}

TEST_CASE("5.4.2, Figure 8 (d): so it may still be overwritten everywhere, and nothing is lost") {
    Group group(5);
    make_figure_8(group);
    group.crash(1);
    REQUIRE(group.elect(5, {2, 3, 4, 5}));
    group.beat(5, {1, 2, 3, 4, 5});
    for (Node& node : group.nodes) {
        CHECK(log_of(node) == Numbers{1, 3, 5});
        CHECK(node.machine.applied == Numbers{101});
    }
}

TEST_CASE("5.4.2, Figure 8 (e): once an entry of the leader's own term commits, it does too") {
    Group group(5);
    make_figure_8(group);
    group.beat(1, {1, 2, 3});
    CHECK(commit_of(group[1]) == 3);
    CHECK(commit_of(group[2]) == 3);
    group.crash(1);
    CHECK_FALSE(group.elect(5, {2, 3, 4, 5}));
    REQUIRE(group.elect(2, {2, 3, 4, 5}));
    group.beat(2, {2, 3, 4, 5});
    CHECK(commit_of(group[5]) == 4);
    CHECK(terms_of(group[5].disk.durable.entries)[1] == 2);
}

TEST_CASE("5.4.2: entries keep their original term when a later leader replicates them") {
    Node node = with_log({1, 2}, 5);
    make_leader(node);
    node.sent();
    node.poll({node.from(2, 6, reject(2, 0, 0))});
    CHECK(terms_of(take_first_to<AppendEntries>(node, 2).entries) == Numbers{1, 2, 6});
}

// ===== 5.4.3 Safety argument =====================================================================

TEST_CASE("5.4.3, Leader Completeness: what is committed is in every later leader's log") {
    Group group(5);
    group.boot();
    const Numbers all{1, 2, 3, 4, 5};
    // Each leader commits an entry on another majority, then fails; the next one is of it.
    Numbers proposed;
    for (std::uint64_t round = 0; round < 5; ++round) {
        std::uint64_t leader = round % 5 + 1;
        Numbers majority{leader, leader % 5 + 1, (leader + 1) % 5 + 1};
        REQUIRE(group.elect(leader, all));
        group.beat(leader, majority);
        propose(group[leader], 11 + round);
        proposed.push_back(11 + round);
        group.beat(leader, majority);
        CHECK(group[leader].machine.applied == proposed);
        group[leader].time_out();  // Nobody answered for long: it stands down.
        REQUIRE(role_of(group[leader]) == Role::follower);
    }
    REQUIRE(group.elect(5, all));
    group.beat(5, all);
    for (Node& node : group.nodes) CHECK(node.machine.applied == proposed);
}

TEST_CASE("5.4.3, State Machine Safety: no other entry is ever applied at the same index") {
    Group group(3);
    group.boot();
    const Numbers all{1, 2, 3};
    REQUIRE(group.elect(1, all));
    group.beat(1, all);
    propose(group[1], 7);  // It reaches nobody.
    group[1].poll();
    group.settle({1});
    REQUIRE(group.elect(2, {2, 3}));
    propose(group[2], 8);
    group.beat(2, {2, 3});
    CHECK(group[3].machine.applied == Numbers{8});
    group.beat(2, all);
    for (Node& node : group.nodes) CHECK(node.machine.applied == Numbers{8});
    CHECK(group[1].machine.states_of(7) ==
          std::vector{TransitionState::queued, TransitionState::abandoned_conflict_with_leader});
}

TEST_CASE("5.4.3: a leader commits past its log's old entries only with one of its term") {
    // The leader's log may hold entries of its own term behind those that a majority has.
    Node node = with_log({1, 2, 2}, 2);
    make_leader(node);
    propose(node, 7);
    node.poll();
    for (std::uint64_t match : Numbers{1, 2, 3}) {
        node.poll({node.from(2, 3, success(match))});
        CHECK(commit_of(node) == 0);
    }
    node.poll({node.from(2, 3, success(4))});
    CHECK(commit_of(node) == 4);
}

// ===== 5.5 Follower and candidate crashes ========================================================

TEST_CASE("5.5: requests are idempotent") {
    Node node;
    node.poll({node.from(2, 1, append(0, 0, {1, 1}, 1))});
    auto first = ask_append(node, 2, 1, append(2, 1, {1}, 3));
    auto second = ask_append(node, 2, 1, append(2, 1, {1}, 3));
    CHECK(first.body.match_index == second.body.match_index);
    CHECK(second.body.success);
    CHECK(log_of(node) == Numbers{1, 1, 1});
    CHECK(node.machine.applied == Numbers{101, 102, 103});
}

TEST_CASE("5.5: a server that crashed after a request and before its answer gets it again") {
    Group group(3);
    group.boot();
    REQUIRE(group.elect(1, {1, 2, 3}));
    group.beat(1, {1, 2});
    propose(group[1], 7);
    group[1].poll();
    group.settle({1, 3}, [](const Message& message) { return message.from == ReplicaId{1}; });
    group.crash(3);
    group.beat(1, {1, 3});
    CHECK(log_of(group[3]) == Numbers{1, 1});
    CHECK(commit_of(group[1]) == 2);
    CHECK(group[3].machine.applied == Numbers{7});
}
