// Which events restart a replica's election timer, and for how long.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;

/// Polls each millisecond until the replica leaves its role.
lr::Duration time_in_role(Node& node) {
    const lr::Role role = node.status().role;
    const lr::Time began = node.now;
    while (node.status().role == role && node.now < began + 1min) node.advance(1ms);
    return node.now - began;
}

/// Returns how long it stays a candidate if nobody votes.
lr::Duration lose_election(Node& node) {
    if (node.status().role == lr::Role::follower) time_in_role(node);
    node.poll({node.from(2, node.status().term.value, lr::RequestVoteResponse{true, true})});
    REQUIRE((node.status().role == lr::Role::candidate));
    return time_in_role(node);
}

TEST_CASE("lost elections lengthen a candidate's timeout only until it hears a leader") {
    Node node;
    const lr::Duration longest = node.options.election_timeout_range.max;
    lose_election(node);
    lose_election(node);
    CHECK((lose_election(node) > longest));
    node.poll({node.from(2, node.status().term.value, AppendEntries{})});
    CHECK((lose_election(node) <= longest + 1ms));
    CHECK(node.status().counters.elections_started == 4);
}

TEST_CASE("a replica without a Storage waits a whole timeout after it has voted") {
    Wire wire;
    Machine machine;
    const Options options;
    lr::Replica<Wire, Machine> replica({1}, {{2}, {3}}, wire, machine, options);
    const lr::Time voted = replica.poll({}) - 1ms;
    wire.inbox.push_back({{2}, {1}, {1}, lr::RequestVote{}});
    replica.poll(voted);
    REQUIRE(replica.status().voted_for == ReplicaId{2});
    CHECK((replica.poll(voted) >= voted + options.election_timeout_range.min));
}

TEST_CASE("a transfer has a whole timeout, however late in the leader's timeout it begins") {
    Node node;
    node.elect();
    const lr::Duration longest = node.options.election_timeout_range.max;
    const auto follower_responds = [&] {
        const Index last = node.status().last_log_index;
        node.poll({node.from(2, 1, lr::AppendEntriesResponse{true, last, {}})});
    };
    node.advance(longest - 1ms);
    follower_responds();
    node.wire.transfer_to = ReplicaId{2};
    node.poll();
    node.advance(longest - 1ms);
    node.sent();
    node.now += 1us;
    follower_responds();
    node.machine.pending = {{1, 1}};
    node.poll();
    CHECK(node.machine.pending.size() == 1);
}

}  // namespace
