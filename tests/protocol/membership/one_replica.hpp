// The rules for memberships, each shown on one replica whose peers the test plays.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "setup.hpp"

// ----- When a membership takes effect ------------------------------------------------------------

TEST_CASE("[PhD 4.1]: a membership is in force as soon as it is appended, committed or not") {
    MemberNode node = leading();
    CHECK(voters(node) == "1 2 3");
    ask(node, of({1, 2, 3, 4}));
    CHECK(voters(node) == "1 2 3 4 <- 1 2 3");
    CHECK(node.status().commit_index == Index{1});
    CHECK(told(node) == Lines{"1 2 3 4 <- 1 2 3: queued"});
    std::set<std::uint64_t> to;
    for (const auto& message : node.sent()) to.insert(message.to.value);
    CHECK(to == std::set<std::uint64_t>{2, 3, 4});  // The new one too, at once.
    MemberNode follower =
        following({2, 3}, {config(1, {members_of({1, 4}), members_of({1, 2, 3})})});
    CHECK(voters(follower) == "1 l2 l3 4 <- 1 2 3");
}

TEST_CASE("[PhD 4.3]: an entry is committed by a majority of each set, whichever is first") {
    // From {1, 2, 3} to {1, 4, 5, 6}.
    struct Row {
        Ids acknowledged;
        bool committed;
    };
    const std::vector<Row> table{
        {{2}, false},       {{2, 3}, false},    {{4, 5}, false},
        {{4, 5, 6}, false}, {{2, 4}, false},    {{2, 4, 5}, true},
        {{3, 5, 6}, true},  {{2, 3, 4}, false}, {{2, 3, 4, 5}, true},
    };
    for (const Row& row : table) {
        CAPTURE(row.acknowledged);
        MemberNode node = leading({2, 3}, {4, 5, 6});
        ask(node, of({1, 4, 5, 6}));
        acknowledge(node, row.acknowledged);
        CHECK((node.status().commit_index == Index{2} || last(node) == Index{3}) == row.committed);
    }
}

TEST_CASE("[PhD 4.3]: a leader is elected by a majority of each set") {
    for (bool pre_vote : {true, false}) {
        for (unsigned grants = 0; grants < 16; ++grants) {  // Of 2, 3, 4 and 5.
            MemberNode node =
                following({2, 3}, {config(1, {members_of({1, 4, 5}), members_of({1, 2, 3})})});
            REQUIRE(campaigns(node));
            auto grant = [&](bool pre, std::uint64_t term, unsigned who) {
                std::vector<MemberWire::Message> votes;
                for (unsigned i = 0; i < 4; ++i) {
                    if ((who >> i & 1) != 0)
                        votes.push_back(node.from(i + 2, term, RequestVoteResponse{pre, true}));
                }
                node.poll(std::move(votes));
                node.poll();
            };
            bool expected = (grants & 3) != 0 && (grants & 12) != 0;
            CAPTURE(grants);
            grant(true, 1, pre_vote ? grants : 15);
            CHECK((node.status().role != Role::pre_candidate) == (!pre_vote || expected));
            if (pre_vote) continue;
            grant(false, 2, grants);
            CHECK((node.status().role == Role::leader) == expected);
        }
    }
}

TEST_CASE("[PhD 4.3]: when the joint membership is committed, the leader goes on by itself") {
    MemberNode node = leading();
    ask(node, of({1, 2, 4}));
    told(node);
    for (int i = 0; i < 5; ++i) node.advance(10ms);
    CHECK(last(node) == Index{2});  // Not before.
    acknowledge(node, {2, 4});
    CHECK(last(node) == Index{3});
    CHECK(voters(node) == "1 2 l3 4");  // 3 is kept until it had word of its removal.
    CHECK(told(node) ==
          Lines{"1 2 4 <- 1 2 3: committed", "1 2 4 <- 1 2 3: applied", "1 2 4: queued"});
    acknowledge(node, {2});
    CHECK(told(node) == Lines{"1 2 4: applied"});
    node.advance(10ms);
    acknowledge(node, {3});
    CHECK(voters(node) == "1 2 4");
}

TEST_CASE(
    "regression: a new leader leaves the joint membership only when that is committed "
    "(camunda#60086)") {
    MemberNode node = following({2, 3}, {config(1, {members_of({1, 4}), members_of({1, 2, 3})})});
    REQUIRE(campaigns(node));
    for (bool pre_vote : {true, false}) {
        for (std::uint64_t id : Ids{2, 4}) {
            node.poll({node.from(id, pre_vote ? 1 : 2, RequestVoteResponse{pre_vote, true})});
        }
        node.poll();
    }
    REQUIRE(node.status().role == Role::leader);
    CHECK(last(node) == Index{2});
    CHECK(voters(node) == "1 l2 l3 4 <- 1 2 3");
    acknowledge(node, {2, 3});
    CHECK(last(node) == Index{2});
    acknowledge(node, {4});
    CHECK(last(node) == Index{3});
    CHECK(voters(node).find("<-") == std::string::npos);
}

TEST_CASE("a leader's first entry says again which membership is in force, with the addresses") {
    MemberNode node(1, {2, 3});
    node.peers = members_of({1, 2, 3}, {4});
    node.elect();
    auto appends = node.sent_of<Append>();
    REQUIRE(!appends.empty());
    REQUIRE(appends[0].entries.size() == 1);
    const auto* said = std::get_if<Membership>(&appends[0].entries[0].command);
    REQUIRE(said != nullptr);
    CHECK(text(*said) == "1 2 3 l4");
    CHECK(said->members[3].address == "at 4");
}

// ----- One at a time -----------------------------------------------------------------------------

