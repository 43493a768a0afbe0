// Where this library departs from the paper. The header marks each departure with the same name,
// which tests/build/budget.py checks.
#pragma once

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "setup.hpp"

// ===== Deviation: PreVote [PhD 9.6] ==============================================================

TEST_CASE("[PhD 9.6]: who times out first asks whether it would win; term and vote stay") {
    Node node = with_log({1, 2}, 4);
    node.poll({node.from(3, 4, append(2, 2, {}))});
    std::size_t calls = node.disk.calls.size();
    node.sent();
    node.time_out();
    auto asked = take<RequestVote>(node);
    REQUIRE(asked.size() == 2);
    for (const auto& request : asked) {
        CHECK(request.term == 4);
        CHECK(request.body.pre_vote);
        CHECK(request.body.last_log.index == Index{2});
        CHECK(request.body.last_log.term == Term{2});
    }
    CHECK(role_of(node) == Role::pre_candidate);
    CHECK(term_of(node) == 4);
    CHECK(leader_of(node) == 0);
    CHECK(node.disk.calls.size() == calls);
}

TEST_CASE("[PhD 9.6]: a replica that reaches no majority raises no term, however long") {
    Node node;
    node.poll();
    for (int i = 0; i < 50; ++i) node.time_out();
    CHECK(term_of(node) == 0);
    CHECK(node.status().counters.elections_started == 0);
    CHECK(node.disk.calls.empty());
}

TEST_CASE("[PhD 9.6]: a majority of grants makes a candidate of the next term") {
    Node node{1, {2, 3, 4, 5}};
    node.disk.written.term = Term{1};  // In term 0, it would wait for all voters.
    node.poll();
    node.time_out();
    node.poll({node.from(2, 1, pre_granted), node.from(2, 1, pre_granted)});
    CHECK(role_of(node) == Role::pre_candidate);
    node.poll({node.from(3, 2, RequestVoteResponse{true, false})});
    CHECK(role_of(node) == Role::follower);
    node.time_out();
    node.poll({node.from(2, 2, pre_granted), node.from(4, 2, pre_granted)});
    CHECK(role_of(node) == Role::candidate);
    CHECK(term_of(node) == 3);
}

TEST_CASE("[PhD 9.6]: a grant binds nobody, and the next term does not begin with it") {
    Node node = with_log({1}, 4);
    node.poll();
    for (std::uint64_t peer : Numbers{2, 3}) {
        auto answer = ask<RequestVoteResponse>(node, peer, 4, pre_vote(1, 1));
        CHECK(answer.body.vote_granted);
        CHECK(answer.body.pre_vote);
        CHECK(answer.term == 4);
    }
    CHECK(term_of(node) == 4);
    CHECK(vote_of(node) == 0);
    CHECK(node.disk.calls.empty());
    CHECK(is_granted(node, 3, 5, vote(1, 1)));
}

TEST_CASE("[PhD 9.6]: the log is checked") {
    Node node = with_log({1, 2}, 4);
    node.poll();
    auto answer = ask<RequestVoteResponse>(node, 2, 4, pre_vote(1, 1));
    CHECK_FALSE(answer.body.vote_granted);
    CHECK(answer.body.pre_vote);
    CHECK(answer.term == 4);
    CHECK(is_granted(node, 3, 4, pre_vote(2, 2)));
}

TEST_CASE("[PhD 9.6]: who asks brings its own term along, which somebody entered, and no other") {
    for (RequestVote request : {pre_vote(1, 1), pre_vote(2, 2)}) {
        Node node = with_log({1, 2}, 4);
        node.poll();
        bool up_to_date = request.last_log.index == Index{2};
        auto answer = ask<RequestVoteResponse>(node, 2, 9, request);
        CHECK(answer.body.vote_granted == up_to_date);
        CHECK(answer.term == 9);
        CHECK(term_of(node) == 9);
        CHECK(vote_of(node) == 0);
    }
}

TEST_CASE("[PhD 9.6]: one that never took part may ask, in term 0; nobody votes in it") {
    Node node;
    node.poll();
    CHECK(is_granted(node, 2, 0, pre_vote(0, 0)));
    CHECK(node.disk.calls.empty());
    node.poll({node.from(2, 0, vote(0, 0))});
    CHECK(node.sent().empty());
    CHECK(node.status().counters.malformed == 1);
}

