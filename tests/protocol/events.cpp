// What a Cluster with register_raft_event is told, and that a calm cluster tells nothing.
#include <doctest/doctest.h>

#include <ostream>

#include "../support/support.hpp"

namespace {

using namespace support;
using lr::RequestVote;

struct Listener : Wire {
    std::string lines;
    void register_raft_event(const auto& event) {
        lines.append(event.name).append(": ").append(event.reason);
        if (event.peer) lines.append(" #").append(std::to_string(event.peer->value));
        if (event.by != 0ms) lines.append(" by ").append(std::to_string(event.by / 1ms));
        lines += '\n';
    }
};
using Watched = NodeOf<Machine, Disk, Listener>;
static_assert(sizeof(Watched::Replica) == sizeof(Replica));

/// Since the last call.
std::string told(auto& node) { return std::exchange(node.wire.lines, {}); }

/// Polls in time until there is something to tell.
std::string next_told(Watched& node) {
    for (int i = 0; i < 500 && node.wire.lines.empty(); ++i) node.advance(10ms);
    return told(node);
}

TEST_CASE("an election says why it began and how it ended") {
    Watched node;
    CHECK(next_told(node) == "pre_vote_started: no leader was heard from\n");
    node.poll(node.pre_votes());
    CHECK(told(node) == "election_started: a majority would vote\n");
    SUBCASE("won") {
        node.poll({node.from(2, 1, lr::RequestVoteResponse{false, true})});
        CHECK(told(node) == "election_won: a majority voted for this replica\n");
    }
    SUBCASE("refused") {
        node.poll({node.from(2, 1, lr::RequestVoteResponse{})});
        CHECK(told(node) == "message_dropped: it did not grant its vote #2\n");
        CHECK(next_told(node).starts_with("election_lost: no majority voted in time\n"));
    }
    SUBCASE("won by another") {
        node.poll({node.from(2, 1, AppendEntries{})});
        CHECK(told(node) == "election_lost: another replica leads\n");
    }
    SUBCASE("overtaken") {
        node.poll({node.from(2, 2, AppendEntries{})});
        CHECK(told(node) == "election_lost: a later term has begun\n");
    }
}

TEST_CASE("a refused vote says why") {
    Watched node;
    node.disk.written = {Term{2}, ReplicaId{2}, {}, entries_of_terms({1})};
    auto asked_in = [&](std::uint64_t term) {
        node.poll({node.from(3, term, RequestVote{})});
        return told(node);
    };
    CHECK(asked_in(1) == "vote_refused: its term is over #3\n");
    CHECK(asked_in(2) == "vote_refused: already voted for another #3\n");
    CHECK(asked_in(3) == "vote_refused: its log is behind #3\n");
    node.poll({node.from(2, 3, AppendEntries{})});
    CHECK(asked_in(4) == "vote_refused: leader is alive #3\n");
}

TEST_CASE("a granted vote is no event") {
    Watched node;
    node.poll({node.from(2, 1, RequestVote{})});
    CHECK(node.status().voted_for == ReplicaId{2});
    CHECK(told(node).empty());
}

TEST_CASE("a dropped message says why") {
    Watched node;
    node.poll({node.from(2, 2, AppendEntries{}), node.from(9, 2, AppendEntries{}),
               node.from(3, 1, AppendEntries{}), node.from(3, 2, AppendEntries{}),
               node.from(3, 2, lr::AppendEntriesResponse{}),
               node.from(2, 2, InstallSnapshot{{Term{1}, Index{5}}, 8, "x", false})});
    CHECK(told(node) ==
          "message_dropped: its sender, receiver or content is impossible #9\n"
          "message_dropped: its term is over #3\n"
          "message_dropped: another replica leads #3\n"
          "message_dropped: it was not asked for #3\n"
          "message_dropped: it is not the next chunk of the snapshot #2\n");
}

TEST_CASE("a calm cluster tells nothing, and a leader names who is silent") {
    GroupOf<Watched> group(3);
    REQUIRE(group.elect(1));
    for (Watched& node : group.nodes) told(node);
    group[1].machine.pending = {{1, 1}};
    REQUIRE(group.advance(5s));
    for (Watched& node : group.nodes) CHECK(told(node).empty());
    group.down = {3};
    REQUIRE(group.advance(2s));
    std::string lines = told(group[1]);
    CHECK(lines.starts_with("follower_silent: it did not respond for an election timeout #3\n"));
    CHECK(lines.find("#2") == std::string::npos);
    group.down = {2, 3};
    while (group.leader() == 1 && group[1].now < lr::Time{20s}) group.advance(10ms);
    CHECK(told(group[1]).ends_with("stepped_down: no majority responded\n"));
}

TEST_CASE("a late poll, a clock that falls and one that stands still are told") {
    Watched node(1, {});
    node.now += 100h;
    node.options.lease_reads = 10ms;
    node.poll();
    CHECK(told(node).empty());  // Nobody asked for the first poll.
    node.elect();
    told(node);
    node.now = node.poll() + 50ms;
    node.now = node.poll() + 300ms;
    CHECK(told(node).empty());
    node.poll();
    CHECK(told(node) == "poll_late: the thread was busy or blocked by 300\n");
    for (int i = 0; i < 25'000; ++i) node.poll();
    CHECK(told(node) ==
          "clock_stands: poll() keeps getting the same time; pass it the current time\n");
    node.advance(-7ms);
    CHECK(told(node) == "clock_fell: the clock went backwards by 7\n");
    node.now = lr::Time::min();
    node.poll();
    const std::string fell = told(node);
    CHECK(fell.starts_with("clock_fell"));
    CHECK(fell.find("by -") == fell.npos);
    CHECK(fell.find("poll_late") == fell.npos);
}

TEST_CASE("a snapshot says why it began, that it ended, and that it is missing") {
    GroupOf<Watched> group(3, {.snapshot_delta = 2, .snapshot_trailing = 0});
    REQUIRE(group.elect(1));
    group.down = {3};
    told(group[1]);
    group[1].machine.pending = {{1, 1}};
    REQUIRE(group.settle());
    CHECK(told(group[1]) ==
          "snapshot_begun: snapshot_delta is reached\nsnapshot_ended: it is durable\n");
    group[1].machine.saved.reset();
    group.down = {};
    REQUIRE(group.advance(100ms));
    CHECK(told(group[1]).starts_with("snapshot_missing: get_snapshot did not return it #3\n"));
}

TEST_CASE("a snapshot in the background says that it was given up") {
    struct Endless : Machine {
        void create_snapshot(Index, Term) {}
        std::optional<std::uint64_t> sync_snapshot() { return {}; }
    };
    NodeOf<Endless, Disk, Listener> node(1, {2, 3}, {.log_bytes_max = 1});
    node.poll({node.from(2, 1, AppendEntries{{}, Index{1}, entries_of_terms({1})})});
    CHECK(told(node) == "snapshot_begun: log_bytes_max is reached\n");
    node.poll({node.from(2, 1, InstallSnapshot{{Term{1}, Index{5}}, 0, "", true})});
    CHECK(told(node) == "snapshot_given_up: the leader's snapshot is newer\n");
}

TEST_CASE("a snapshot that the user asks for has the user's reason") {
    Watched node(1, {});
    node.elect();
    told(node);
    std::string reason = "it was requested";
    SUBCASE("without a reason") { node.boot().request_snapshot(); }
    SUBCASE("with a reason") {
        node.boot().request_snapshot("a backup is due");
        reason = "a backup is due";
    }
    node.poll();
    CHECK(told(node) == "snapshot_begun: " + reason + "\nsnapshot_ended: it is durable\n");
}

TEST_CASE("a leader names a silent follower once in each timeout, from the first one on") {
    Watched node;
    node.now += 1h;
    node.elect();
    node.poll({node.from(3, 1, lr::AppendEntriesResponse{true, Index{1}, {}})});
    told(node);
    for (int beat = 1; beat <= 60; ++beat) {
        node.now += 50ms;
        node.poll({node.from(2, 1, lr::AppendEntriesResponse{true, Index{1}, {}})});
        const char* silent = "follower_silent: it did not respond for an election timeout #3\n";
        CHECK(told(node) == (beat % 20 == 0 ? silent : ""));
    }
}

TEST_CASE("a transfer is told by both sides, and is no event for the third replica") {
    GroupOf<Watched> group(3);
    REQUIRE(group.elect(1));
    for (Watched& node : group.nodes) told(node);
    group[1].wire.transfer_to = ReplicaId{2};
    REQUIRE(group.settle());
    CHECK(told(group[1]) == "stepped_down: a later term has begun\n");
    CHECK(told(group[2]).starts_with("election_started: the leader is handing over\nelection_won"));
    CHECK(told(group[3]).empty());
}

TEST_CASE("a leader that a fault stops says so once, and knows no leader any more") {
    Watched node;
    node.elect();
    told(node);
    node.disk.sync_fails = true;
    node.machine.pending = {{1, 1}};
    CHECK((node.poll() == lr::never));
    node.advance(1h);
    CHECK(told(node) ==
          "replica_stopped: the storage failed to sync\n"
          "stepped_down: a fault stopped this replica\n");
    CHECK((node.wire.leaders == std::vector<std::optional<ReplicaId>>{node.id, std::nullopt}));
}

TEST_CASE("a follower or candidate that a fault stops says so once") {
    const std::string stopped = "replica_stopped: the storage failed to sync\n";
    Watched node;
    node.disk.sync_fails = true;
    SUBCASE("follower") {
        node.poll({node.from(2, 1, AppendEntries{})});
        CHECK(told(node) == stopped);
    }
    SUBCASE("candidate") {
        next_told(node);
        node.poll(node.pre_votes());
        CHECK(told(node) == "election_started: a majority would vote\n" + stopped +
                                "election_lost: a fault stopped this replica\n");
    }
    node.advance(1h);
    CHECK(told(node).empty());
}

TEST_CASE("the first poll reports a fault that the constructor found") {
    Watched node;
    SUBCASE("options") { node.options.inflight_bytes_max = 0; }
    SUBCASE("stored log") { node.disk.written = {Term{2}, {}, {}, entries_of_terms({2, 1})}; }
    SUBCASE("missing snapshot") { node.disk.written = {Term{1}, {}, {Term{1}, Index{4}}, {}}; }
    const std::string fault(node.status().fault.value_or("none"));
    CHECK(told(node).empty());
    node.poll();
    CHECK(told(node) == "replica_stopped: " + fault + '\n');
    node.advance(1h);
    CHECK(told(node).empty());
}

TEST_CASE("an event names the sender of a vote or a TimeoutNow that is of no use") {
    Watched node;
    node.poll(
        {node.from(2, 1, lr::TimeoutNow{}), node.from(3, 1, lr::RequestVoteResponse{false, true})});
    CHECK(told(node) ==
          "message_dropped: it is not the known leader #2\n"
          "message_dropped: that election is over #3\n");
    CHECK(node.status().counters.dropped == 2);
}

}  // namespace

TEST_CASE("a leader that lacks committed entries is reported") {
    const std::string contradicted =
        "commit_contradicted: it lacks entries that are committed #3\n";
    Watched node;
    node.machine.saved = {{Term{2}, Index{4}}, ""};
    node.disk.written = {Term{2}, {}, {Term{2}, Index{4}}, entries_of_terms({2})};
    node.disk.durable = node.disk.written;
    const auto told_after = [&](std::uint64_t term, lr::LogPosition prev) {
        node.poll({node.from(3, term, AppendEntries{prev, {}, {}})});
        return told(node);
    };
    // That snapshot may have been committed in term 4, after the leader of term 3 was deposed.
    CHECK(told_after(3, {Term{3}, Index{4}}) == "");

    node.poll({node.from(2, 4, AppendEntries{{Term{2}, Index{5}}, Index{5}, {}})});
    CHECK(told_after(3, {Term{3}, Index{4}}) == "message_dropped: its term is over #3\n");
    CHECK(told_after(5, {Term{3}, Index{5}}) == contradicted);
    CHECK(told_after(5, {Term{3}, Index{4}}) == contradicted);
    // Of compacted entries, it knows only that their terms were not later.
    CHECK(told_after(5, {Term{3}, Index{2}}) == contradicted);
    CHECK(told_after(5, {Term{1}, Index{2}}) == "");
}

TEST_CASE("a second leader of a term is reported once the first is forgotten") {
    Watched node;
    const auto told_after = [&](std::uint64_t leader, std::uint64_t term) {
        node.poll({node.from(leader, term, AppendEntries{})});
        return told(node);
    };
    node.poll({node.from(2, 1, AppendEntries{{}, {}, entries_of_terms({1})})});
    REQUIRE(next_told(node) == "pre_vote_started: no leader was heard from\n");
    node.sent();
    CHECK(told_after(3, 1) == "commit_contradicted: another replica has led this term #3\n");
    CHECK(node.sent().empty());
    CHECK_FALSE(node.status().leader);

    const std::string follows = "election_lost: another replica leads\n";
    SUBCASE("the first leader may come back") { CHECK(told_after(2, 1) == follows); }
    SUBCASE("the second may lead a later term") {
        told_after(3, 2);
        CHECK(node.status().leader == ReplicaId{3});
    }
}
