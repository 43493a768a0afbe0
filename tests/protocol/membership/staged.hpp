// A change of the members waits until its voters can commit, and ends if they make no progress.
#pragma once

#include <doctest/doctest.h>

#include "setup.hpp"

namespace {

/// For this long, replica 1 commits an entry with replica 2 in each heartbeat. Replica 3 responds
/// as often, and acknowledges `gain` more entries each time.
inline void run_beside_a_straggler(MemberNode& node, lr::Duration length, std::uint64_t gain) {
    for (const lr::Time end = node.now + length; node.now < end;) {
        node.machine.pending.push_back({last(node).value, 0});
        node.advance(50ms);
        acknowledge(node, {2});
        const Index match = std::min(node.status().progress.back().match_index + gain, last(node));
        node.poll({node.from(3, 1, AppendEntriesResponse{true, match, {}})});
    }
}

}  // namespace

TEST_CASE("a change waits for a replica that responds but lags") {
    struct Case {
        Ids voters, learners;
        Membership wanted;
    };
    for (const Case& change : {Case{{2}, {3}, of({1, 3})}, Case{{2, 3}, {}, of({1, 3})},
                               Case{{2, 3}, {}, of({1, 3}, {2})}})
        for (std::uint64_t gain : {0u, 1u, 2u}) {
            CAPTURE(text(change.wanted));
            CAPTURE(gain);
            MemberNode node = leading(change.voters, change.learners);
            run_beside_a_straggler(node, 12s, 0);
            ask(node, change.wanted);
            run_beside_a_straggler(node, 7s, gain);
            CHECK(told(node).empty());
            CHECK(node.status().commit_index == last(node));
            CHECK(node.wire.awaited == std::set<std::uint64_t>{3});
            run_beside_a_straggler(node, 8s, gain);
            const Lines lines = told(node);
            REQUIRE_FALSE(lines.empty());
            CHECK(lines.back() == text(change.wanted) + (gain > 1 ? ": applied" : ": overloaded"));
        }
}

TEST_CASE("a voter that lags can be removed at once") {
    MemberNode node = leading();
    run_beside_a_straggler(node, 2s, 0);
    ask(node, of({1, 2}));
    CHECK(told(node) == Lines{"1 2 <- 1 2 3: queued"});
}

TEST_CASE("a voter that is listed twice does not make up for one that is absent") {
    MemberNode node = leading();
    ask(node, of({1, 1, 4}));
    CHECK(told(node) == Lines{"1 2 3 l4: queued"});
}

TEST_CASE("a change that waits for a learner corrects its address") {
    MemberNode node = leading({2}, {4});
    node.advance(400ms);
    Membership wanted = of({1, 4});
    wanted.members.back().address = "corrected";
    ask(node, wanted);
    REQUIRE(node.wire.told.size() == 1);
    CHECK(text(node.wire.told.back().membership) == "1 2 l4");
    CHECK(node.wire.told.back().membership.members.back().address == "corrected");
}

// Deviation: terms of removed replicas.
TEST_CASE("a removed replica that responds with a later term does not depose the leader") {
    MemberNode node = leading();
    ask(node, of({1, 2}));
    for (int round = 0; round < 3; ++round) acknowledge(node, {2});
    REQUIRE(told(node).back() == "1 2: applied");
    node.poll({node.from(3, 2, AppendEntriesResponse{})});
    CHECK(node.status().role == Role::leader);
    node.poll({node.from(2, 2, AppendEntriesResponse{})});
    CHECK(node.status().role == Role::follower);
}