TEST_CASE("[PhD 4.1]: the next change is not begun before the last one is committed") {
    MemberNode node = leading({2, 3}, {5});
    ask(node, of({1, 2, 4}, {5}));
    ask(node, of({1, 5}));
    CHECK(node.wire.wanted);  // It was not even taken.
    acknowledge(node, {2, 4});
    CHECK(node.wire.wanted);
    CHECK(text(of({1, 2, 4})) == voters(node).substr(0, 3) + " 4");
    acknowledge(node, {2, 5});
    node.advance(10ms);
    acknowledge(node, {3});
    node.poll();
    CHECK_FALSE(node.wire.wanted);
    CHECK(voters(node) == "1 l2 l4 5 <- 1 2 4");
}

TEST_CASE(
    "regression: a change before an entry of the leader's own term is committed "
    "(Ongaro, 2015)") {
    MemberNode node = following({2, 3}, {config(1, of({1, 2, 3})), command(1, 7)}, 2);
    node.elect();
    REQUIRE(node.status().role == Role::leader);
    ask(node, of({1, 2}));
    CHECK(node.wire.wanted);
    CHECK(last(node) == Index{3});
    acknowledge(node, {2});
    node.poll();
    CHECK_FALSE(node.wire.wanted);
    CHECK(voters(node) == "1 2 l3 <- 1 2 3");
}

TEST_CASE("a change is refused with the reason, and changes nothing") {
    MemberNode node = leading();
    for (const Membership& bad : {of({}), of({}, {1, 2, 3}), of({}, {1, 1})}) {
        ask(node, bad);
        CHECK(told(node) == Lines{text(bad) + ": malformed"});
        CHECK(last(node) == Index{1});
        CHECK(voters(node) == "1 2 3");
    }
    MemberNode follower = following({2, 3}, {});
    told(follower);
    ask(follower, of({1}));
    CHECK(told(follower) == Lines{"1: not leader"});
    CHECK(voters(follower) == "1 2 3");
    // What goes out is for the library to know.
    ask(node, {members_of({1, 2}), members_of({1, 8})});
    CHECK(voters(node) == "1 2 l3 <- 1 2 3");
}

TEST_CASE("whoever is named twice in a change is one member, and has a vote if either has") {
    MemberNode node = leading({2, 3}, {4, 5});
    ask(node, of({1, 4, 4, 5}, {4, 5, 6, 6}));
    CHECK(voters(node) == "1 l2 l3 4 5 l6 <- 1 2 3");
    acknowledge(node, {2});
    CHECK(node.status().commit_index == Index{1});
    acknowledge(node, {2, 4});  // Of 1 2 3 and of 1 4 5 two each.
    CHECK(node.status().commit_index == Index{2});
}

TEST_CASE(
    "a change waits for a transfer, and its leader does not leave the joint membership then") {
    MemberNode node = leading();
    ask(node, of({1, 2, 4}));
    node.wire.transfer_to = ReplicaId{3};  // Going out: it cannot lead.
    node.poll();
    CHECK(node.sent_of<TimeoutNow>().empty());
    node.machine.pending = {{7, 7}};
    node.poll();
    CHECK(node.machine.states_of(7) == std::vector{TransitionState::queued});
    node.wire.transfer_to = ReplicaId{2};
    node.poll();
    acknowledge(node, {3, 4});
    CHECK(node.status().commit_index == Index{3});
    CHECK(last(node) == Index{3});
    node.now += node.options.election_timeout_range.max - 1ms;
    node.poll({node.from(3, 1, AppendEntriesResponse{true, Index{3}, {}}),
               node.from(4, 1, AppendEntriesResponse{true, Index{3}, {}})});
    node.advance(1ms);  // The transfer ends.
    node.poll();
    CHECK(last(node) == Index{4});
    MemberNode busy = leading();
    busy.wire.transfer_to = ReplicaId{2};
    busy.poll();
    ask(busy, of({1, 2}));
    CHECK(busy.wire.wanted);
}

// ----- What happens to a change ------------------------------------------------------------------

TEST_CASE(
    "[PhD 4.1]: a membership that is cut off is in force no more; who asked hears for certain") {
    MemberNode node = leading({2, 3}, {4, 5});
    ask(node, of({1, 4, 5}));
    told(node);
    SUBCASE("and that of before is again") {
        node.poll({node.from(2, 2, Append{{Term{1}, Index{1}}, {}, {command(2, 7)}})});
        CHECK(voters(node).substr(0, 5) == "1 2 3");
        CHECK(voters(node).find("<-") == std::string::npos);
        // Until a later term commits, the entry may come back from a third replica.
        CHECK(told(node) == Lines{"1 2 3 l4 l5: queued"});
        node.poll({node.from(2, 2, Append{{Term{2}, Index{2}}, Index{2}, {}})});
        CHECK(told(node) == Lines{"1 4 5 <- 1 2 3 l4 l5: abandoned"});
    }
    SUBCASE("and another is, of the same message") {
        node.poll(
            {node.from(2, 2, Append{{Term{1}, Index{1}}, Index{2}, {config(2, of({1, 2}))}})});
        CHECK(voters(node) == "1 2");
        auto lines = told(node);
        CHECK(std::count(lines.begin(), lines.end(), "1 4 5 <- 1 2 3 l4 l5: abandoned") == 1);
        CHECK(std::count(lines.begin(), lines.end(), "1 2: applied") == 1);
    }
    SUBCASE("and it is not, where another leader goes on with it") {
        node.poll({node.from(
            4, 2,
            Append{{Term{1}, Index{2}},
                   Index{3},
                   {config(2, {members_of({1, 4, 5}), members_of({1, 2, 3}, {4, 5})})}})});
        CHECK(told(node) == Lines{"1 4 5 <- 1 2 3 l4 l5: queued", "1 4 5 <- 1 2 3 l4 l5: committed",
                                  "1 4 5 <- 1 2 3 l4 l5: applied",
                                  "1 4 5 <- 1 2 3 l4 l5: applied"});
    }
    SUBCASE("and if a snapshot covers it, nobody here knows") {
        node.poll({node.from(2, 2, Install{{Term{2}, Index{9}}, 0, "", true, {}, of({1, 2})})});
        CHECK(told(node) == Lines{"1 4 5 <- 1 2 3 l4 l5: unknown", "1 2: queued"});
    }
    SUBCASE("and after a fault neither") {
        node.disk.sync_fails = true;
        node.machine.pending = {{7, 7}};
        node.poll();
        CHECK(node.status().fault);
        CHECK(told(node) == Lines{"1 4 5 <- 1 2 3 l4 l5: unknown"});
    }
}

