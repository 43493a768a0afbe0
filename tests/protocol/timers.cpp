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
    node.poll(node.pre_votes());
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
    lr::Replica<Wire, Machine> replica({1}, {{2}, {3}}, wire, machine, lr::no_storage, options);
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

TEST_CASE("a replica that does not lead asks to be polled just when its timeout ends") {
    Node node;
    node.now += 1h;
    const auto& [shortest, longest] = node.options.election_timeout_range;
    // As a follower, then as a pre-candidate. PreVotes that fail do not lengthen the timeout.
    for (int timeout = 0; timeout < 10; ++timeout) {
        const lr::Time due = node.poll();
        CHECK((node.now + shortest <= due && due <= node.now + longest));
        node.sent();
        node.now = due - 1ns;
        CHECK((node.poll() == due));
        CHECK(node.sent().empty());
        node.advance(1ns);
        CHECK(node.sent_of<lr::RequestVote>().size() == 2);
    }
    CHECK((lose_election(node) <= longest + 1ms));
}

TEST_CASE("only its leader's word or its own vote puts off a follower's timeout") {
    struct Row {
        std::uint64_t from, term;
        decltype(Message::body) body;
        bool restarts;
    };
    const lr::LogPosition end{{2}, {1}}, beyond{{2}, {9}};
    const Row rows[] = {
        {2, 2, AppendEntries{end, {}, {}}, true},
        {2, 2, AppendEntries{beyond, {}, {}}, true},
        {2, 2, AppendEntries{end, {1}, {}, {}, AppendEntries::needs_no_response}, true},
        {2, 2, InstallSnapshot{beyond, 8, "x", false}, true},
        {3, 3, lr::RequestVote{false, end}, true},
        {3, 3, lr::RequestVote{false, {}}, false},
        {3, 2, lr::RequestVote{true, end}, false},
        {3, 2, AppendEntries{}, false},
        {3, 1, AppendEntries{}, false},
        {3, 3, lr::AppendEntriesResponse{}, false},
    };
    for (const Row& row : rows) {
        CAPTURE(&row - rows);
        Node node;
        const lr::Time due =
            node.poll({node.from(2, 2, AppendEntries{{}, {}, entries_of_terms({2})})});
        node.now = due - 1ns;
        const lr::Time next = node.poll({{{row.from}, node.id, {row.term}, row.body}});
        CHECK((row.restarts ? next >= node.now + 500ms : next == due));
    }
}

TEST_CASE("a leader asks to be polled for each heartbeat, and when its majority runs out") {
    Node node(1, {2, 3, 4, 5});
    node.elect();
    const lr::Time elected = node.now;
    for (std::uint64_t peer : {2U, 3U, 4U}) {  // After 7, 14 and 21 ms.
        node.now += 7ms;
        node.poll({node.from(peer, 1, lr::AppendEntriesResponse{true, Index{1}, {}})});
    }
    for (int beat = 1; beat <= 20; ++beat) {
        node.now = node.poll();
        REQUIRE((node.now == elected + beat * 50ms));
        node.sent();
        node.poll();
        CHECK(node.sent().size() == 4);
    }
    node.now = node.poll();
    CHECK((node.now == elected + 1014ms));
    CHECK((node.status().role == lr::Role::leader));
    const lr::Time due = node.poll();
    CHECK((node.status().role == lr::Role::follower));
    CHECK((node.now + 500ms <= due && due <= node.now + 1s));
}

TEST_CASE("a deposed leader waits a whole timeout, however little was left of its own") {
    Node node;
    node.elect();
    node.advance(999ms);
    const lr::Time due = node.poll({node.from(2, 2, lr::AppendEntriesResponse{})});
    CHECK((node.now + 500ms <= due && due <= node.now + 1s));
}

TEST_CASE("the seed decides the timeouts") {
    const auto first_timeout = [](std::uint64_t seed) {
        return Node(1, {2}, {.seed = seed}).poll();
    };
    CHECK((first_timeout(5) == first_timeout(5)));
    CHECK((first_timeout(5) != first_timeout(6)));
}

TEST_CASE("a late vote lengthens the next election, and a late PreVote or a refusal does not") {
    for (const bool pre_vote : {false, true})
        for (const bool granted : {false, true}) {
            Node node;
            for (int lost = 0; lost < 2; ++lost) lose_election(node);
            node.advance(10s);
            node.poll({node.from(3, 2, lr::RequestVoteResponse{pre_vote, granted})});
            const bool campaigns = node.status().role == lr::Role::candidate;
            const lr::Duration waited = campaigns ? time_in_role(node) : lose_election(node);
            CHECK((waited > 10s) == (granted && !pre_vote));
        }
}

}  // namespace