TEST_CASE(
    "[PhD 9.6]: it is about the next term, so votes in this one do not count, its leader does") {
    Node node;
    node.poll();
    REQUIRE(is_granted(node, 2, 3, vote(0, 0)));
    CHECK(is_granted(node, 2, 3, pre_vote(0, 0)));
    CHECK(is_granted(node, 3, 3, pre_vote(0, 0)));
    Node other;
    other.poll({other.from(2, 3, append(0, 0, {}))});
    CHECK_FALSE(is_granted(other, 3, 3, pre_vote(0, 0)));
    other.now += other.options.election_timeout_range.min;
    CHECK(is_granted(other, 3, 3, pre_vote(0, 0)));
}

TEST_CASE("[PhD 9.6]: one who asks from a term of the past learns of the present") {
    Node node = with_log({1}, 7);
    node.poll();
    auto answer = ask<RequestVoteResponse>(node, 2, 5, pre_vote(9, 4));
    CHECK_FALSE(answer.body.vote_granted);
    CHECK(answer.term == 7);
    Node asker = with_log({1}, 4);
    bring_to(asker, Role::pre_candidate);
    asker.poll({asker.from(2, 7, RequestVoteResponse{true, false})});
    CHECK(role_of(asker) == Role::follower);
    CHECK(term_of(asker) == 7);
}

TEST_CASE("[PhD 9.6]: an answer counts for its own question and its own term") {
    Node node = with_log({1}, 4);
    bring_to(node, Role::pre_candidate);
    node.poll({node.from(2, 3, pre_granted), node.from(2, 4, granted), node.from(3, 4, granted)});
    CHECK(role_of(node) == Role::pre_candidate);
    CHECK(term_of(node) == 4);
    node.poll({node.from(2, 4, pre_granted)});
    REQUIRE(role_of(node) == Role::candidate);
    node.poll({node.from(2, 4, pre_granted), node.from(3, 4, pre_granted),
               node.from(2, 5, pre_granted), node.from(3, 5, pre_granted)});
    CHECK(role_of(node) == Role::candidate);
    CHECK(term_of(node) == 5);
    node.poll({node.from(2, 5, granted)});
    CHECK(role_of(node) == Role::leader);
}

TEST_CASE("[PhD 9.6]: a candidate that loses asks again first, so it burns one term, not many") {
    Node node;
    make_candidate(node);
    REQUIRE(term_of(node) == 1);
    for (int i = 0; i < 20; ++i) node.time_out();
    CHECK(term_of(node) == 1);
    CHECK(role_of(node) == Role::pre_candidate);
}

TEST_CASE("[PhD 9.6]: one that was cut off does not disturb the leader when it is back") {
    Group group(3);
    group.boot();
    REQUIRE(group.elect(1, {1, 2, 3}));
    group.beat(1, {1, 2, 3});
    for (int i = 0; i < 10; ++i) {
        group[3].time_out();
        group.beat(1, {1, 2});
    }
    group[3].time_out();
    group.settle({1, 2, 3});
    group.beat(1, {1, 2, 3});
    CHECK(role_of(group[1]) == Role::leader);
    for (Node& node : group.nodes) {
        CHECK(term_of(node) == 1);
        CHECK(leader_of(node) == 1);
    }
}

// ===== Deviation: stickiness [PhD 4.2.3] =========================================================

TEST_CASE("[PhD 4.2.3]: who heard from a leader within the minimum timeout helps nobody else") {
    for (RequestVote request : {vote(9, 9), pre_vote(9, 9)}) {
        Node node{1, {2, 3}};
        node.now += 300ms;
        node.poll({node.from(2, 1, append(0, 0, {}))});
        node.sent();
        node.now += node.options.election_timeout_range.min - 1ms;
        node.poll({node.from(3, 10, request)});
        CHECK(node.sent().empty());
        CHECK(term_of(node) == 1);
        CHECK(vote_of(node) == 0);
        CHECK(leader_of(node) == 2);
        node.now += 1ms;
        CHECK(is_granted(node, 3, 10, request));
    }
}