TEST_CASE("regression: a snapshot replaces the membership (openraft#1808)") {
    MemberNode node = following({2, 3}, {config(1, of({1, 2, 3})), config(1, of({1, 2, 3, 4}))}, 1);
    CHECK(voters(node) == "1 2 3 4");
    told(node);
    node.poll({node.from(2, 1, Install{{Term{1}, Index{5}}, 0, "", true, {}, of({1, 6})})});
    CHECK(told(node).back() == "1 6: queued");
    std::string now = voters(node);
    CHECK(now.find("6") != std::string::npos);
    for (const char* gone : {" 2", " 3", " 4"}) CHECK(now.find(gone) == std::string::npos);
    node.restart();
    CHECK(voters(node) == "1 6");
}

TEST_CASE("a snapshot says who the members are as of its last entry, though others are in force") {
    MemberNode node(1, {2, 3}, {.snapshot_delta = 2, .snapshot_trailing = 0});
    node.peers.push_back(members_of({}, {4}).front());
    node.restart();
    node.elect();
    node.machine.pending = {{7, 7}};
    node.poll();
    acknowledge(node, {4});
    acknowledge(node, {2});  // Now it may begin a change,
    REQUIRE(node.machine.saved->last_included.index == Index{2});
    node.machine.pending = {{8, 8}, {9, 9}};
    node.poll();
    ask(node, of({1, 4}));
    REQUIRE(last(node) == Index{5});
    node.poll({node.from(2, 1, AppendEntriesResponse{true, Index{4}, {}})});  // ... not committed
    node.poll();
    CHECK(voters(node) == "1 l2 l3 4 <- 1 2 3");
    CHECK(node.status().commit_index == Index{2});  // ... and so nothing of before, either.
    node.poll({node.from(4, 1, AppendEntriesResponse{true, Index{4}, {}})});
    node.poll();
    CHECK(node.machine.saved->last_included.index == Index{4});
    CHECK(text(node.machine.saved->membership) == "1 2 3 l4");
    node.restart();
    CHECK(voters(node) == "1 l2 l3 4 <- 1 2 3");
}

TEST_CASE("a follower that needs a snapshot gets the members as of its last entry with it") {
    MemberNode node(1, {2, 3}, {.snapshot_delta = 2, .snapshot_trailing = 0});
    node.elect();
    acknowledge(node, {2, 3});
    ask(node, of({1, 2, 3, 4}));
    node.machine.pending = {{7, 7}};
    node.poll();
    REQUIRE_FALSE(node.machine.saved);
    acknowledge(node, {2, 4});  // Joint and command; what follows is not committed yet.
    REQUIRE(node.machine.saved);
    CHECK(node.machine.saved->last_included.index == Index{3});
    CHECK(text(node.machine.saved->membership) == "1 2 3 4 <- 1 2 3");
    CHECK(voters(node) == "1 2 3 4");
    // A follower that needs it gets it so.
    node.sent();
    node.poll({node.from(3, 1, AppendEntriesResponse{false, Index{3}, {Term{1}, Index{1}}})});
    auto chunks = node.sent_of<Install>();
    REQUIRE_FALSE(chunks.empty());
    CHECK(text(chunks[0].membership) == "1 2 3 4 <- 1 2 3");
}

TEST_CASE("after a restart the same membership is in force, wherever it was kept") {
    SUBCASE("in the log, not committed") {
        MemberNode node = leading();
        ask(node, of({1, 4}));
        std::string before = voters(node);
        node.restart();
        CHECK(voters(node) == before);
    }
    SUBCASE("in what the constructor is given") {
        MemberNode node(1, {2, 3});
        node.poll();
        node.restart();
        CHECK(voters(node) == "1 2 3");
    }
    SUBCASE("in the snapshot, its entry gone from the log") {
        MemberNode node(1, {2, 3}, {.snapshot_delta = 1, .snapshot_trailing = 0});
        node.elect();
        acknowledge(node, {2, 3});
        ask(node, of({1, 2, 4}));
        acknowledge(node, {2, 4});
        acknowledge(node, {2, 4});
        REQUIRE(node.status().first_log_index == Index{4});
        node.machine.pending = {{7, 7}};
        node.poll();
        node.peers = members_of({8, 9});  // Of no effect any more.
        node.restart();
        CHECK(voters(node) == "1 2 4");
    }
    SUBCASE("in the snapshot, the process having ended before the log was cut") {
        MemberNode node = following({2, 3}, {config(1, of({1, 2, 3})), command(1, 7)}, 1);
        node.machine.saved = {{Term{1}, Index{9}}, "", of({1, 6, 7})};
        node.restart();
        CHECK(voters(node).substr(0, 1) == "1");
        CHECK(told(node).back() == "1 6 7: queued");
        CHECK(node.status().last_log_index == Index{9});
    }
    SUBCASE("behind the snapshot, with older ones before it that the log still has") {
        MemberNode node(1, {2, 3}, {.snapshot_delta = 3, .snapshot_trailing = 10});
        node.elect();
        acknowledge(node, {2, 3});
        ask(node, of({1, 2, 4}));
        acknowledge(node, {2, 4});
        acknowledge(node, {2, 4});
        REQUIRE(node.machine.saved);
        node.restart();
        REQUIRE(node.status().first_log_index == Index{1});
        CHECK(node.status().commit_index == Index{3});
        CHECK(told(node).back() == "1 2 4: queued");
    }
}

