// Figure 2 of the paper: state, the two RPCs, and the rules for servers.
#pragma once

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "setup.hpp"

// ===== Figure 2, State ===========================================================================

TEST_CASE("Figure 2, State: currentTerm is 0 at first boot and never falls, nor at a restart") {
    Node node;
    CHECK(term_of(node) == 0);
    node.poll({node.from(2, 5, append(0, 0, {}))});
    CHECK(term_of(node) == 5);
    node.poll({node.from(3, 3, append(0, 0, {1})), node.from(3, 4, granted),
               node.from(3, 4, vote(9, 4)), node.from(3, 3, success(0))});
    CHECK(term_of(node) == 5);
    node.restart();
    CHECK(term_of(node) == 5);
    node.poll({node.from(3, 6, vote(0, 0))});
    CHECK(term_of(node) == 6);
}

TEST_CASE("Figure 2, State: votedFor is who got the vote in the current term, or nobody") {
    Node node;
    node.poll();
    CHECK(vote_of(node) == 0);
    node.poll({node.from(2, 1, vote(0, 0))});
    CHECK(vote_of(node) == 2);
    node.poll({node.from(3, 2, append(0, 0, {}))});
    CHECK(term_of(node) == 2);
    CHECK(vote_of(node) == 0);
}

TEST_CASE("Figure 2, State: votedFor outlives a crash") {
    Node node;
    node.poll();
    REQUIRE(is_granted(node, 2, 1, vote(0, 0)));
    node.restart();
    CHECK_FALSE(is_granted(node, 3, 1, vote(0, 0)));
    CHECK(is_granted(node, 2, 1, vote(0, 0)));
}

TEST_CASE("Figure 2, State: a log entry holds a command and its term; the first index is 1") {
    Node node;
    make_leader(node);
    propose(node, 7);
    node.poll();
    CHECK(node.status().first_log_index == Index{1});
    CHECK(node.status().last_log_index == Index{2});
    REQUIRE(log_of(node) == Numbers{1, 1});
    CHECK(std::holds_alternative<lr::Noop>(node.disk.durable.entries[0].command));
    CHECK(std::get<Command>(node.disk.durable.entries[1].command) == Command{7, 7});
    CHECK(take_first_to<AppendEntries>(node, 2).prev_log.index == Index{0});
}

TEST_CASE("Figure 2, State: the log outlives a crash") {
    Node node;
    node.poll({node.from(2, 3, append(0, 0, {1, 1, 3}))});
    node.restart();
    CHECK(node.status().last_log_index == Index{3});
    CHECK(ask_append(node, 2, 3, append(3, 3, {})).body.success);
}

TEST_CASE("Figure 2, State: commitIndex and lastApplied are 0 at first and never fall") {
    Node node;
    CHECK(node.status().commit_index == Index{0});
    CHECK(node.status().last_applied == Index{0});
    node.poll({node.from(2, 1, append(0, 0, {1, 1, 1}, 2))});
    CHECK(node.status().commit_index == Index{2});
    CHECK(node.status().last_applied == Index{2});
    node.poll({node.from(2, 1, append(3, 1, {}, 1)), node.from(2, 1, append(0, 0, {1}, 1))});
    CHECK(node.status().commit_index == Index{2});
    CHECK(node.status().last_applied == Index{2});
}

TEST_CASE("Figure 2, State: commitIndex and lastApplied are volatile") {
    Node node;
    node.poll({node.from(2, 1, append(0, 0, {1, 1}, 2))});
    REQUIRE(node.machine.applied == Numbers{101, 102});
    node.restart();
    node.poll();
    CHECK(commit_of(node) == 0);
    CHECK(node.machine.applied.empty());
    node.poll({node.from(2, 1, append(2, 1, {}, 2))});
    CHECK(node.machine.applied == Numbers{101, 102});
}

TEST_CASE("Figure 2, State: nextIndex begins after the leader's last entry, matchIndex at 0") {
    Node node = with_log({1, 1, 2}, 2);
    make_leader(node);
    for (std::uint64_t peer : Numbers{2, 3}) {
        CHECK(next_of(node, peer) == 4);
        CHECK(match_of(node, peer) == 0);
    }
    AppendEntries first = take_first_to<AppendEntries>(node, 2);
    CHECK(first.prev_log.index == Index{3});
    CHECK(first.prev_log.term == Term{2});
}