TEST_CASE("[PhD 4.2.3]: a leader is not deposed by a request for votes, but by a leader it is") {
    Node node;
    make_followed_leader(node);
    node.poll({node.from(3, 9, vote(9, 9)), node.from(3, 9, pre_vote(9, 9))});
    CHECK(node.sent().empty());
    CHECK(role_of(node) == Role::leader);
    CHECK(term_of(node) == 1);
    CHECK(ask_append(node, 3, 9, append(1, 1, {9})).body.success);
    CHECK(role_of(node) == Role::follower);
    CHECK(leader_of(node) == 3);
}

TEST_CASE("[PhD 6.4.1]: whoever heard a leader votes for no other for a while, whatever the term") {
    Node node;
    node.poll({node.from(2, 1, append(0, 0, {})), node.from(2, 2, RequestVoteResponse{})});
    CHECK(term_of(node) == 2);
    CHECK(leader_of(node) == 0);
    node.advance(499ms);
    node.poll({node.from(3, 3, vote(0, 0))});
    CHECK(vote_of(node) == 0);
    CHECK(term_of(node) == 2);
    node.now += 1ms;
    node.poll({node.from(3, 3, vote(0, 0))});
    CHECK(vote_of(node) == 3);
}

// ===== Deviation: CheckQuorum [PhD 6.2] ==========================================================

TEST_CASE("[PhD 6.2]: who has just won has an election timeout to be heard in") {
    Node node;
    node.poll();
    node.time_out();
    node.poll(node.pre_votes());
    node.advance(node.options.election_timeout_range.min - 1ms);
    node.poll({node.from(2, 1, lr::RequestVoteResponse{false, true})});
    REQUIRE(role_of(node) == Role::leader);
    node.advance(node.options.election_timeout_range.max - 1ms);
    CHECK(role_of(node) == Role::leader);
    node.advance(1ms);
    CHECK(role_of(node) == Role::follower);
}

TEST_CASE("[PhD 6.2]: a leader that no majority answers for an election timeout stands down") {
    Node node{1, {2, 3, 4, 5}};
    make_followed_leader(node);
    propose(node, 7);
    node.poll();
    node.now += 600ms;
    node.poll({node.from(2, 1, success(1))});
    node.advance(399ms);
    CHECK(role_of(node) == Role::leader);
    node.sent();
    node.advance(1ms);
    CHECK(role_of(node) == Role::follower);
    CHECK(leader_of(node) == 0);
    CHECK(term_of(node) == 1);
    CHECK(vote_of(node) == 1);
    // The entry stays: another leader may still commit it.
    CHECK(log_of(node) == Numbers{1, 1});
    CHECK(node.machine.states_of(7) == std::vector{TransitionState::queued});
    node.sent();
    node.advance(node.options.heartbeat_timeout);
    CHECK(node.sent().empty());
}

TEST_CASE(
    "[PhD 6.2]: the timeout runs from when a majority was last heard, not from the last look") {
    Node node{1, {2, 3, 4, 5}};
    make_followed_leader(node);
    node.now += 600ms;
    node.poll({node.from(2, 1, success(1))});
    node.now += 100ms;
    node.poll({node.from(3, 1, success(1))});
    for (int i = 0; i < 8; ++i) {
        node.advance(100ms);
        CHECK(role_of(node) == Role::leader);
    }
    node.advance(99ms);
    CHECK(role_of(node) == Role::leader);
    node.advance(1ms);
    CHECK(role_of(node) == Role::follower);
}

TEST_CASE(
    "[PhD 6.2]: a leader that stood down waits an election timeout before it asks for votes") {
    Node node{1, {2, 3}, sharp()};
    make_followed_leader(node);
    node.advance(500ms);
    REQUIRE(role_of(node) == Role::follower);
    node.advance(499ms);
    CHECK(role_of(node) == Role::follower);
    node.advance(1ms);
    CHECK(role_of(node) == Role::pre_candidate);
}

TEST_CASE("[PhD 6.2]: a leader that a majority answers stays, for as long as it does") {
    Node node{1, {2, 3, 4, 5}};
    make_followed_leader(node);
    for (int i = 0; i < 20; ++i) {
        node.now += 900ms;
        // A refusal is an answer too.
        node.poll({node.from(2, 1, success(1)), node.from(3, 1, reject(1, 1, 1))});
        CHECK(role_of(node) == Role::leader);
    }
    node.advance(1000ms);
    CHECK(role_of(node) == Role::follower);
}

