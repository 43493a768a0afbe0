// Sections 5.1 and 5.2 of the paper: terms and elections.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "setup.hpp"

// ===== 5.1 Raft basics ===========================================================================

TEST_CASE("5.1: followers issue no requests on their own") {
    Node node{1, {2, 3}, sharp()};
    node.poll();
    for (int i = 0; i < 20; ++i) {
        node.poll({node.from(2, 1, append(0, 0, {}))});
        CHECK(take_one<AppendEntriesResponse>(node).to == 2);
        node.advance(400ms);
        CHECK(node.sent().empty());
    }
}

TEST_CASE("5.1: the leader handles what clients ask; others say that they do not lead, and who") {
    for (Role role : {Role::follower, Role::pre_candidate, Role::candidate}) {
        Node node;
        bring_to(node, role);
        propose(node, 7);
        node.poll();
        CHECK(node.machine.states_of(7) == std::vector{TransitionState::abandoned_not_leader});
        CHECK(log_of(node).empty());
    }
    Node node;
    node.poll({node.from(3, 1, append(0, 0, {}))});
    REQUIRE(node.wire.leaders.size() == 1);
    CHECK(node.wire.leaders[0] == ReplicaId{3});
    node.poll({node.from(2, 2, append(0, 0, {}))});
    node.time_out();
    REQUIRE(node.wire.leaders.size() == 3);
    CHECK(node.wire.leaders[1] == ReplicaId{2});
    CHECK(node.wire.leaders[2] == std::nullopt);
}

TEST_CASE("5.1: a term has at most one leader; a split vote leaves it with none") {
    Group group(4);
    group.boot();
    for (Node& node : group.nodes) make_candidate(node);
    // All voted for themselves.
    group.settle({1, 2, 3, 4});
    for (Node& node : group.nodes) {
        CHECK(role_of(node) == Role::candidate);
        CHECK(term_of(node) == 1);
    }
    REQUIRE(group.elect(3, {1, 2, 3, 4}));
    CHECK(term_of(group[3]) == 2);
    group.beat(3, {1, 2, 3, 4});
    for (Node& node : group.nodes) CHECK(leader_of(node) == 3);
}

TEST_CASE("5.1: terms are exchanged whenever servers communicate; the smaller is raised") {
    Node node = with_log({}, 3);
    node.poll();
    CHECK(ask<RequestVoteResponse>(node, 2, 6, vote(0, 0)).term == 6);
    CHECK(ask_append(node, 2, 8, append(0, 0, {})).term == 8);
    CHECK(ask_append(node, 3, 7, append(0, 0, {})).term == 8);
    CHECK(ask<RequestVoteResponse>(node, 3, 7, vote(0, 0)).term == 8);
}

TEST_CASE("5.1: a candidate or leader whose term is out of date becomes a follower at once") {
    for (Role role : {Role::candidate, Role::leader}) {
        Node node;
        bring_to(node, role);
        node.poll({node.from(2, 2, reject(0, 0, 0)), node.from(2, 1, granted),
                   node.from(3, 1, granted), node.from(3, 1, success(1))});
        CHECK(role_of(node) == Role::follower);
        CHECK(term_of(node) == 2);
        CHECK(commit_of(node) == 0);
        node.advance(node.options.heartbeat_timeout);
        CHECK(take<AppendEntries>(node).empty());
    }
}

TEST_CASE("5.1: a request with a stale term is rejected, by every role") {
    for (Role role : {Role::follower, Role::pre_candidate, Role::candidate, Role::leader}) {
        CAPTURE(static_cast<int>(role));
        Node node = with_log({1}, 4);
        bring_to(node, role);
        std::uint64_t term = term_of(node);
        Numbers log = log_of(node);
        CHECK_FALSE(is_granted(node, 2, 3, vote(9, 3)));
        CHECK_FALSE(ask_append(node, 2, 3, append(1, 1, {3}, 2)).body.success);
        CHECK_FALSE(ask<AppendEntriesResponse>(node, 2, 3, snapshot(9, 3, {1})).body.success);
        CHECK(role_of(node) == role);
        CHECK(term_of(node) == term);
        CHECK(log_of(node) == log);
        CHECK(commit_of(node) == 0);
        CHECK(node.machine.applied.empty());
    }
}