TEST_CASE("Figure 2, State: nextIndex and matchIndex are set anew after each election") {
    Node node;
    make_followed_leader(node);
    REQUIRE(match_of(node, 2) == 1);
    REQUIRE(next_of(node, 2) == 2);
    node.poll({node.from(3, 2, append(1, 1, {2, 2}))});
    make_leader(node);
    CHECK(match_of(node, 2) == 0);
    CHECK(next_of(node, 2) == 4);
}

TEST_CASE("Figure 2, State: a vote is durable before it is answered") {
    Node node;
    node.poll();
    SUBCASE("the disk works") {
        REQUIRE(is_granted(node, 2, 1, vote(0, 0)));
        CHECK(node.disk.durable.term == Term{1});
        CHECK(vote_of(node) == 2);
    }
    SUBCASE("the disk fails") {
        node.disk.sync_fails = true;
        node.poll({node.from(2, 1, vote(0, 0))});
        CHECK(node.sent().empty());
    }
}

TEST_CASE("Figure 2, State: entries are durable before they are acknowledged") {
    Node node;
    node.poll();
    SUBCASE("the disk works") {
        REQUIRE(ask_append(node, 2, 1, append(0, 0, {1, 1})).body.success);
        CHECK(log_of(node) == Numbers{1, 1});
    }
    SUBCASE("the disk fails") {
        node.disk.sync_fails = true;
        node.poll({node.from(2, 1, append(0, 0, {1, 1}))});
        CHECK(node.sent().empty());
    }
}

TEST_CASE("Figure 2, State: a term is durable before anything is said in it, a refusal too") {
    Node node = with_log({1}, 1);
    node.poll();
    SUBCASE("the disk works") {
        CHECK_FALSE(ask_append(node, 2, 4, append(3, 3, {})).body.success);
        CHECK(node.disk.durable.term == Term{4});
    }
    SUBCASE("the disk fails") {
        node.disk.sync_fails = true;
        node.poll({node.from(2, 4, append(3, 3, {})), node.from(3, 5, vote(0, 0))});
        CHECK(node.sent().empty());
    }
}

TEST_CASE("Figure 2, State: a candidate's own vote is durable before it asks for others") {
    Node node;
    node.poll();
    node.time_out();
    node.sent();
    SUBCASE("the disk works") {
        node.poll(node.pre_votes());
        CHECK(take<RequestVote>(node).size() == 2);
        CHECK(node.disk.durable.term == Term{1});
        CHECK(vote_of(node) == 1);
    }
    SUBCASE("the disk fails") {
        node.disk.sync_fails = true;
        node.poll(node.pre_votes());
        CHECK(node.sent().empty());
    }
}

// ===== Figure 2, AppendEntries RPC, receiver =====================================================

TEST_CASE("Figure 2, AppendEntries 1: false if term < currentTerm") {
    Node node = with_log({1, 3}, 5, {2, 3}, sharp());
    lr::Time deadline = node.poll();
    node.now += 100ms;
    auto answer = ask_append(node, 2, 4, append(2, 3, {4}, 2));
    CHECK_FALSE(answer.body.success);
    CHECK(answer.to == 2);
    CHECK(answer.term == 5);
    CHECK(log_of(node) == Numbers{1, 3});
    CHECK(commit_of(node) == 0);
    CHECK(leader_of(node) == 0);
    CHECK(node.poll() == deadline);
}

TEST_CASE("Figure 2, AppendEntries 2: false if the log has no entry at prevLogIndex") {
    Node node = with_log({1, 1}, 1);
    auto answer = ask_append(node, 2, 1, append(3, 1, {1}, 4));
    CHECK_FALSE(answer.body.success);
    CHECK(answer.body.match_index == Index{3});
    CHECK(log_of(node) == Numbers{1, 1});
    CHECK(commit_of(node) == 0);
}

TEST_CASE("Figure 2, AppendEntries 2: false if the entry at prevLogIndex is of another term") {
    for (std::uint64_t prev_term : Numbers{1, 3}) {
        CAPTURE(prev_term);
        Node node = with_log({1, 2}, 3);
        auto answer = ask_append(node, 2, 3, append(2, prev_term, {3}, 3));
        CHECK_FALSE(answer.body.success);
        CHECK(log_of(node) == Numbers{1, 2});
        CHECK(commit_of(node) == 0);
    }
}