TEST_CASE("[PhD 6.2]: a cluster of one answers itself") {
    Node node{1, {}};
    node.elect();
    REQUIRE(role_of(node) == Role::leader);
    for (int i = 0; i < 10; ++i) node.advance(5s);
    CHECK(role_of(node) == Role::leader);
    CHECK(term_of(node) == 1);
}

// ===== Deviation: stale terms ====================================================================

TEST_CASE("Deviates: an append or a snapshot of a lower term frees the leader that is behind") {
    Node node = with_log({}, 8);
    node.poll();
    for (const auto& body : {decltype(Message::body){append(0, 0, {})},
                             decltype(Message::body){snapshot(9, 1, {7})}}) {
        node.poll({node.from(2, 3, body)});
        auto answer = take_one<AppendEntriesResponse>(node);
        CHECK(answer.term == 8);
        CHECK_FALSE(answer.body.success);
        Node leader{2, {1, 3}};
        make_leader(leader);
        leader.poll({leader.from(1, answer.term, answer.body)});
        CHECK(role_of(leader) == Role::follower);
        CHECK(term_of(leader) == 8);
    }
}

TEST_CASE("Deviates: a replica of a higher term that no one follows comes back into the cluster") {
    Group group(3);
    group.set_log(3, {}, 9);
    group.boot();
    REQUIRE(group.elect(1, {1, 2}));
    REQUIRE(term_of(group[1]) == 1);
    propose(group[1], 7);
    group.beat(1, {1, 2});
    group.beat(1, {1, 2, 3});
    CHECK(role_of(group[1]) == Role::follower);
    CHECK(term_of(group[1]) == 9);
    REQUIRE(group.elect(1, {1, 2, 3}));
    group.beat(1, {1, 2, 3});
    for (Node& node : group.nodes) {
        CHECK(term_of(node) > 9);
        CHECK(node.machine.applied == Numbers{7});
    }
}

TEST_CASE("Deviates: an answer of a lower term is dropped, and answered by nothing") {
    Node node = with_log({1, 1}, 5);
    bring_to(node, Role::leader);
    std::uint64_t dropped = node.status().counters.dropped;
    node.poll({node.from(2, 5, success(3)), node.from(3, 5, success(3)),
               node.from(2, 4, reject(2, 0, 0)), node.from(3, 5, granted)});
    CHECK(node.sent().empty());
    CHECK(commit_of(node) == 0);
    CHECK(match_of(node, 2) == 0);
    CHECK(node.status().counters.dropped == dropped + 4);
}

// ===== Deviation: probing ========================================================================

TEST_CASE("Deviates: until the logs are known to meet, one append goes and an answer is awaited") {
    Node node;
    make_leader(node);
    CHECK(take_to<AppendEntries>(node, 2).size() == 1);
    for (std::uint64_t id = 1; id <= 3; ++id) {
        propose(node, id);
        node.poll();
        CHECK(take_to<AppendEntries>(node, 2).empty());
    }
    node.poll({node.from(2, 1, success(1))});
    auto sent = take_to<AppendEntries>(node, 2);
    REQUIRE(sent.size() == 1);
    CHECK(sent[0].prev_log.index == Index{1});
    CHECK(sent[0].entries.size() == 3);
}

// ===== Deviation: pipelining [PhD 10.2.2] ========================================================

TEST_CASE("[PhD 10.2.1]: then entries are streamed, with no answer to those before") {
    Node node;
    make_followed_leader(node);
    for (std::uint64_t id = 1; id <= 3; ++id) {
        propose(node, id);
        node.poll();
        auto sent = take_to<AppendEntries>(node, 2);
        REQUIRE(sent.size() == 1);
        CHECK(sent[0].prev_log.index == Index{id});
        CHECK(sent[0].entries.size() == 1);
    }
    CHECK(match_of(node, 2) == 1);
    CHECK(next_of(node, 2) == 5);
}

TEST_CASE("[PhD 10.2.1]: all that a window has room for goes at once, in several messages") {
    Options options;
    options.append_bytes_max = 2 * sizeof(Entry);
    Node node{1, {2, 3}, options};
    make_followed_leader(node);
    for (std::uint64_t id = 1; id <= 5; ++id) propose(node, id);
    node.poll();
    auto sent = take_to<AppendEntries>(node, 2);
    REQUIRE(sent.size() == 3);
    CHECK(sent[0].entries.size() == 2);
    CHECK(sent[1].entries.size() == 2);
    CHECK(sent[2].entries.size() == 1);
    CHECK(sent[2].prev_log.index == Index{5});
}