TEST_CASE("5.1: requests are sent in parallel, and again when no response comes in time") {
    Node node{1, {2, 3, 4, 5}};
    node.poll();
    node.time_out();
    CHECK(take<RequestVote>(node).size() == 4);
    node.time_out();
    CHECK(take<RequestVote>(node).size() == 4);
    make_leader(node);
    CHECK(take<AppendEntries>(node).size() == 4);
    for (int beats = 0; beats < 5; ++beats) {
        node.advance(node.options.heartbeat_timeout);
        CHECK(take<AppendEntries>(node).size() == 4);
    }
}

// ===== 5.2 Leader election =======================================================================

TEST_CASE("5.2: servers start up as followers, whatever they were before") {
    Node node;
    CHECK(role_of(node) == Role::follower);
    make_followed_leader(node);
    node.restart();
    CHECK(role_of(node) == Role::follower);
    node.poll();
    CHECK(role_of(node) == Role::follower);
    CHECK(leader_of(node) == 0);
    CHECK(node.sent().empty());
}

TEST_CASE("5.2: a server stays a follower as long as it hears from a leader") {
    Node node{1, {2, 3}, sharp()};
    for (int i = 0; i < 50; ++i) {
        node.poll({node.from(2, 1, append(0, 0, {}))});
        node.advance(499ms);
        CHECK(role_of(node) == Role::follower);
    }
    CHECK(term_of(node) == 1);
}

TEST_CASE("5.2: the leader's heartbeats keep its followers from elections") {
    Group group(3);
    group.boot();
    REQUIRE(group.elect(1, {1, 2, 3}));
    for (int beats = 0; beats < 100; ++beats) {
        for (Node& node : group.nodes) node.now += node.options.heartbeat_timeout;
        group[1].poll();
        group.settle({1, 2, 3});
        for (Node& node : group.nodes) node.poll();
    }
    CHECK(role_of(group[1]) == Role::leader);
    for (Node& node : group.nodes) CHECK(term_of(node) == 1);
}

TEST_CASE("5.2: a server at which no leader is heard begins an election to choose one") {
    Group group(3);
    group.boot();
    REQUIRE(group.elect(1, {1, 2, 3}));
    group.beat(1, {1, 2, 3});
    REQUIRE(leader_of(group[2]) == 1);
    REQUIRE(group.elect(2, {2, 3}));
    CHECK(term_of(group[2]) == 2);
    group.beat(2, {2, 3});
    CHECK(leader_of(group[3]) == 2);
    CHECK(commit_of(group[3]) == 2);
}

TEST_CASE("5.2: a candidate wins with votes of a majority of the full cluster, not of the living") {
    Group group(5);
    group.boot();
    CHECK_FALSE(group.elect(1, {1, 2}));
    CHECK(group.elect(1, {1, 2, 3}));
}

TEST_CASE("5.2: half of an even cluster is no majority") {
    for (std::uint64_t count : Numbers{2, 4, 6}) {
        CAPTURE(count);
        Group group(count);
        group.boot();
        Numbers half;
        for (std::uint64_t id = 1; id <= count / 2; ++id) half.push_back(id);
        CHECK_FALSE(group.elect(1, half));
        half.push_back(count);
        CHECK(group.elect(1, half));
    }
}

TEST_CASE("5.2: votes count for the term that they are of") {
    Node node;
    make_candidate(node);
    node.time_out();
    node.poll({node.from(2, 1, pre_granted)});
    REQUIRE(role_of(node) == Role::candidate);
    REQUIRE(term_of(node) == 2);
    node.poll({node.from(2, 1, granted), node.from(3, 1, granted)});
    CHECK(role_of(node) == Role::candidate);
    node.poll({node.from(2, 2, granted)});
    CHECK(role_of(node) == Role::leader);
}

TEST_CASE("5.2: a refusal is no vote") {
    Node node;
    make_candidate(node);
    node.poll({node.from(2, 1, RequestVoteResponse{}), node.from(3, 1, RequestVoteResponse{})});
    CHECK(role_of(node) == Role::candidate);
}