TEST_CASE("Figure 2, AppendEntries 2: the place before the first entry is in every log") {
    Node node = with_log({1}, 1);
    CHECK(ask_append(node, 2, 1, append(0, 0, {})).body.success);
    CHECK_FALSE(ask_append(node, 2, 1, append(0, 1, {1})).body.success);
}

TEST_CASE("Figure 2, AppendEntries 3: a conflicting entry goes, and all that follow it") {
    Node node = with_log({1, 1, 2, 2, 2}, 2);
    auto answer = ask_append(node, 2, 3, append(1, 1, {1, 3}));
    CHECK(answer.body.success);
    CHECK(answer.body.match_index == Index{3});
    CHECK(log_of(node) == Numbers{1, 1, 3});
    CHECK(node.status().last_log_index == Index{3});
}

TEST_CASE("Figure 2, AppendEntries 3: a conflict with the first of the entries, and of the log") {
    Node node = with_log({1, 1}, 1);
    CHECK(ask_append(node, 2, 2, append(0, 0, {2, 2, 2})).body.success);
    CHECK(log_of(node) == Numbers{2, 2, 2});
}

TEST_CASE("Figure 2, AppendEntries 3: what was replaced is replaced on disk, and in the machine") {
    Node node = with_log({1, 2, 2}, 2);
    node.poll({node.from(2, 3, append(1, 1, {3, 3}, 3))});
    node.restart();
    node.poll({node.from(2, 3, append(3, 3, {}, 3))});
    CHECK(node.machine.applied == Numbers{101, 302, 303});
}

TEST_CASE("Figure 2, AppendEntries 4: new entries are appended, those in the log already are not") {
    Node node = with_log({1, 1}, 1);
    node.poll();
    CHECK(ask_append(node, 2, 1, append(1, 1, {1, 1, 1})).body.match_index == Index{4});
    CHECK(log_of(node) == Numbers{1, 1, 1, 1});
    CHECK(std::get<Command>(node.disk.durable.entries[3].command).id == 104);
    std::size_t calls = node.disk.calls.size();
    CHECK(ask_append(node, 2, 1, append(0, 0, {1, 1, 1, 1})).body.match_index == Index{4});
    CHECK(log_of(node) == Numbers{1, 1, 1, 1});
    CHECK(node.disk.calls.size() == calls);
}

TEST_CASE("Figure 2, AppendEntries 5: commitIndex follows leaderCommit") {
    Node node = with_log({1, 1, 1}, 1);
    node.poll({node.from(2, 1, append(3, 1, {}, 2))});
    CHECK(commit_of(node) == 2);
    node.poll({node.from(2, 1, append(3, 1, {1, 1}, 4))});
    CHECK(commit_of(node) == 4);
}

TEST_CASE("Figure 2, AppendEntries 5: commitIndex does not go beyond the last new entry") {
    Node node;
    node.poll({node.from(2, 1, append(0, 0, {1, 1}, 9))});
    CHECK(commit_of(node) == 2);
    CHECK(node.machine.applied == Numbers{101, 102});
}

// ===== Figure 2, RequestVote RPC, receiver =======================================================

TEST_CASE("Figure 2, RequestVote 1: false if term < currentTerm, however good the log") {
    Node node = with_log({1}, 5);
    node.poll();
    auto answer = ask<RequestVoteResponse>(node, 2, 4, vote(9, 4));
    CHECK_FALSE(answer.body.vote_granted);
    CHECK(answer.term == 5);
    CHECK(vote_of(node) == 0);
    CHECK(is_granted(node, 3, 5, vote(9, 4)));
}

TEST_CASE("Figure 2, RequestVote 2: granted if votedFor is nobody and the log is up to date") {
    Node node = with_log({1}, 1);
    node.poll();
    auto answer = ask<RequestVoteResponse>(node, 2, 2, vote(1, 1));
    CHECK(answer.body.vote_granted);
    CHECK_FALSE(answer.body.pre_vote);
    CHECK(answer.to == 2);
    CHECK(answer.term == 2);
    CHECK(vote_of(node) == 2);
    CHECK(node.disk.durable.term == Term{2});
}

