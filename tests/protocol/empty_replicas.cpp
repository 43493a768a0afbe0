// Replicas that start empty: founders, which cannot know whether their cluster exists already, and
// replicas that restart without a Storage.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;
using lr::Role;
using Ids = std::vector<std::uint64_t>;

Role after_pre_vote(Node& node, std::uint64_t voter) {
    node.poll({node.from(voter, node.status().term.value, lr::RequestVoteResponse{true, true})});
    return node.status().role;
}

/// Replica 1 of three, in its first PreVote.
struct Founder : Node {
    Founder() {
        poll();
        time_out();
        REQUIRE(status().role == Role::pre_candidate);
    }
};

// Deviation: founding.

TEST_CASE("a founder campaigns as soon as all voters would vote for it") {
    Founder node;
    CHECK(after_pre_vote(node, 2) == Role::pre_candidate);
    CHECK(after_pre_vote(node, 3) == Role::candidate);
}

TEST_CASE("a founder remembers the voters that it has heard as new") {
    Founder node;
    SUBCASE("by a PreVote in an earlier round") { after_pre_vote(node, 3); }
    SUBCASE("by its request") { node.poll({node.from(3, 0, lr::RequestVote{true, {}})}); }
    node.time_out();
    CHECK(after_pre_vote(node, 2) == Role::candidate);
}

TEST_CASE("a founder forgets a voter that has been silent for three election timeouts") {
    Founder node;
    node.poll({node.from(3, 0, lr::RequestVote{true, {}})});
    for (int round = 0; round < 7; ++round) node.time_out();
    CHECK(after_pre_vote(node, 2) == Role::pre_candidate);
}

TEST_CASE("a founder that has heard all voters still needs a majority in one round") {
    Founder node;
    node.poll(
        {node.from(2, 0, lr::RequestVote{true, {}}), node.from(3, 0, lr::RequestVote{true, {}})});
    node.time_out();
    CHECK(node.status().role == Role::pre_candidate);
}

TEST_CASE("a response of a later term makes a founder forget who was new") {
    Founder node;
    CHECK(after_pre_vote(node, 3) == Role::pre_candidate);
    node.time_out();
    node.poll({node.from(3, 5, lr::RequestVoteResponse{})});
    CHECK(after_pre_vote(node, 2) == Role::pre_candidate);
}

TEST_CASE("a founder with a mere majority waits for three election timeouts") {
    Founder node;
    CHECK(after_pre_vote(node, 2) == Role::pre_candidate);
    node.advance(2999ms);
    CHECK(after_pre_vote(node, 2) == Role::pre_candidate);
    node.advance(1ms);
    CHECK(after_pre_vote(node, 2) == Role::candidate);
}

TEST_CASE("a founder's wait begins with its majority, not with its start") {
    Founder node;
    node.advance(60s);
    CHECK(after_pre_vote(node, 2) == Role::pre_candidate);
}

TEST_CASE("a response of a later term restarts a founder's wait, and leaves it in term 0") {
    Founder node;
    CHECK(after_pre_vote(node, 2) == Role::pre_candidate);
    node.advance(2s);
    node.poll({node.from(3, 5, lr::RequestVoteResponse{})});
    CHECK(node.status().term == Term{});
    CHECK(node.disk.calls.empty());
    CHECK(after_pre_vote(node, 2) == Role::pre_candidate);
    node.advance(2999ms);
    CHECK(after_pre_vote(node, 2) == Role::pre_candidate);
    node.advance(1ms);
    CHECK(after_pre_vote(node, 2) == Role::candidate);
}

TEST_CASE("a founder still follows a leader and votes for a candidate") {
    Founder node;
    SUBCASE("a leader") {
        node.poll({node.from(3, 5, AppendEntries{})});
        CHECK(node.status().leader == ReplicaId{3});
    }
    SUBCASE("a candidate") {
        node.poll({node.from(3, 5, lr::RequestVote{})});
        CHECK(node.status().voted_for == ReplicaId{3});
    }
    CHECK(node.status().term == Term{5});
}

TEST_CASE("a replica that has seen a term waits for no founder, and adopts later terms") {
    Node node;
    node.disk.written.term = Term{1};
    node.poll();
    node.time_out();
    CHECK(after_pre_vote(node, 2) == Role::candidate);
    node.poll({node.from(3, 5, lr::RequestVoteResponse{})});
    CHECK(node.status().term == Term{5});
}

TEST_CASE("two founders of three elect a leader") {
    GroupOf<Node> group(3);
    group.down = {3};
    SUBCASE("both are new") {}
    SUBCASE("one has lost an election") { group[2].disk.written.term = Term{1}; }
    REQUIRE(group.advance(6s));
    CHECK(group.leader() != 0);
}

// Deviation: restarts without a Storage.

using VolatileNode = NodeOf<Machine, lr::Volatile>;

/// Replica 1 leads, and all have applied transition 7.
struct VolatileGroup : GroupOf<VolatileNode> {
    VolatileGroup() : GroupOf(3) {
        REQUIRE(elect(1));
        (*this)[1].machine.pending = {{7, 0}};
        REQUIRE(advance(1s));
    }

    void restart(std::uint64_t id) {
        (*this)[id].replica.reset();
        (*this)[id].machine = {};
        (*this)[id].wire = {};
    }
};

TEST_CASE("a follower that restarts without a Storage is caught up, but only in a later term") {
    VolatileGroup group;
    const Term term = group[1].status().term;
    group.on_sent = [&](VolatileNode&, const Message& message) {
        const auto* append = std::get_if<AppendEntries>(&message.body);
        if (append && !append->entries.empty()) CHECK(message.term > term);
    };
    group.restart(2);
    REQUIRE(group.advance(200ms));
    CHECK(group[2].machine.applied == Ids{7});
    REQUIRE(group.advance(5s));
    CHECK(group.leader() == 1);
    CHECK(group[1].status().term.value == term.value + 1);
}

TEST_CASE("replicas without a Storage keep their state if they restart one at a time") {
    VolatileGroup group;
    for (std::uint64_t id : Ids{2, 3, 1}) {
        group.restart(id);
        REQUIRE(group.advance(5s));
    }
    for (VolatileNode& node : group.nodes) CHECK(node.machine.applied == Ids{7});
}

TEST_CASE("a leader with a Storage calls no election for a follower that is empty") {
    GroupOf<Node> group(3);
    REQUIRE(group.elect(1));
    REQUIRE(group.advance(1s));
    group[2].disk = {};
    group[2].restart();
    REQUIRE(group.advance(5s));
    CHECK(group[1].status().term == Term{1});
    CHECK(group[2].status().last_log_index == Index{});
}

}  // namespace
