// Section 7 of the paper: snapshots.
#pragma once

#include <doctest/doctest.h>

#include <cstdint>

#include "setup.hpp"

// ===== 7 Log compaction ==========================================================================

TEST_CASE("7: each server takes snapshots on its own, of what it applied, and cuts its log") {
    Node node{1, {2, 3}, small_snapshots()};
    node.poll({node.from(2, 4, append(0, 0, {1, 1, 2, 3, 4}, 3))});
    node.poll();
    CHECK(node.status().snapshot.index == Index{3});
    CHECK(node.status().first_log_index == Index{4});
    REQUIRE(node.machine.saved.has_value());
    CHECK(node.machine.saved->last_included.index == Index{3});
    CHECK(node.machine.saved->last_included.term == Term{2});
    CHECK(node.machine.saved->data == data_of({101, 102, 203}));
    CHECK(node.disk.durable.last_included == position(3, 2));
    CHECK(log_of(node) == Numbers{3, 4});
}

TEST_CASE("7: a snapshot covers committed entries only") {
    Node node{1, {2, 3}, small_snapshots()};
    node.poll({node.from(2, 1, append(0, 0, {1, 1, 1, 1}, 1))});
    CHECK(node.status().snapshot.index == Index{0});
    CHECK_FALSE(node.machine.saved.has_value());
}

TEST_CASE("7: the snapshot's last index and term let the next entry pass the consistency check") {
    Node node = with_snapshot(4, {}, 3);
    CHECK_FALSE(ask_append(node, 2, 3, append(4, 2, {3})).body.success);
    CHECK_FALSE(ask_append(node, 2, 3, append(5, 1, {3})).body.success);
    CHECK(log_of(node).empty());
    CHECK(ask_append(node, 2, 3, append(4, 1, {3})).body.match_index == Index{5});
    CHECK(log_of(node) == Numbers{3});
}

TEST_CASE("7: a server restarts from its snapshot and the log, and applies nothing twice") {
    for (std::uint64_t trailing : Numbers{0, 1}) {
        CAPTURE(trailing);
        Options options = small_snapshots();
        options.snapshot_trailing = trailing;
        Node node{1, {2, 3}, options};
        node.poll({node.from(2, 1, append(0, 0, {1, 1, 1, 1}, 3))});
        node.poll();
        node.restart();
        CHECK(node.machine.applied == Numbers{101, 102, 103});
        CHECK(node.status().first_log_index == Index{4 - trailing});
        CHECK(node.status().commit_index == Index{3});
        CHECK(node.status().last_applied == Index{3});
        CHECK(node.status().last_log_index == Index{4});
        node.poll({node.from(2, 1, append(4, 1, {}, 4))});
        CHECK(node.machine.applied == Numbers{101, 102, 103, 104});
    }
}

TEST_CASE("7: the leader sends its snapshot when it discarded the next entry to send") {
    Node node = sending_snapshot();
    make_leader(node);
    node.sent();
    node.poll({node.from(2, 2, reject(5, 4, 1))});
    // The log still has its base: that may do.
    auto probe = take_to<AppendEntries>(node, 2);
    REQUIRE(probe.size() == 1);
    CHECK(probe[0].prev_log.index == Index{4});
    CHECK(probe[0].prev_log.term == Term{1});
    node.poll({node.from(2, 2, reject(4, 0, 0))});
    auto sent = take_one<InstallSnapshot>(node);
    CHECK(sent.to == 2);
    CHECK(sent.term == 2);
    CHECK(sent.body.last_included == position(4, 1));
    CHECK(sent.body.offset == 0);
    CHECK(sent.body.data == data_of({101, 102}));
    CHECK_FALSE(sent.body.done);
}

TEST_CASE("7: a follower whose log ends before the leader's begins is sent the snapshot at once") {
    Node node = sending_snapshot();
    make_leader(node);
    node.sent();
    node.poll({node.from(2, 2, reject(5, 3, 1))});
    CHECK(take_one<InstallSnapshot>(node).body.last_included == position(4, 1));
}

TEST_CASE("7: chunks go in order, each as heartbeat and answer to the one before; then the log") {
    Node node = sending_snapshot();
    begin_to_send(node);
    node.sent();
    node.poll({node.from(2, 2, got(4, 16))});
    auto second = take_one<InstallSnapshot>(node);
    CHECK(second.body.offset == 16);
    CHECK(second.body.data == data_of({103, 104}));
    CHECK(second.body.done);
    node.poll({node.from(2, 2, success(4))});
    auto sent = take_to<AppendEntries>(node, 2);
    REQUIRE(sent.size() == 1);
    CHECK(sent[0].prev_log.index == Index{4});
    CHECK(terms_of(sent[0].entries) == Numbers{1, 2});
    CHECK(match_of(node, 2) == 4);
}