// ===== Deviation: parallel writes [PhD 10.2.1] ===================================================

TEST_CASE("[PhD 10.2.1]: entries go out while the leader writes; it counts itself only after") {
    SUBCASE("the appends of a leader do not wait for its disk") {
        Node node;
        make_followed_leader(node);
        node.disk.sync_fails = true;
        propose(node, 7);
        node.poll();
        CHECK(take<AppendEntries>(node).size() == 2);
    }
    SUBCASE("what is not durable is not committed") {
        Node node{1, {}};
        node.elect();
        REQUIRE(commit_of(node) == 1);
        node.disk.sync_fails = true;
        propose(node, 7);
        node.poll();
        CHECK(commit_of(node) == 1);
        CHECK(node.machine.applied.empty());
        CHECK(node.machine.states_of(7) ==
              std::vector{TransitionState::queued, TransitionState::outcome_unknown});
    }
    SUBCASE("nor is a vote counted") {
        Node node{1, {}};
        node.poll();
        node.time_out();
        node.disk.sync_fails = true;
        for (int i = 0; i < 4; ++i) node.poll();
        CHECK(node.status().last_log_index == Index{0});  // A leader would have begun its term.
    }
}

// ===== Deviation: its own vote ===================================================================

TEST_CASE("Deviates: a cluster of one has no path of its own: vote, write, lead, write, commit") {
    Node node{1, {}};
    node.poll();
    node.time_out();
    CHECK(role_of(node) == Role::candidate);
    node.poll();
    CHECK(vote_of(node) == 1);
    CHECK(role_of(node) == Role::leader);
    CHECK(commit_of(node) == 0);
    propose(node, 7);
    node.poll();
    CHECK(log_of(node) == Numbers{1, 1});
    CHECK(commit_of(node) == 2);
    CHECK(node.machine.applied == Numbers{7});
}

// ===== Deviation: heartbeats =====================================================================

TEST_CASE("Deviates: when the window is full nothing new goes, but empty appends do") {
    Options options;
    options.inflight_messages_max = 2;
    Node node{1, {2, 3}, options};
    make_followed_leader(node);
    for (std::uint64_t id = 1; id <= 4; ++id) {
        propose(node, id);
        node.poll();
    }
    CHECK(take_to<AppendEntries>(node, 2).size() == 2);
    node.advance(options.heartbeat_timeout);
    auto beats = take_to<AppendEntries>(node, 2);
    REQUIRE(beats.size() == 1);
    CHECK(beats[0].entries.empty());
    CHECK(beats[0].prev_log.index == Index{3});  // The last that was sent.
    // Both messages were lost.
    node.poll({node.from(2, 1, reject(3, 1, 1))});
    auto sent = take_to<AppendEntries>(node, 2);
    REQUIRE(sent.size() == 1);
    CHECK(sent[0].prev_log.index == Index{1});
    CHECK(sent[0].entries.size() == 4);
}

// ===== Deviation: the window =====================================================================

TEST_CASE("Deviates: an acknowledgement makes room in the window") {
    Options options;
    options.inflight_messages_max = 2;
    Node node{1, {2, 3}, options};
    make_followed_leader(node);
    for (std::uint64_t id = 1; id <= 4; ++id) {
        propose(node, id);
        node.poll();
    }
    node.sent();
    node.poll({node.from(2, 1, success(2))});
    auto sent = take_to<AppendEntries>(node, 2);
    REQUIRE(sent.size() == 1);
    CHECK(sent[0].prev_log.index == Index{3});
    CHECK(sent[0].entries.size() == 2);
}

// ===== Deviation: late refusals ==================================================================

TEST_CASE("Deviates: a late refusal is ignored where the follower is known to have the entry") {
    Node node = with_log({1, 1, 1}, 1);
    make_followed_leader(node);
    REQUIRE(match_of(node, 2) == 4);
    for (std::uint64_t prev : Numbers{0, 1, 3, 4}) {
        node.poll({node.from(2, 2, reject(prev, 0, 0))});
        CHECK(match_of(node, 2) == 4);
        CHECK(next_of(node, 2) == 5);
        CHECK(node.sent().empty());
    }
}

