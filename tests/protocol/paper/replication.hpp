// Section 5.3 of the paper: log replication.
#pragma once

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <variant>

#include "setup.hpp"

// ===== 5.3 Log replication =======================================================================

TEST_CASE("5.3: a command is appended, and sent to all others in parallel") {
    Node node{1, {2, 3, 4, 5}};
    make_followed_leader(node);
    propose(node, 7);
    node.poll();
    auto sent = take<AppendEntries>(node);
    REQUIRE(sent.size() == 4);
    for (std::uint64_t i = 0; i < 4; ++i) {
        const AppendEntries& request = sent[i].body;
        CHECK(sent[i].to == i + 2);
        CHECK(sent[i].term == 1);
        CHECK(request.prev_log.index == Index{1});
        CHECK(request.prev_log.term == Term{1});
        REQUIRE(request.entries.size() == 1);
        CHECK(request.entries[0].term == Term{1});
        CHECK(std::get<Command>(request.entries[0].command).id == 7);
    }
    CHECK(log_of(node) == Numbers{1, 1});
}

TEST_CASE("5.3: a follower that is slow or lost a message is asked until it stores all") {
    Group group(3);
    group.boot();
    REQUIRE(group.elect(1, {1, 2, 3}));
    group.beat(1, {1, 2, 3});
    for (std::uint64_t id = 1; id <= 3; ++id) {
        propose(group[1], id);
        group.beat(1, {1, 2});
    }
    CHECK(commit_of(group[1]) == 4);
    CHECK(log_of(group[3]) == Numbers{1});
    group.beat(1, {1, 2, 3});
    CHECK(log_of(group[3]) == Numbers{1, 1, 1, 1});
    CHECK(group[3].machine.applied == Numbers{1, 2, 3});
}

TEST_CASE("5.3: even one message that is lost is noticed, with no new command to tell of it") {
    Node node;
    make_followed_leader(node);
    propose(node, 7);
    node.poll();
    node.sent();
    node.advance(node.options.heartbeat_timeout);
    AppendEntries beat = take_first_to<AppendEntries>(node, 2);
    CHECK(beat.prev_log.index == Index{2});
    node.poll({node.from(2, 1, reject(2, 1, 1))});
    auto again = take_to<AppendEntries>(node, 2);
    REQUIRE(again.size() == 1);
    CHECK(again[0].prev_log.index == Index{1});
    CHECK(again[0].entries.size() == 1);
}

TEST_CASE("5.3: an entry is committed once a majority stores it, and with it all before it") {
    Node node = with_log({1, 1, 2}, 2, {2, 3, 4, 5});
    make_leader(node);
    node.poll({node.from(2, 3, success(4))});
    CHECK(commit_of(node) == 0);
    node.poll({node.from(4, 3, success(4))});
    CHECK(commit_of(node) == 4);
    CHECK(node.machine.applied == Numbers{101, 102, 203});
}

TEST_CASE("5.3: the leader includes its commit index in what it sends, heartbeats too") {
    Node node;
    make_followed_leader(node);
    propose(node, 7);
    node.poll();
    CHECK(take_first_to<AppendEntries>(node, 2).leader_commit == Index{1});
    node.poll({node.from(2, 1, success(2))});
    // Whoever has the entry is told at once.
    CHECK(take_first_to<AppendEntries>(node, 2).leader_commit == Index{2});
    node.advance(node.options.heartbeat_timeout);
    CHECK(take_first_to<AppendEntries>(node, 3).leader_commit == Index{2});
}

TEST_CASE("5.3: a follower applies what it learns is committed, in the order of the log") {
    Node node;
    node.poll({node.from(2, 1, append(0, 0, {1, 1, 1}))});
    CHECK(node.machine.applied.empty());
    node.poll({node.from(2, 1, append(3, 1, {1}, 2))});
    CHECK(node.machine.applied == Numbers{101, 102});
    node.poll({node.from(2, 1, append(4, 1, {}, 4))});
    CHECK(node.machine.applied == Numbers{101, 102, 103, 104});
    node.poll({node.from(2, 1, append(0, 0, {1, 1, 1, 1}, 4))});
    CHECK(node.machine.applied == Numbers{101, 102, 103, 104});
}