TEST_CASE("Figure 2, RequestVote 2: granted again to the candidate that has the vote") {
    Node node;
    node.poll();
    REQUIRE(is_granted(node, 2, 1, vote(0, 0)));
    CHECK(is_granted(node, 2, 1, vote(0, 0)));
    CHECK(vote_of(node) == 2);
}

TEST_CASE("Figure 2, RequestVote 2: not granted to one whose log is behind; no vote is used up") {
    Node node = with_log({1, 2}, 2);
    node.poll();
    auto answer = ask<RequestVoteResponse>(node, 2, 3, vote(1, 1));
    CHECK_FALSE(answer.body.vote_granted);
    CHECK(answer.term == 3);
    CHECK(vote_of(node) == 0);
    CHECK(is_granted(node, 3, 3, vote(2, 2)));
}

// ===== Figure 2, Rules for servers: all ==========================================================

TEST_CASE("Figure 2, All servers: if commitIndex > lastApplied, log[lastApplied] is applied") {
    Node node = with_log({1, 1, 1}, 1);
    node.poll();
    CHECK(node.machine.applied.empty());
    node.poll({node.from(2, 1, append(3, 1, {}, 1))});
    CHECK(node.machine.applied == Numbers{101});
    node.poll({node.from(2, 1, append(3, 1, {}, 3))});
    CHECK(node.machine.applied == Numbers{101, 102, 103});
    CHECK(node.status().last_applied == Index{3});
    CHECK(node.machine.states_of(103) == std::vector{TransitionState::applied});
}

TEST_CASE("Figure 2, All servers: a higher term in any RPC is adopted, and makes a follower") {
    struct Row {
        std::string name;
        decltype(Message::body) body;
        bool from_leader = false;
    };
    const std::vector<Row> rows{
        {"a request for a vote", vote(0, 0)},
        {"a refused vote", RequestVoteResponse{false, false}},
        {"a refused PreVote", RequestVoteResponse{true, false}},
        {"a granted vote", granted},
        {"an acknowledgement", success(0)},
        {"a refusal of entries", reject(0, 0, 0)},
        {"an append that fits the log", append(0, 0, {}), true},
        {"an append that does not", append(9, 1, {}), true},
        {"a snapshot", snapshot(9, 1, {}), true},
    };
    for (Role role : {Role::follower, Role::pre_candidate, Role::candidate, Role::leader}) {
        for (const Row& row : rows) {
            // A leader does not help to depose itself; see 4.2.3.
            if (role == Role::leader && std::holds_alternative<RequestVote>(row.body)) continue;
            CAPTURE(static_cast<int>(role));
            CAPTURE(row.name);
            Node node;
            node.disk.written.term = Term{1};  // For term 0, see empty_replicas.cpp.
            bring_to(node, role);
            node.poll({node.from(2, 7, row.body)});
            CHECK(role_of(node) == Role::follower);
            CHECK(term_of(node) == 7);
            CHECK(node.disk.durable.term == Term{7});
            // Only what leaders send tells who leads the new term.
            CHECK(leader_of(node) == (row.from_leader ? 2 : 0));
        }
    }
}

TEST_CASE("Figure 2, All servers: a term that was adopted holds against those between") {
    Node node = with_log({1}, 1);
    node.poll({node.from(2, 4, append(1, 1, {4}))});
    CHECK_FALSE(ask_append(node, 3, 3, append(1, 1, {3})).body.success);
    CHECK(log_of(node) == Numbers{1, 4});
    CHECK_FALSE(is_granted(node, 3, 3, vote(9, 3)));
}

// ===== Figure 2, Rules for servers: followers ====================================================

TEST_CASE("Figure 2, Followers: they respond to candidates and leaders, and to nobody else") {
    Node node = with_log({1}, 1);
    node.poll();
    CHECK(ask<RequestVoteResponse>(node, 3, 2, vote(1, 1)).to == 3);
    CHECK(ask_append(node, 2, 2, append(1, 1, {})).to == 2);
    node.poll(
        {node.from(3, 2, granted), node.from(3, 2, success(1)), node.from(3, 2, reject(1, 0, 0))});
    CHECK(node.sent().empty());
    CHECK(role_of(node) == Role::follower);
    CHECK(leader_of(node) == 2);
}