TEST_CASE(
    "Deviates: a late refusal is ignored while the leader looks anew for where the logs meet") {
    Node node;
    make_followed_leader(node);
    for (std::uint64_t id = 1; id <= 3; ++id) propose(node, id);
    node.poll();
    node.poll({node.from(2, 1, reject(4, 1, 1))});
    REQUIRE(next_of(node, 2) == 2);
    node.sent();
    node.poll({node.from(2, 1, reject(1, 0, 0))});
    CHECK(next_of(node, 2) == 2);
    CHECK(node.sent().empty());
}

TEST_CASE("Deviates: a refusal of a probe that is not the last is ignored") {
    Node node = with_log({1, 1, 1, 4, 4, 4}, 4);
    make_leader(node);
    node.sent();
    node.poll({node.from(2, 5, reject(6, 6, 3))});
    REQUIRE(take_to<AppendEntries>(node, 2).size() == 1);
    REQUIRE(next_of(node, 2) == 4);
    for (const AppendEntriesResponse& late :
         {reject(6, 6, 3), reject(6, 1, 1), reject(5, 1, 1), reject(2, 1, 1), reject(1, 0, 0)}) {
        node.poll({node.from(2, 5, late)});
        CHECK(node.sent().empty());
        CHECK(next_of(node, 2) == 4);
    }
    node.poll({node.from(2, 5, reject(3, 2, 1))});
    CHECK(next_of(node, 2) == 3);
}

TEST_CASE("Deviates: a refusal while entries are streamed begins again behind what is known") {
    Node node;
    make_followed_leader(node);
    for (std::uint64_t id = 1; id <= 3; ++id) {
        propose(node, id);
        node.poll();
    }
    node.sent();
    node.poll({node.from(2, 1, reject(3, 1, 1))});
    auto sent = take_to<AppendEntries>(node, 2);
    REQUIRE(sent.size() == 1);
    CHECK(sent[0].prev_log.index == Index{1});
    CHECK(sent[0].entries.size() == 3);
    // Those behind the lost one are refused too; that says nothing new.
    node.poll({node.from(2, 1, reject(2, 1, 1))});
    CHECK(match_of(node, 2) == 1);
    CHECK(next_of(node, 2) >= 2);
}

// ===== Deviation: appends before the commit index ================================================

TEST_CASE("Deviates: an append before what is committed is a success, with the commit index") {
    Node node = with_snapshot(4, {1, 1}, 2);
    node.poll({node.from(2, 2, append(6, 1, {}, 6))});
    // Of its log's past, of what its snapshot took, with entries, and past the end of its log.
    for (const AppendEntries& request :
         {append(5, 1, {1}), append(2, 1, {1, 1}), append(0, 0, {1, 1, 1, 1, 1, 1}),
          append(3, 1, {1, 1, 1, 2, 2})}) {
        auto answer = ask_append(node, 2, 2, request);
        CHECK(answer.body.success);
        CHECK(answer.body.match_index == Index{6});
        CHECK(commit_of(node) == 6);
        CHECK(log_of(node) == Numbers{1, 1});
    }
}

// A leader whose log ends before this commit index would drop a greater acknowledgement.
TEST_CASE("Deviates: a heartbeat before what is committed is acknowledged as far as it reaches") {
    Node node = with_snapshot(4, {1, 1}, 2);
    node.poll({node.from(2, 2, append(6, 1, {}, 6))});
    for (const std::uint64_t index : {2u, 5u}) {
        auto answer = ask_append(node, 2, 2, append(index, 1, {}));
        CHECK(answer.body.success);
        CHECK(answer.body.match_index == Index{index});
    }
}

// ===== Deviation: news of a commit ===============================================================

TEST_CASE("Deviates: an append that only announces a commit gets no response") {
    Node node = with_log({1, 1}, 1);
    AppendEntries news = append(2, 1, {}, 2);
    news.read = AppendEntries::needs_no_response;
    node.poll({node.from(2, 1, news)});
    CHECK(commit_of(node) == 2);
    CHECK(node.sent().empty());
}

// ===== Deviation: one response ===================================================================

TEST_CASE("Deviates: a snapshot is answered as an append is") {
    Node node;
    auto answer = ask<AppendEntriesResponse>(node, 2, 1, snapshot(9, 1, {7}));
    CHECK(answer.body.success);
    CHECK(answer.body.match_index == Index{9});
}