TEST_CASE("5.3, Leader Append-Only: a leader never overwrites or deletes its entries") {
    Node node = with_log({1, 1}, 1);
    make_followed_leader(node);
    propose(node, 7);
    node.poll();
    node.sent();
    node.poll({node.from(2, 2, append(0, 0, {2})), node.from(2, 2, append(1, 1, {2, 2}, 3)),
               node.from(2, 2, snapshot(9, 2, {1})), node.from(2, 2, reject(4, 0, 0)),
               node.from(2, 1, append(0, 0, {}))});
    CHECK(role_of(node) == Role::leader);
    CHECK(log_of(node) == Numbers{1, 1, 2, 2});
    CHECK(node.machine.set_snapshot_calls == 0);
}

TEST_CASE("5.3, Log Matching: one entry at an index in a term, and it never moves") {
    Node node;
    make_followed_leader(node);
    for (std::uint64_t id = 1; id <= 5; ++id) {
        propose(node, id);
        node.poll();
        for (std::uint64_t older = 1; older <= id; ++older) {
            const Entry& entry = node.disk.durable.entries[older];
            CHECK(std::get<Command>(entry.command).id == older);
        }
    }
    CHECK(node.status().last_log_index == Index{6});
}

TEST_CASE("5.3, Log Matching: a success means that the logs are equal up to where it says") {
    Node node = with_log({1, 2, 2}, 3);
    CHECK(ask_append(node, 2, 3, append(0, 0, {})).body.match_index == Index{0});
    CHECK(ask_append(node, 2, 3, append(1, 1, {})).body.match_index == Index{1});
    CHECK(ask_append(node, 2, 3, append(0, 0, {1})).body.match_index == Index{1});
    CHECK(ask_append(node, 2, 3, append(1, 1, {2})).body.match_index == Index{2});
    CHECK(ask_append(node, 2, 3, append(3, 2, {3})).body.match_index == Index{4});
}

TEST_CASE("5.3: refusals walk back until the logs meet, then the follower's log is the leader's") {
    Group group(3);
    group.set_log(1, {1, 1, 1, 4, 4}, 4);
    group.set_log(2, {1, 1, 1, 4, 4}, 4);
    group.set_log(3, {1, 2, 2, 2, 3, 3, 3}, 4);
    group.boot();
    REQUIRE(group.elect(1, {1, 2}));
    group.beat(1, {1, 2, 3});
    CHECK(log_of(group[3]) == Numbers{1, 1, 1, 4, 4, 5});
    CHECK(match_of(group[1], 3) == 6);
    CHECK(group[3].machine.applied == group[1].machine.applied);
    CHECK(group[3].machine.applied == Numbers{101, 102, 103, 404, 405});
}

TEST_CASE("5.3: a refusal tells the term of the entry and where to look; one a term is enough") {
    Node node = with_log({1, 1, 1, 2, 2, 2}, 4);
    struct Row {
        std::uint64_t prev, prev_term, hint, hint_term;
    };
    for (const Row& row : {Row{9, 4, 6, 2}, Row{9, 2, 6, 2}, Row{9, 1, 3, 1}, Row{6, 4, 6, 2},
                           Row{5, 1, 3, 1}, Row{2, 3, 2, 1}}) {
        CAPTURE(row.prev);
        CAPTURE(row.prev_term);
        auto answer = ask_append(node, 2, 4, append(row.prev, row.prev_term, {}));
        CHECK_FALSE(answer.body.success);
        CHECK(answer.body.match_index == Index{row.prev});
        CHECK(answer.body.hint == position(row.hint, row.hint_term));
    }
}