// ----- Who may lead, and who may not -------------------------------------------------------------

TEST_CASE("a newcomer waits to be added: it asks for no votes, however long") {
    MemberNode node(4, {});
    node.poll();
    for (int i = 0; i < 20; ++i) CHECK_FALSE(campaigns(node));
    CHECK(node.status().role == Role::follower);
    CHECK(node.status().term == Term{});
    // It takes what a leader says that it never heard of.
    node.poll(
        {node.from(2, 1, Append{{}, {}, {config(1, {members_of({2, 4}), members_of({2})})}})});
    auto answers = node.sent_of<AppendEntriesResponse>();
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].success);
    CHECK(node.status().leader == ReplicaId{2});
    CHECK(campaigns(node));
}

TEST_CASE("a cluster begins with the peers, or as it is told, or of itself alone") {
    MemberNode one(1, {1});
    one.elect();
    CHECK(one.status().role == Role::leader);
    CHECK(one.status().commit_index == Index{1});
    MemberNode told_so(1, {});
    told_so.peers = members_of({1}, {2});
    told_so.elect();
    CHECK(told_so.status().role == Role::leader);
    CHECK(voters(told_so) == "1 l2");
    MemberNode other(3, {});
    other.peers = members_of({1, 2});  // It is none of them.
    other.poll();
    CHECK_FALSE(campaigns(other));
    MemberNode voiceless(1, {});
    voiceless.peers = members_of({}, {1, 2});  // Where nobody votes, nobody is elected.
    voiceless.poll();
    CHECK_FALSE(campaigns(voiceless));
    MemberNode twice(1, {});
    twice.peers = members_of({1, 1, 2}, {2, 3, 3});
    twice.elect();
    CHECK(voters(twice) == "1 2 l3");
}

TEST_CASE("[PhD 4.2.1]: a learner is sent everything, and neither counts nor campaigns") {
    MemberNode node = leading();
    ask(node, of({1, 2, 3}, {4}));
    acknowledge(node, {2, 3});
    acknowledge(node, {2, 3});
    CHECK(voters(node) == "1 2 3 l4");
    node.sent();
    node.machine.pending = {{7, 7}};
    node.poll();
    std::set<std::uint64_t> to;
    for (const auto& message : node.sent()) to.insert(message.to.value);
    CHECK(to.contains(2));
    Index commit = node.status().commit_index;
    acknowledge(node, {4});
    acknowledge(node, {4});
    CHECK(node.status().commit_index == commit);
    CHECK(node.sent_of<Append>().size() > 0);
    // Nor does it count as the majority that a leader must hear.
    while (node.status().role == Role::leader && node.now < lr::Time{} + 10s) {
        node.advance(50ms);
        node.poll({node.from(4, 1, AppendEntriesResponse{true, Index{}, {}})});
    }
    CHECK(node.status().role == Role::follower);
    MemberNode learner = following({2, 3}, {config(1, of({2, 3}, {1}))}, 1);
    CHECK_FALSE(campaigns(learner));
    learner.poll({learner.from(2, 1, Append{{Term{1}, Index{1}}, {}, {}})});
    learner.poll({learner.from(2, 1, TimeoutNow{})});
    CHECK(learner.status().role == Role::follower);
    CHECK(learner.sent_of<RequestVote>().empty());
}

TEST_CASE(
    "regression: a learner answers requests for votes, since it may have been promoted "
    "(etcd#10998)") {
    MemberNode node = following({2, 3}, {config(1, of({2, 3}, {1}))});
    node.advance(node.options.election_timeout_range.max);
    node.sent();
    node.poll({node.from(3, 2, RequestVote{false, {Term{1}, Index{2}}, false})});
    auto votes = node.sent_of<RequestVoteResponse>();
    REQUIRE(votes.size() == 1);
    CHECK(votes[0].vote_granted);
    CHECK(node.disk.durable.voted_for == ReplicaId{3});
}

TEST_CASE("[PhD 4.1]: a vote is given to a candidate that the voter does not know") {
    MemberNode node = following({2, 3}, {config(1, of({1, 2, 3}))});
    node.advance(node.options.election_timeout_range.max);
    node.sent();
    node.poll({node.from(9, 2, RequestVote{false, {Term{1}, Index{5}}, false})});
    auto votes = node.sent_of<RequestVoteResponse>();
    REQUIRE(votes.size() == 1);
    CHECK(votes[0].vote_granted);
}

TEST_CASE("what is no member has nothing to say: its votes and answers count for nothing") {
    MemberNode node(1, {2, 3, 4});
    node.disk.written.term = Term{1};  // In term 0, it would wait for all voters.
    node.poll();
    node.time_out();
    node.poll({node.from(8, 1, RequestVoteResponse{true, true}),
               node.from(9, 1, RequestVoteResponse{true, true})});
    CHECK(node.status().role == Role::pre_candidate);
    MemberNode leader = leading();
    leader.machine.pending = {{7, 7}};
    leader.poll();
    std::uint64_t dropped = leader.status().counters.dropped;
    leader.poll({leader.from(8, 1, AppendEntriesResponse{true, Index{2}, {}}),
                 leader.from(9, 1, AppendEntriesResponse{true, Index{2}, {}}),
                 leader.from(9, 5, AppendEntriesResponse{})});  // Not even its term.
    CHECK(leader.status().commit_index == Index{1});
    CHECK(leader.status().role == Role::leader);
    CHECK(leader.status().term == Term{1});
    CHECK(leader.status().counters.dropped == dropped + 3);
}