TEST_CASE("7: a chunk that got lost is sent again, one that was answered twice is not") {
    Node node = sending_snapshot();
    begin_to_send(node);
    node.sent();
    node.poll({node.from(2, 2, got(4, 16)), node.from(2, 2, got(4, 16))});
    CHECK(take<InstallSnapshot>(node).size() == 1);
    node.poll({node.from(2, 2, got(4, 16))});
    CHECK(take<InstallSnapshot>(node).empty());
    node.poll({node.from(2, 2, got(4, 16))});  // The answer to a heartbeat.
    CHECK(take<InstallSnapshot>(node).empty());
    node.advance(node.options.heartbeat_timeout);
    node.sent();
    node.poll({node.from(2, 2, got(4, 16))});
    auto again = take_one<InstallSnapshot>(node);
    CHECK(again.body.offset == 16);
    CHECK(again.body.done);
}

TEST_CASE("7: a follower that lags far behind catches up by a snapshot in chunks") {
    Group group(3, small_snapshots());
    group.boot();
    REQUIRE(group.elect(1, {1, 2, 3}));
    Numbers expected;
    for (std::uint64_t id = 1; id <= 9; ++id) {
        propose(group[1], id);
        group.beat(1, {1, 2});
        expected.push_back(id);
    }
    REQUIRE(group[1].status().first_log_index > Index{6});
    CHECK(group[3].machine.applied.empty());
    group.beat(1, {1, 2, 3});
    group.beat(1, {1, 2, 3});
    CHECK(group[3].machine.set_snapshot_calls == 1);
    CHECK(group[3].machine.applied == expected);
    propose(group[1], 10);
    group.beat(1, {1, 3});
    expected.push_back(10);
    CHECK(group[1].machine.applied == expected);
    group.beat(1, {1, 3});
    CHECK(group[3].machine.applied == expected);
}

// ----- Figure 13, InstallSnapshot RPC, receiver --------------------------------------------------

TEST_CASE("Figure 13, 1: answered at once if term < currentTerm") {
    Node node = with_log({1}, 5);
    auto answer = ask<AppendEntriesResponse>(node, 2, 4, snapshot(9, 4, {7, 8}));
    CHECK_FALSE(answer.body.success);
    CHECK(answer.term == 5);
    CHECK(node.machine.applied.empty());
    CHECK(log_of(node) == Numbers{1});
    CHECK(commit_of(node) == 0);
}

TEST_CASE("Figure 13, 2 to 4: chunks are joined by offset, each is answered, and more awaited") {
    Node node = with_log({1}, 1);
    auto first = ask<AppendEntriesResponse>(node, 2, 2, chunk(9, 2, 0, {7}, false));
    CHECK(first.to == 2);
    CHECK(first.term == 2);
    CHECK_FALSE(first.body.success);
    CHECK(first.body.match_index == Index{9});
    CHECK(first.body.snapshot_offset == 8);
    CHECK(node.machine.set_snapshot_calls == 0);
    CHECK(log_of(node) == Numbers{1});
    CHECK(commit_of(node) == 0);
    CHECK(leader_of(node) == 2);
    auto second = ask<AppendEntriesResponse>(node, 2, 2, chunk(9, 2, 8, {8, 9}, false));
    CHECK(second.body.snapshot_offset == 24);
    auto third = ask_append(node, 2, 2, AppendEntries{{Term{2}, Index{9}}, Index{0}, {}});
    CHECK_FALSE(third.body.success);
    CHECK(ask<AppendEntriesResponse>(node, 2, 2, chunk(9, 2, 24, {10}, true)).body.success);
    CHECK(node.machine.applied == Numbers{7, 8, 9, 10});
}

TEST_CASE("Figure 13, 3: a chunk that is not the next is answered with what is there") {
    Node node;
    CHECK(ask<AppendEntriesResponse>(node, 2, 1, chunk(9, 1, 8, {8}, true)).body.snapshot_offset ==
          0);
    CHECK(ask<AppendEntriesResponse>(node, 2, 1, chunk(9, 1, 0, {7}, false)).body.snapshot_offset ==
          8);
    CHECK(ask<AppendEntriesResponse>(node, 2, 1, chunk(9, 1, 0, {7}, false)).body.snapshot_offset ==
          8);
    CHECK(ask<AppendEntriesResponse>(node, 2, 1, chunk(9, 1, 16, {9}, true)).body.snapshot_offset ==
          8);
    CHECK(node.machine.set_snapshot_calls == 0);
    CHECK(ask<AppendEntriesResponse>(node, 2, 1, chunk(9, 1, 8, {8}, true)).body.success);
    CHECK(node.machine.applied == Numbers{7, 8});
}

TEST_CASE("Figure 13, 5: pieces of two snapshots, or of two leaders, are never joined") {
    Node node;
    node.poll({node.from(2, 1, chunk(9, 1, 0, {7}, false))});
    SUBCASE("another snapshot") {
        auto answer = ask<AppendEntriesResponse>(node, 2, 1, chunk(10, 1, 8, {8}, true));
        CHECK(answer.body.match_index == Index{10});
        CHECK(answer.body.snapshot_offset == 0);
    }
    SUBCASE("another leader") {
        auto answer = ask<AppendEntriesResponse>(node, 3, 2, chunk(9, 1, 8, {8}, true));
        CHECK(answer.body.snapshot_offset == 0);
    }
    CHECK(node.machine.set_snapshot_calls == 0);
    CHECK(commit_of(node) == 0);
}