TEST_CASE("5.3: the leader skips its entries of terms that the follower cannot have there") {
    struct Row {
        std::uint64_t hint, hint_term, prev;
    };
    for (const Row& row :
         {Row{7, 2, 3}, Row{5, 4, 5}, Row{3, 1, 3}, Row{2, 1, 2}, Row{0, 0, 0}, Row{6, 1, 3}}) {
        CAPTURE(row.hint);
        CAPTURE(row.hint_term);
        Node node = with_log({1, 1, 1, 4, 4, 5, 5, 5}, 5);
        make_leader(node);
        node.sent();
        node.poll({node.from(2, 6, reject(8, row.hint, row.hint_term))});
        auto sent = take_to<AppendEntries>(node, 2);
        REQUIRE(sent.size() == 1);
        CHECK(sent[0].prev_log.index == Index{row.prev});
        CHECK(sent[0].entries.size() == 9 - row.prev);
    }
}

// ----- Figure 7 ----------------------------------------------------------------------------------

namespace {

/// The follower of that log beside the leader of figure 7 and another replica that has its log.
inline void check_figure_7(const Numbers& follower, bool grants, std::size_t refusals_max) {
    const Numbers leader{1, 1, 1, 4, 4, 5, 5, 6, 6, 6};
    Group group(3);
    group.set_log(1, leader, 7);
    group.set_log(2, leader, 7);
    group.set_log(3, follower, 7);
    group.boot();
    CHECK(is_granted(group[3], 1, 8, vote(10, 6)) == grants);
    REQUIRE(group.elect(1, {1, 2}));
    REQUIRE(term_of(group[1]) == 8);
    std::size_t refusals = 0;
    group[1].advance(group[1].options.heartbeat_timeout);
    group.settle({1, 2, 3}, [&](const Message& message) {
        auto* response = std::get_if<AppendEntriesResponse>(&message.body);
        if (response && message.from == ReplicaId{3} && !response->success) ++refusals;
        return true;
    });
    CHECK(refusals <= refusals_max);
    for (Node& node : group.nodes) {
        CHECK(log_of(node) == Numbers{1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 8});
        CHECK(commit_of(node) == 11);
        CHECK(node.machine.applied == Numbers{101, 102, 103, 404, 405, 506, 507, 608, 609, 610});
    }
}

}  // namespace

TEST_CASE("Figure 7 (a): a follower that lacks an entry") {
    check_figure_7({1, 1, 1, 4, 4, 5, 5, 6, 6}, true, 1);
}

TEST_CASE("Figure 7 (b): a follower that lacks entries of several terms") {
    check_figure_7({1, 1, 1, 4}, true, 1);
}

TEST_CASE("Figure 7 (c): a follower with one more entry of the leader's last term") {
    check_figure_7({1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6}, false, 0);
}

TEST_CASE("Figure 7 (d): a follower with entries of a term that the leader never saw") {
    check_figure_7({1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7}, false, 0);
}

TEST_CASE("Figure 7 (e): a follower that lacks entries and has others") {
    check_figure_7({1, 1, 1, 4, 4, 4, 4}, true, 2);
}

TEST_CASE("Figure 7 (f): a follower that has others of two terms") {
    check_figure_7({1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3}, true, 2);
}

TEST_CASE("Figure 7: all of them together, in a cluster of seven") {
    Group group(7);
    group.set_log(1, {1, 1, 1, 4, 4, 5, 5, 6, 6, 6}, 7);
    group.set_log(2, {1, 1, 1, 4, 4, 5, 5, 6, 6}, 6);
    group.set_log(3, {1, 1, 1, 4}, 4);
    group.set_log(4, {1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6}, 6);
    group.set_log(5, {1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7}, 7);
    group.set_log(6, {1, 1, 1, 4, 4, 4, 4}, 4);
    group.set_log(7, {1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3}, 3);
    group.boot();
    const Numbers all{1, 2, 3, 4, 5, 6, 7};
    REQUIRE(group.elect(1, all));
    REQUIRE(term_of(group[1]) == 8);
    group.beat(1, all);
    for (Node& node : group.nodes) {
        CHECK(log_of(node) == Numbers{1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 8});
        CHECK(commit_of(node) == 11);
        CHECK(node.machine.applied == group[1].machine.applied);
    }
}