// Deviation: candidates without a vote.
TEST_CASE("[PhD 4.2.2]: who had a vote in anything after what is committed may campaign") {
    // In force is a membership without it, that is not committed.
    ConfigEntry with = config(1, of({1, 2, 3}));
    ConfigEntry joint = config(1, {members_of({2, 3}), members_of({1, 2, 3})});
    ConfigEntry without = config(1, of({2, 3}));
    struct Row {
        std::vector<ConfigEntry> entries;
        std::uint64_t commit;
        bool may;
    };
    const std::vector<Row> table{
        {{with, joint}, 0, true},
        {{with, joint}, 2, true},  // By what goes out.
        {{with, joint, without}, 0, true},
        {{with, joint, without}, 1, true},
        {{with, joint, without}, 2, true},
        {{with, joint, without}, 3, false},
        {{with, joint, without, without}, 3, false},
        {{without}, 0, true},  // By what it was constructed with.
        {{without}, 1, false},
    };
    for (const Row& row : table) {
        CAPTURE(row.entries.size());
        CAPTURE(row.commit);
        MemberNode node = following({2, 3}, row.entries, row.commit);
        CHECK(campaigns(node) == row.may);
        // The commit index is volatile: after a restart it knows less, and must not do less.
        node.restart();
        node.poll();
        CHECK(campaigns(node));
    }
    MemberNode node = following({2, 3}, {with, joint, without}, 3);
    node.poll({node.from(2, 1, TimeoutNow{})});
    CHECK(node.status().role == Role::follower);
}

TEST_CASE(
    "regression: a learner stood for election once a vote that it was to get was rolled back") {
    ConfigEntry learns = config(1, of({1, 2}, {4}));
    ConfigEntry votes = config(1, {members_of({1, 2, 4}), members_of({1, 2}, {4})});
    MemberNode node(4, {});
    node.poll();
    node.poll({node.from(1, 1, Append{{}, {}, {learns, votes}})});
    REQUIRE(voters(node) == "4 1 2 <- 1 2");
    node.poll({node.from(2, 2, Append{{Term{1}, Index{1}}, {}, {config(2, of({1, 2}, {4}))}})});
    REQUIRE(voters(node) == "l4 1 2");
    CHECK_FALSE(campaigns(node));
    node.restart();
    node.poll();
    CHECK_FALSE(campaigns(node));
}

TEST_CASE(
    "regression: nobody could win where a learner's log is the latest and its vote is needed") {
    // Replica 4 has it for a voter, in a change that a later leader began to overrule, and for that
    // the learner has seen more.
    MemberNode node(2, {});
    node.poll();
    node.poll({node.from(3, 1, Append{{}, {}, {config(1, of({3, 4}, {2})), command(1, 7)}})});
    CHECK_FALSE(campaigns(node));
    node.sent();
    node.poll({node.from(4, 1, RequestVote{true, {Term{1}, Index{2}}})});
    CHECK_FALSE(campaigns(node));  // That one can win.
    node.poll({node.from(4, 1, RequestVote{true, {Term{1}, Index{1}}})});
    auto answers = node.sent_of<RequestVoteResponse>();
    REQUIRE(!answers.empty());
    CHECK_FALSE(answers.back().vote_granted);
    node.poll({node.from(3, 1, Append{{Term{1}, Index{2}}, {}, {}})});
    CHECK_FALSE(campaigns(node));  // Somebody led since.
    node.poll({node.from(4, 1, RequestVote{true, {Term{1}, Index{1}}})});
    CHECK(campaigns(node));
    node.poll({node.from(3, 1, RequestVoteResponse{true, true})});  // It does not count itself.
    CHECK(node.status().role == Role::pre_candidate);
    // Any leader puts an end to that.
    node.poll({node.from(3, 1, Append{{Term{1}, Index{2}}, {}, {}})});
    CHECK_FALSE(campaigns(node));
}

TEST_CASE("a late request of its own term does not keep a removed leader from handing over") {
    MemberNode node = leading();
    ask(node, of({2, 3}));
    node.poll({node.from(2, 1, AppendEntriesResponse{true, Index{2}, {}}),
               node.from(3, 1, AppendEntriesResponse{true, Index{2}, {}})});
    REQUIRE(last(node) == Index{3});
    node.poll();
    node.sent();
    node.poll({node.from(2, 1, RequestVote{false, {}, true})});
    acknowledge(node, {2, 3});
    node.poll();
    CHECK(node.sent_of<TimeoutNow>().size() == 1);
}

TEST_CASE("whoever knows that it was removed waits, though one asks that does not know it") {
    ConfigEntry with = config(1, of({1, 2, 3}));
    ConfigEntry goes = config(1, {members_of({2, 3}), members_of({1, 2, 3})});
    ConfigEntry without = config(1, of({2, 3}));
    auto asked = [](MemberNode& node) {
        node.time_out();
        node.poll({node.from(3, 1, RequestVote{true, {Term{1}, Index{2}}})});
    };
    MemberNode knows = following({2, 3}, {with, goes, without}, 3);
    asked(knows);
    CHECK_FALSE(campaigns(knows));
    // It stands as long as it does not know it.
    MemberNode hears = following({2, 3}, {with, goes, without}, 2);
    asked(hears);
    REQUIRE(campaigns(hears));
    hears.poll({hears.from(2, 1, Append{{Term{1}, Index{3}}, Index{3}, {}})});
    CHECK_FALSE(campaigns(hears));
}