TEST_CASE("5.2: a server grants at most one vote in a term, first come first served") {
    Node node;
    node.poll();
    std::vector<Message> both{node.from(3, 1, vote(0, 0)), node.from(2, 1, vote(0, 0))};
    node.poll(std::move(both));
    auto answers = take<RequestVoteResponse>(node);
    REQUIRE(answers.size() == 2);
    CHECK(answers[0].to == 3);
    CHECK(answers[0].body.vote_granted);
    CHECK(answers[1].to == 2);
    CHECK_FALSE(answers[1].body.vote_granted);
    CHECK(vote_of(node) == 3);
    CHECK_FALSE(is_granted(node, 2, 1, vote(9, 1)));
    CHECK(is_granted(node, 2, 2, vote(0, 0)));
}

TEST_CASE("5.2: candidates and leaders gave their vote to themselves") {
    for (Role role : {Role::candidate, Role::leader}) {
        Node node;
        bring_to(node, role);
        CHECK_FALSE(is_granted(node, 2, 1, vote(9, 1)));
        CHECK(role_of(node) == role);
        CHECK(vote_of(node) == 1);
    }
}

TEST_CASE("5.2: who follows a leader grants no vote in its term") {
    Node node;
    node.poll({node.from(2, 1, append(0, 0, {}))});
    CHECK_FALSE(is_granted(node, 3, 1, vote(9, 1)));
}

TEST_CASE("5.2: a second leader in one term cannot be, so none is followed") {
    Node node;
    node.poll({node.from(2, 1, append(0, 0, {1}))});
    node.sent();
    node.poll({node.from(3, 1, append(0, 0, {1, 1}, 2)), node.from(3, 1, snapshot(5, 1, {7}))});
    CHECK(node.sent().empty());
    CHECK(leader_of(node) == 2);
    CHECK(log_of(node) == Numbers{1});
    CHECK(commit_of(node) == 0);
}

TEST_CASE("5.2: the majority rule lets at most one candidate win a term") {
    Group group(5);
    group.boot();
    make_candidate(group[1]);
    make_candidate(group[5]);
    group.settle({1, 2, 3, 4, 5});
    std::size_t leaders = 0;
    for (Node& node : group.nodes) {
        CHECK(term_of(node) == 1);
        leaders += role_of(node) == Role::leader ? 1u : 0u;
    }
    CHECK(leaders == 1);
}

TEST_CASE("5.2: a winner tells all others of its authority, which ends their candidacies") {
    Group group(3);
    group.boot();
    make_candidate(group[3]);
    REQUIRE(group.elect(1, {1, 2}));
    group.beat(1, {1, 2, 3});
    for (Node& node : group.nodes) CHECK(leader_of(node) == 1);
    CHECK(role_of(group[3]) == Role::follower);
}

TEST_CASE("5.2: a candidate accepts a leader of its term or above, and refuses one below") {
    for (std::uint64_t term : Numbers{3, 4, 5}) {
        CAPTURE(term);
        Node node = with_log({}, 3);
        make_candidate(node);
        CHECK(ask_append(node, 2, term, append(0, 0, {})).body.success == (term >= 4));
        CHECK(role_of(node) == (term >= 4 ? Role::follower : Role::candidate));
        CHECK(term_of(node) == std::max<std::uint64_t>(term, 4));
    }
}

TEST_CASE("5.2: after a split vote each candidate times out, and elections begin in a new term") {
    Group group(2);
    group.boot();
    make_candidate(group[1]);
    make_candidate(group[2]);
    group.settle({1, 2});
    CHECK(role_of(group[1]) == Role::candidate);
    CHECK(role_of(group[2]) == Role::candidate);
    CHECK(group.elect(2, {1, 2}));
    CHECK(term_of(group[2]) == 2);
}

TEST_CASE("5.2: election timeouts are drawn from an interval, for each election and server anew") {
    Numbers drawn;
    for (std::uint64_t id = 1; id <= 5; ++id) {
        Node node{id, {11, 12}};
        for (int i = 0; i < 200; ++i) {
            lr::Duration timeout = node.poll() - node.now;
            CHECK(timeout >= node.options.election_timeout_range.min);
            CHECK(timeout <= node.options.election_timeout_range.max);
            drawn.push_back(static_cast<std::uint64_t>(timeout.count()));
            node.advance(timeout);
        }
    }
    std::sort(drawn.begin(), drawn.end());
    CHECK(std::unique(drawn.begin(), drawn.end()) - drawn.begin() > 950);
    // Spread over all of the interval, which is 500 ms to 1 s.
    CHECK(drawn[100] < 600'000'000);
    CHECK(drawn[900] > 900'000'000);
}