TEST_CASE("Figure 2, Followers: an election timeout without word from a leader ends it") {
    Node node{1, {2, 3}, sharp()};
    node.poll();
    node.advance(499ms);
    CHECK(role_of(node) == Role::follower);
    CHECK(node.sent().empty());
    node.advance(1ms);
    CHECK(role_of(node) == Role::pre_candidate);
    CHECK(take<RequestVote>(node).size() == 2);
}

TEST_CASE("Figure 2, Followers: AppendEntries from the current leader begins the timeout anew") {
    for (std::uint64_t prev : Numbers{0, 5}) {  // Even one that is refused.
        CAPTURE(prev);
        Node node{1, {2, 3}, sharp()};
        node.poll();
        node.now += 400ms;
        node.poll({node.from(2, 1, append(prev, prev == 0 ? 0 : 1, {}))});
        node.advance(499ms);
        CHECK(role_of(node) == Role::follower);
        node.advance(1ms);
        CHECK(role_of(node) == Role::pre_candidate);
    }
}

TEST_CASE("Figure 2, Followers: a piece of a snapshot begins the timeout anew") {
    Node node{1, {2, 3}, sharp()};
    node.poll();
    node.now += 400ms;
    node.poll({node.from(2, 1, InstallSnapshot{position(4, 1), 0, "12345678", false})});
    node.advance(499ms);
    CHECK(role_of(node) == Role::follower);
    node.advance(1ms);
    CHECK(role_of(node) == Role::pre_candidate);
}

TEST_CASE("Figure 2, Followers: to grant a vote begins the timeout anew") {
    Node node{1, {2, 3}, sharp()};
    node.poll();
    node.now += 400ms;
    REQUIRE(is_granted(node, 2, 1, vote(0, 0)));
    node.advance(499ms);
    CHECK(role_of(node) == Role::follower);
    node.advance(1ms);
    CHECK(role_of(node) == Role::pre_candidate);
}

TEST_CASE("Figure 2, Followers: nothing else begins the timeout anew") {
    const std::vector<std::pair<std::uint64_t, decltype(Message::body)>> others{
        {4, append(0, 0, {})},    // Of a leader of the past.
        {4, snapshot(9, 1, {})},  // Of the same.
        {6, vote(0, 0)},          // Refused for its log.
        {5, vote(1, 1)},          // Refused, since the vote is given.
        {4, vote(9, 4)},          // Of the past.
        {6, pre_vote(9, 4)},      // Granted, but no vote.
        {5, granted},
        {6, pre_granted},
        {6, RequestVoteResponse{}},  // It brings a new term.
        {5, success(1)},
        {6, reject(1, 0, 0)},
    };
    for (std::size_t i = 0; i < others.size(); ++i) {
        CAPTURE(i);
        Node node = with_log({1}, 5, {2, 3}, sharp());
        node.disk.written.voted_for = ReplicaId{2};
        lr::Time deadline = node.poll();
        node.now += 400ms;
        node.poll({node.from(3, others[i].first, others[i].second)});
        CHECK(node.poll() == deadline);
        node.advance(100ms);
        CHECK(role_of(node) == Role::pre_candidate);
    }
}

// ===== Figure 2, Rules for servers: candidates ===================================================

TEST_CASE("Figure 2, Candidates: they raise currentTerm, vote for themselves, ask all others") {
    Node node = with_log({1, 2}, 4, {2, 3, 4, 5});
    make_candidate(node);
    CHECK(term_of(node) == 5);
    CHECK(vote_of(node) == 1);
    Numbers asked;
    for (const auto& sent : take<RequestVote>(node)) {
        if (sent.body.pre_vote) continue;
        asked.push_back(sent.to);
        CHECK(sent.term == 5);
        CHECK(sent.body.last_log.index == Index{2});
        CHECK(sent.body.last_log.term == Term{2});
    }
    CHECK(asked == Numbers{2, 3, 4, 5});
}