TEST_CASE(
    "who was a member long ago has nothing to say to a new leader, and is not sent anything") {
    ConfigEntry joint = config(1, {members_of({1, 2}), members_of({1, 2, 3})});
    MemberNode node = following({2, 3}, {config(1, of({1, 2, 3})), joint, config(1, of({1, 2}))});
    REQUIRE(campaigns(node));
    node.poll({node.from(2, 1, RequestVoteResponse{true, true})});
    node.poll();
    node.sent();
    node.poll({node.from(2, 2, RequestVoteResponse{false, true})});
    REQUIRE(node.status().role == Role::leader);
    for (const auto& message : node.sent()) CHECK(message.to == ReplicaId{2});
    node.poll({node.from(3, 7, AppendEntriesResponse{})});
    CHECK(node.status().role == Role::leader);
}

TEST_CASE("a follower that only gets snapshots does not remember all who ever were members") {
    MemberNode node(1, {2});
    node.poll();
    for (std::uint64_t k = 1; k <= 20; ++k) {
        Install install{{Term{1}, Index{k * 10}}, 0, "0", true, {}, of({1, 2, 100 + k})};
        node.poll({node.from(2, 1, install)});
        CHECK(node.status().progress.size() == 3);
    }
}

TEST_CASE("a candidate asks those who have a vote, and no others") {
    MemberNode node(1, {});
    node.peers = members_of({1, 2}, {3});
    node.poll();
    node.time_out();
    node.poll();
    std::vector<std::uint64_t> asked;
    for (const auto& message : node.sent()) asked.push_back(message.to.value);
    CHECK(asked == std::vector<std::uint64_t>{2});
}

TEST_CASE("[PhD 4.2.2]: whoever is to come back, and then is not, may campaign as before") {
    ConfigEntry with = config(1, of({1, 2, 3}));
    ConfigEntry goes = config(1, {members_of({2, 3}), members_of({1, 2, 3})});
    ConfigEntry without = config(1, of({2, 3}));
    ConfigEntry comes = config(1, {members_of({1, 2, 3}), members_of({2, 3})});
    for (std::uint64_t commit = 0; commit < 4; ++commit) {
        CAPTURE(commit);
        MemberNode node = following({2, 3}, {with, goes, without, comes}, commit);
        node.poll({node.from(2, 2, Append{{Term{1}, Index{3}}, {}, {config(2, of({2, 3}))}})});
        CHECK(campaigns(node) == (commit < 3));
    }
}

TEST_CASE("[PhD 4.2.2]: a candidate that is no member does not count its own vote") {
    MemberNode node = following({2, 3}, {config(1, of({2, 3}))});
    REQUIRE(campaigns(node));
    node.poll({node.from(2, 1, RequestVoteResponse{true, true})});
    CHECK(node.status().role == Role::pre_candidate);
    node.poll({node.from(3, 1, RequestVoteResponse{true, true})});
    CHECK(node.status().role == Role::candidate);
}

TEST_CASE(
    "[PhD 4.2.2]: a leader that is removed leads until that is committed, not counting itself") {
    // The joint membership is committed at index 2. The new one, without the leader, is at 3.
    MemberNode node = leading();
    ask(node, of({2, 3, 4}));
    acknowledge(node, {2, 3, 4});
    CHECK(voters(node) == "l1 2 3 4");
    CHECK(node.status().commit_index == Index{2});
    acknowledge(node, {2});
    CHECK(node.status().commit_index == Index{2});  // It and 2 are no majority.
    // For five seconds all respond, but none acknowledges more.
    for (int i = 0; i < 100; ++i) {
        node.advance(50ms);
        for (std::uint64_t id : Ids{2, 3, 4})
            node.poll({node.from(id, 1, AppendEntriesResponse{true, Index{2}, {}})});
    }
    CHECK(node.status().role == Role::leader);
    // It still takes a transition, at index 4. In each case below its removal is then committed.
    node.machine.pending = {{7, 7}};
    node.poll();
    node.sent();
    SUBCASE("then the one takes over that has most") {
        node.poll({node.from(2, 1, AppendEntriesResponse{true, Index{3}, {}}),
                   node.from(3, 1, AppendEntriesResponse{true, Index{4}, {}})});
        for (int i = 0; i < 3; ++i) node.poll();
        CHECK(node.status().commit_index == Index{3});
        CHECK(node.sent_of<TimeoutNow>().empty());  // It may never hear of its last entry, then.
        node.poll({node.from(4, 1, AppendEntriesResponse{true, Index{4}, {}})});
        for (int i = 0; i < 3; ++i) node.poll();
        CHECK(node.status().commit_index == Index{4});
        std::vector<std::uint64_t> leads;
        for (const auto& message : node.sent()) {
            if (std::holds_alternative<TimeoutNow>(message.body)) leads.push_back(message.to.value);
        }
        REQUIRE_FALSE(leads.empty());
        CHECK(leads.front() == 3);
        node.poll({node.from(3, 2, RequestVote{false, {Term{1}, Index{4}}, true})});
        CHECK(node.status().role == Role::follower);
        CHECK(node.sent_of<RequestVoteResponse>().at(0).vote_granted);
        CHECK_FALSE(campaigns(node));
    }
    SUBCASE("and until one has everything, it takes no more") {
        node.poll({node.from(2, 1, AppendEntriesResponse{true, Index{3}, {}}),
                   node.from(3, 1, AppendEntriesResponse{true, Index{3}, {}})});
        REQUIRE(node.status().commit_index == Index{3});
        node.machine.pending = {{8, 8}};
        node.poll();
        CHECK(node.machine.pending.size() == 1);
        CHECK(node.sent_of<TimeoutNow>().empty());
    }
    SUBCASE("and it begins no further change") {
        node.wire.told.clear();
        node.wire.wanted = of({1, 2, 3, 4});
        acknowledge(node, {2, 3});
        acknowledge(node, {2, 3});
        node.poll();
        REQUIRE(node.status().commit_index == Index{4});
        CHECK(voters(node) == "l1 2 3 4");
        REQUIRE_FALSE(node.wire.told.empty());
        CHECK(node.wire.told.back().state == TransitionState::abandoned_not_leader);
        CHECK(text(node.wire.told.back().membership) == "1 2 3 4");
    }
    SUBCASE("and if nobody does, it stands down within an election timeout") {
        acknowledge(node, {2, 3});
        acknowledge(node, {2, 3});
        lr::Time committed = node.now;
        while (node.status().role == Role::leader && node.now < committed + 10s) {
            node.advance(10ms);
            node.poll({node.from(2, 1, AppendEntriesResponse{true, Index{4}, {}}),
                       node.from(3, 1, AppendEntriesResponse{true, Index{4}, {}})});
        }
        CHECK(node.now <= committed + node.options.election_timeout_range.max);
        CHECK_FALSE(campaigns(node));
    }
}