TEST_CASE("Figure 13, 5: a snapshot older than what is there is never taken") {
    Node node = with_snapshot(4, {1, 1}, 1);
    node.poll({node.from(2, 1, append(6, 1, {}, 6))});
    REQUIRE(node.machine.set_snapshot_calls == 1);  // At start.
    for (std::uint64_t index : Numbers{2, 4, 5, 6}) {
        CAPTURE(index);
        auto answer = ask<AppendEntriesResponse>(node, 2, 1, snapshot(index, 1, {7}));
        CHECK(answer.body.success);
        CHECK(answer.body.match_index == Index{6});
        CHECK(commit_of(node) == 6);
        CHECK(log_of(node) == Numbers{1, 1});
        CHECK(node.machine.set_snapshot_calls == 1);
        CHECK(node.machine.applied == Numbers{101, 102, 103, 104, 105, 106});
    }
}

TEST_CASE("Figure 13, 5: a snapshot that contradicts what is committed is never taken") {
    Node node = with_snapshot(4, {1, 1}, 1);
    node.poll({node.from(2, 2, append(6, 1, {}, 6))});
    auto answer = ask<AppendEntriesResponse>(node, 2, 2, snapshot(5, 2, {7}));
    CHECK(answer.body.match_index == Index{6});
    CHECK(commit_of(node) == 6);
    CHECK(log_of(node) == Numbers{1, 1});
    CHECK(node.machine.set_snapshot_calls == 1);
}

TEST_CASE("Figure 13, 6: a log that holds the snapshot's last entry is kept") {
    Node node = with_log({1, 1, 2, 2}, 2);
    auto answer = ask<AppendEntriesResponse>(node, 2, 2, snapshot(3, 2, {101, 102, 203}));
    CHECK(answer.body.success);
    CHECK(answer.body.match_index == Index{3});
    CHECK(log_of(node) == Numbers{1, 1, 2, 2});
    CHECK(commit_of(node) == 3);
    CHECK(node.machine.applied == Numbers{101, 102, 203});
}

TEST_CASE("Figure 13, 7: otherwise the whole log goes, the entries behind the snapshot too") {
    Node node = with_log({1, 1, 1, 1, 1}, 2);
    auto answer = ask<AppendEntriesResponse>(node, 2, 3, snapshot(3, 2, {7, 8, 9}));
    CHECK(answer.body.success);
    CHECK(answer.body.match_index == Index{3});
    CHECK(log_of(node).empty());
    CHECK(node.disk.durable.last_included == position(3, 2));
    CHECK(node.status().last_log_index == Index{3});
    CHECK(node.status().first_log_index == Index{4});
    CHECK_FALSE(ask_append(node, 2, 3, append(5, 1, {})).body.success);
    CHECK(ask_append(node, 2, 3, append(3, 2, {3})).body.match_index == Index{4});
}

TEST_CASE("Figure 13, 8: the state machine is reset to the snapshot") {
    Node node = with_log({1, 1}, 1);
    node.poll({node.from(2, 1, append(2, 1, {}, 2))});
    REQUIRE(node.machine.applied == Numbers{101, 102});
    node.poll({node.from(2, 1, snapshot(5, 1, {7, 8, 9}))});
    CHECK(node.machine.applied == Numbers{7, 8, 9});
    CHECK(node.machine.set_snapshot_calls == 1);
    CHECK(commit_of(node) == 5);
    CHECK(node.status().last_applied == Index{5});
    CHECK(node.status().snapshot.index == Index{5});
    node.poll({node.from(2, 1, append(5, 1, {1}, 6))});
    CHECK(node.machine.applied == Numbers{7, 8, 9, 106});
}

TEST_CASE("Figure 13: a snapshot is durable before it is acknowledged, and outlives a crash") {
    Node node = with_log({1, 1}, 1);
    node.poll();
    SUBCASE("the disk works") {
        REQUIRE(ask<AppendEntriesResponse>(node, 2, 2, snapshot(5, 2, {7})).body.success);
        CHECK(node.disk.durable.last_included == position(5, 2));
        node.restart();
        CHECK(commit_of(node) == 5);
        CHECK(node.machine.applied == Numbers{7});
        CHECK(ask_append(node, 2, 2, append(5, 2, {2})).body.match_index == Index{6});
    }
    SUBCASE("the disk fails") {
        node.disk.sync_fails = true;
        node.poll({node.from(2, 2, snapshot(5, 2, {7}))});
        CHECK(node.sent().empty());
    }
}

TEST_CASE("Figure 13: a process that ended between snapshot and log goes on with the snapshot") {
    Node node = with_log({1, 1, 1, 1, 1}, 2);
    node.machine.saved = {{Term{2}, Index{3}}, data_of({7, 8, 9})};
    node.poll();
    CHECK_FALSE(node.status().fault.has_value());
    CHECK(node.machine.applied == Numbers{7, 8, 9});
    CHECK(node.status().last_log_index == Index{3});
    CHECK(node.disk.durable.last_included == position(3, 2));
    CHECK(log_of(node).empty());
}