TEST_CASE("Figure 2, Candidates: they begin their election timeout anew") {
    Node node{1, {2, 3}, sharp()};
    node.poll();
    node.advance(500ms);
    node.now += 400ms;
    node.poll(node.pre_votes());
    REQUIRE(role_of(node) == Role::candidate);
    node.advance(499ms);
    CHECK(role_of(node) == Role::candidate);
    node.advance(1ms);
    CHECK(role_of(node) == Role::pre_candidate);
}

TEST_CASE("Figure 2, Candidates: votes from a majority of all servers make a leader") {
    for (std::uint64_t count = 2; count <= 8; ++count) {
        Numbers others;
        for (std::uint64_t id = 2; id <= count; ++id) others.push_back(id);
        Node node{1, others};
        make_candidate(node);
        std::uint64_t votes = 1;
        for (std::uint64_t id = 2; 2 * votes <= count; ++id, ++votes) {
            CAPTURE(count);
            CAPTURE(votes);
            CHECK(role_of(node) == Role::candidate);
            node.poll({node.from(id, 1, granted)});
        }
        node.poll();
        CHECK(role_of(node) == Role::leader);
        CHECK(leader_of(node) == 1);
    }
}

TEST_CASE("Figure 2, Candidates: AppendEntries from a new leader makes a follower") {
    for (Role role : {Role::pre_candidate, Role::candidate}) {
        Node node = with_log({1}, 1);
        bring_to(node, role);
        std::uint64_t term = term_of(node);
        auto answer = ask_append(node, 2, term, append(1, 1, {term}));
        CHECK(answer.body.success);
        CHECK(role_of(node) == Role::follower);
        CHECK(leader_of(node) == 2);
        CHECK(term_of(node) == term);
        CHECK(log_of(node) == Numbers{1, term});
    }
}

TEST_CASE("Figure 2, Candidates: after another election timeout they begin anew") {
    Node node{1, {2, 3, 4, 5}};
    make_candidate(node);
    node.poll({node.from(2, 1, granted)});
    node.sent();
    node.time_out();
    node.poll({node.from(3, 1, pre_granted), node.from(4, 1, pre_granted)});
    CHECK(role_of(node) == Role::candidate);
    CHECK(term_of(node) == 2);
    CHECK(vote_of(node) == 1);
    CHECK(take<RequestVote>(node).size() == 8);  // Four for each question.
    node.poll({node.from(3, 2, granted)});       // The vote of term 1 counts no more.
    CHECK(role_of(node) == Role::candidate);
}

// ===== Figure 2, Rules for servers: leaders ======================================================

TEST_CASE("Figure 2, Leaders: upon election they send AppendEntries to each server at once") {
    Node node = with_log({1}, 1, {2, 3, 4, 5});
    make_leader(node);
    Numbers told;
    for (const auto& sent : take<AppendEntries>(node)) {
        told.push_back(sent.to);
        CHECK(sent.term == 2);
        CHECK(sent.body.prev_log.index == Index{1});
        CHECK(sent.body.prev_log.term == Term{1});
    }
    CHECK(told == Numbers{2, 3, 4, 5});
}

TEST_CASE("Figure 2, Leaders: heartbeats go on during idle periods") {
    Node node;
    make_followed_leader(node);
    for (int beats = 0; beats < 5; ++beats) {
        node.advance(node.options.heartbeat_timeout - 1ms);
        CHECK(node.sent().empty());
        node.now += 1ms;
        CHECK(node.poll() == node.now + node.options.heartbeat_timeout);
        auto sent = take<AppendEntries>(node);
        REQUIRE(sent.size() == 2);
        CHECK(sent[0].body.entries.empty());
        CHECK(sent[1].body.entries.empty());
        node.poll({node.from(2, 1, success(1))});
        node.sent();
    }
}

TEST_CASE("Figure 2, Leaders: heartbeats go on to who is silent while another keeps them busy") {
    Node node;
    make_leader(node);
    node.poll({node.from(2, 1, success(1))});
    node.sent();
    std::size_t beats = 0;
    for (std::uint64_t id = 2; id <= 21; ++id) {
        node.now += node.options.heartbeat_timeout / 5;
        propose(node, id);
        node.poll();
        node.poll({node.from(2, 1, success(id))});
        beats += take_to<AppendEntries>(node, 3).size();
    }
    CHECK(beats == 4);
}