TEST_CASE("a leader that becomes a learner makes way in the same way") {
    MemberNode node = leading();
    ask(node, of({2, 3}, {1}));
    acknowledge(node, {2, 3});
    node.sent();
    acknowledge(node, {2, 3});
    node.machine.pending = {{7, 7}};
    for (int i = 0; i < 3; ++i) node.advance(50ms);
    std::set<std::uint64_t> heirs;
    for (const auto& message : node.sent())
        if (std::holds_alternative<TimeoutNow>(message.body)) heirs.insert(message.to.value);
    CHECK(heirs == std::set<std::uint64_t>{2});  // Both have everything; two would split the votes.
    CHECK(node.machine.pending.size() == 1);     // It waits for whoever leads next.
    node.poll({node.from(2, 2, Append{{Term{1}, Index{3}}, Index{3}, {}})});
    CHECK(node.status().leader == ReplicaId{2});
    CHECK_FALSE(campaigns(node));
}

TEST_CASE("[PhD 4.2.3]: a removed replica that asks for votes disturbs nobody who hears a leader") {
    MemberNode node = following({2, 3}, {config(1, of({1, 2}))}, 1);
    node.poll({node.from(3, 1, RequestVote{true, {Term{1}, Index{1}}, false}),
               node.from(3, 7, RequestVote{false, {Term{1}, Index{1}}, false})});
    CHECK(node.sent().empty());
    CHECK(node.status().term == Term{1});
    CHECK(node.status().leader == ReplicaId{2});
}

TEST_CASE("a transfer to a learner, or to one going out, is not begun") {
    MemberNode node = leading();
    ask(node, of({1, 2}, {3, 4}));
    acknowledge(node, {2, 3, 4});
    acknowledge(node, {2, 3, 4});
    node.sent();
    for (std::uint64_t target : Ids{3, 4, 9}) {
        node.wire.transfer_to = ReplicaId{target};
        node.poll();
        CHECK(node.sent_of<TimeoutNow>().empty());
    }
    node.wire.transfer_to = ReplicaId{2};
    node.poll();
    CHECK(node.sent_of<TimeoutNow>().size() == 1);
}

// ----- What a change must not loosen -------------------------------------------------------------

TEST_CASE("a read in a joint membership is answered by a majority of each set") {
    for (unsigned heard = 0; heard < 16; ++heard) {  // Of 2, 3, 4 and 5.
        CAPTURE(heard);
        MemberNode node = leading({2, 3}, {4, 5});
        ask(node, of({1, 4, 5}));
        node.now += 10ms;
        node.machine.asked = {11};
        node.poll();
        node.poll();
        node.now += 10ms;
        std::vector<MemberWire::Message> answers;
        for (unsigned i = 0; i < 4; ++i) {
            if ((heard >> i & 1) != 0)
                answers.push_back(node.from(i + 2, 1, AppendEntriesResponse{true, Index{1}, {}}));
        }
        node.poll(std::move(answers));
        node.poll();
        CHECK((node.machine.read == std::vector<std::uint64_t>{11}) ==
              ((heard & 3) != 0 && (heard & 12) != 0));
    }
}

namespace {

/// A leader with a lease answers reads while it adds 4 and 5, of whom it has heard nothing.
inline void read_and_add(MemberNode& node) {
    REQUIRE(node.status().role == Role::leader);
    acknowledge(node, {2, 3});
    node.machine.asked = {11};
    for (int polls = 0; polls < 2; ++polls) node.poll();
    REQUIRE(node.machine.read == std::vector<std::uint64_t>{11});
    ask(node, of({1, 4, 5}));
    acknowledge(node, {2, 3});
    CHECK(voters(node) == "1 2 3 l4 l5");  // Their silence must not count.
    node.machine.asked = {12};
    for (int polls = 0; polls < 3; ++polls) node.poll();
    CHECK(node.machine.read == std::vector<std::uint64_t>{11, 12});
}

}  // namespace

TEST_CASE("a lease reaches over a change, because a majority of the new voters was heard") {
    MemberNode node(1, {2, 3}, {.lease_reads = 10ms});
    node.elect();
    read_and_add(node);
    node.now += 1ms;
    acknowledge(node, {4});
    CHECK(voters(node) == "1 l2 l3 4 5 <- 1 2 3");
    node.machine.asked = {13};
    for (int polls = 0; polls < 3; ++polls) node.poll();
    CHECK(node.machine.read == std::vector<std::uint64_t>{11, 12, 13});
}

TEST_CASE("regression: soon after its clock began a leader took those whom it added for heard") {
    MemberNode node(1, {2, 3}, {.lease_reads = 10ms});
    node.now += 1ms;
    node.poll({node.from(2, 1, Append{{}, Index{1}, {config(1, of({1, 2, 3}))}}),
               node.from(2, 1, TimeoutNow{})});
    node.poll({node.from(2, 2, RequestVoteResponse{false, true})});
    read_and_add(node);
}

TEST_CASE("soon after its clock began, a leader has no lease until a majority says what it heard") {
    MemberNode node(1, {2, 3}, {.lease_reads = 10ms});
    node.now += 1ms;
    node.poll({node.from(2, 1, Append{{}, Index{1}, {config(1, of({1, 2, 3}))}}),
               node.from(2, 1, TimeoutNow{})});
    node.poll({node.from(2, 2, RequestVoteResponse{false, true})});
    // This response names no time. Time{} is only a millisecond ago, but it means "never".
    node.poll({{ReplicaId{2}, node.id, Term{2}, AppendEntriesResponse{true, last(node), {}}}});
    REQUIRE(node.status().commit_index == last(node));
    node.machine.asked = {11};
    for (int polls = 0; polls < 3; ++polls) node.poll();
    CHECK(node.machine.read.empty());
    acknowledge(node, {2});
    CHECK(node.machine.read == std::vector<std::uint64_t>{11});
}

TEST_CASE("a leader gives those whom it adds an election timeout to be heard") {
    MemberNode node = leading({2, 3}, {4, 5});
    node.now += node.options.election_timeout_range.max - 110ms;
    acknowledge(node, {2, 3, 4, 5});
    node.now += 100ms;  // The time counts from the change, not from their last response.
    ask(node, of({1, 4, 5}));
    lr::Time begun = node.now;
    while (node.status().role == Role::leader && node.now < begun + 10s) {
        node.advance(10ms);
        node.poll({node.from(2, 1, AppendEntriesResponse{true, Index{1}, {}})});
    }
    CHECK(node.now == begun + node.options.election_timeout_range.max);
}

TEST_CASE("what was known of those who stay is not forgotten") {
    MemberNode node = leading();
    acknowledge(node, {2, 3});
    ask(node, of({1, 2, 4}));
    for (const lr::Progress& member : node.status().progress) {
        CAPTURE(member.id.value);
        CHECK(member.match_index == Index{member.id.value == 4   ? 0U
                                          : member.id.value == 1 ? 2U
                                                                 : 1U});
    }
}

TEST_CASE("a voter whose disk was lost still counts as one that is missing") {
    MemberNode node = leading({2, 3, 4});
    node.now += 1ms;
    node.advance(50ms);
    node.now += 1ms;
    node.poll({node.from(2, 1, AppendEntriesResponse{false, Index{1}, {}})});
    REQUIRE(node.status().progress[1].lost);
    CHECK(voters(node) == "1 2 3 4");
    node.machine.pending = {{7, 7}};
    node.poll();
    acknowledge(node, {3});
    CHECK(node.status().commit_index == Index{1});  // Two of four.
    acknowledge(node, {4});
    CHECK(node.status().commit_index == Index{2});
}

TEST_CASE("a message or a disk with a membership that makes no sense does no harm") {
    // No correct replica makes one, and it is taken as it is: members without a voter need no
    // majority, so nobody is waited for, and who is named twice is what is said last.
    for (const Membership& bad :
         {Membership{}, of({}, {1}), of({1, 1}), of({1}, {1}),
          Membership{members_of({1}), members_of({}, {1})},
          Membership{members_of({1}), members_of({2, 2})}, Membership{{}, members_of({1, 1})}}) {
        CAPTURE(text(bad));
        auto outlives = [](MemberNode& node) {
            for (int i = 0; i < 200; ++i) {
                node.machine.pending = {{7, 7}};
                if (i % 50 == 0) node.wire.wanted = of({1, 2, 3});
                node.advance(50ms);
            }
            node.restart();
            for (int i = 0; i < 100; ++i) node.advance(50ms);
            CHECK_FALSE(node.status().fault);
            CHECK(node.status().progress[0].id == node.id);
            CHECK(node.status().progress.size() <= 3);
        };
        MemberNode node(1, {2, 3});
        node.poll({node.from(2, 1, Append{{}, {}, {config(1, bad)}})});
        outlives(node);
        MemberNode installs(1, {2, 3});
        installs.poll({installs.from(2, 1, Install{{Term{1}, Index{5}}, 0, "", true, {}, bad})});
        outlives(installs);
        MemberNode stored(1, {2, 3});
        stored.disk.written = {Term{1}, {}, {}, {config(1, bad)}};
        outlives(stored);
        MemberNode snapshot(1, {2, 3});
        snapshot.machine.saved = {{Term{1}, Index{5}}, "", bad};
        outlives(snapshot);
    }
}

TEST_CASE("a disk that was lost stays lost when the members change") {
    MemberNode node = leading({2, 3, 4});
    node.now += 1ms;
    node.advance(50ms);
    node.now += 1ms;
    node.poll({node.from(2, 1, AppendEntriesResponse{false, Index{1}, {}})});
    REQUIRE(node.status().progress[1].lost);
    node.wire.wanted = of({1, 2, 3, 4}, {5});
    node.poll();
    node.poll();
    CHECK(node.status().progress[1].lost);
    acknowledge(node, {3});
    acknowledge(node, {2});
    CHECK(node.status().commit_index == Index{1});  // Two of four count.
}

TEST_CASE("a stored snapshot near the largest index is a fault, and the constructor returns") {
    for (std::uint64_t index : {~0ULL, ~0ULL - 1, ~0ULL - 5}) {
        for (bool compacted : {false, true}) {
            CAPTURE(index);
            CAPTURE(compacted);
            MemberNode node(1, {2, 3});
            LogPosition at{Term{1}, Index{index}};
            node.machine.saved = {at, "", of({1, 2, 3})};
            node.disk.written = {Term{1}, {}, compacted ? at : LogPosition{}, {}};
            CHECK(node.poll() == lr::never);
            CHECK(node.status().fault);
            CHECK(node.machine.set_snapshot_calls == 0);
        }
    }
}