TEST_CASE("Figure 2, Leaders: a command is appended to the log, and answered once applied") {
    Node node;
    make_followed_leader(node);
    propose(node, 7);
    node.poll();
    CHECK(log_of(node) == Numbers{1, 1});
    CHECK(node.machine.states_of(7) == std::vector{TransitionState::queued});
    CHECK(node.machine.applied.empty());
    node.poll({node.from(3, 1, success(2))});
    CHECK(node.machine.applied == Numbers{7});
    CHECK(node.machine.states_of(7) == std::vector{TransitionState::queued,
                                                   TransitionState::committed,
                                                   TransitionState::applied});
}

TEST_CASE("Figure 2, Leaders: a follower gets the entries from its nextIndex on") {
    Node node = with_log({1, 1, 1, 1}, 1);
    make_leader(node);
    node.sent();
    node.poll({node.from(2, 2, reject(4, 2, 1))});
    CHECK(next_of(node, 2) == 3);
    auto sent = take_to<AppendEntries>(node, 2);
    REQUIRE(sent.size() == 1);
    CHECK(sent[0].prev_log.index == Index{2});
    CHECK(sent[0].prev_log.term == Term{1});
    CHECK(terms_of(sent[0].entries) == Numbers{1, 1, 2});
}

TEST_CASE("Figure 2, Leaders: success raises nextIndex and matchIndex") {
    Node node = with_log({1, 1}, 1);
    make_leader(node);
    node.poll({node.from(2, 2, success(2))});
    CHECK(match_of(node, 2) == 2);
    CHECK(next_of(node, 2) == 4);  // The third is on its way by now.
    node.poll({node.from(2, 2, success(3))});
    CHECK(match_of(node, 2) == 3);
    CHECK(next_of(node, 2) == 4);
    CHECK(match_of(node, 3) == 0);
}

TEST_CASE("Figure 2, Leaders: refused for inconsistency, nextIndex falls and it tries again") {
    Node node = with_log({1, 1, 1}, 1);
    make_leader(node);
    node.sent();
    for (std::uint64_t prev = 3; prev > 0; --prev) {
        CAPTURE(prev);
        node.poll({node.from(2, 2, reject(prev, 9, 9))});  // The hint helps nothing.
        auto sent = take_to<AppendEntries>(node, 2);
        REQUIRE(sent.size() == 1);
        CHECK(sent[0].prev_log.index == Index{prev - 1});
        CHECK(sent[0].entries.size() == 5 - prev);
        CHECK(match_of(node, 2) == 0);
    }
}

TEST_CASE("Figure 2, Leaders: commitIndex is the highest N that a majority matches") {
    // Every order in which the acknowledgements of four followers may differ.
    std::array<std::uint64_t, 4> reached{2, 3, 4, 5};
    do {
        Node node{1, {2, 3, 4, 5}};
        make_leader(node);
        for (std::uint64_t id = 1; id <= 4; ++id) propose(node, id);
        node.poll();
        for (std::uint64_t peer = 2; peer <= 5; ++peer) {
            node.poll({node.from(peer, 1, success(reached[peer - 2]))});
        }
        // The leader has 5, so three have 4.
        CHECK(commit_of(node) == 4);
    } while (std::next_permutation(reached.begin(), reached.end()));
}

TEST_CASE("Figure 2, Leaders: half of the servers commit nothing") {
    for (std::uint64_t count = 2; count <= 8; ++count) {
        Numbers others;
        for (std::uint64_t id = 2; id <= count; ++id) others.push_back(id);
        Node node{1, others};
        make_leader(node);
        std::uint64_t copies = 1;
        for (std::uint64_t id = 2; 2 * copies <= count; ++id, ++copies) {
            CAPTURE(count);
            CAPTURE(copies);
            CHECK(commit_of(node) == 0);
            node.poll({node.from(id, 1, success(1))});
        }
        node.poll();
        CHECK(commit_of(node) == 1);
    }
}

TEST_CASE("Figure 2, Leaders: commitIndex moves to N only if log[N].term is currentTerm") {
    Node node = with_log({1, 1}, 1);
    make_leader(node);
    node.poll({node.from(2, 2, success(2)), node.from(3, 2, success(2))});
    CHECK(commit_of(node) == 0);
    node.poll({node.from(2, 2, success(3))});
    CHECK(commit_of(node) == 3);
}
