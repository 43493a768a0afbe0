// The functions with which a program steers its replica between two polls.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;
using lr::Role;

const lr::ElectionTimeoutRange timeouts;

/// Replica 1 has voted for replica 2, and has just heard it as the leader of term 1.
struct Follower : Node {
    explicit Follower(Options chosen = {}) : Node(1, {2, 3}, chosen) {
        poll();
        advance(timeouts.min - 1ms);
        advance(1ms);
        poll({from(2, 1, lr::RequestVote{})});
        hear_leader();
        sent();
    }
    void hear_leader() {
        poll({from(2, 1, AppendEntries{})});
        poll();  // With leases, the contact counts from this poll.
    }
    bool grants_pre_vote() {
        poll({from(3, status().term.value, lr::RequestVote{/*pre_vote=*/true, {}})});
        const auto responses = sent_of<lr::RequestVoteResponse>();
        return !responses.empty() && responses.back().vote_granted;
    }
};

const Options with_and_without_leases[] = {{}, {.lease_reads = 100ms}};

/// Replica 1 leads. Its snapshot covers 10 of its 13 entries, and its log still has all of them.
struct Leader : Node {
    Leader() : Node(1, {2, 3}, {.snapshot_delta = 0}) {
        elect();
        write(9);
        boot().request_snapshot();
        poll();
        write(3);
        REQUIRE(status().snapshot.index.value == 10);
        REQUIRE(status().first_log_index.value == 1);
        sent();
    }
    /// Only replica 2 acknowledges.
    void write(std::uint64_t count) {
        for (; count > 0; --count) machine.pending.push_back({count, 0});
        poll();
        poll({from(2, 1, lr::AppendEntriesResponse{true, status().last_log_index, {}})});
    }
};

}  // namespace

TEST_CASE("campaign: the only voter leads without waiting, also before its first poll") {
    Node node(1, {});
    node.boot().campaign();
    while (node.poll() <= node.now) continue;
    CHECK((node.status().role == Role::leader));
    CHECK(node.wire.leaders.size() == 1);
}

TEST_CASE("campaign: it waits until the leader has been silent for the shortest timeout") {
    for (const Options& options : with_and_without_leases) {
        Follower node(options);
        node.boot().campaign();
        const lr::Time due = node.now + timeouts.min;
        CHECK((node.poll() == due));
        node.advance(timeouts.min - 1ns);
        CHECK(node.sent().empty());
        node.advance(1ns);
        const auto requests = node.sent_of<lr::RequestVote>();
        REQUIRE(requests.size() == 2);
        CHECK(requests[0].pre_vote);
        CHECK(!requests[0].transfer);
        CHECK(node.status().term.value == 1);
    }
}

TEST_CASE("campaign: with leases, a replica that starts waits for the promise of its last run") {
    Node node(1, {}, {.lease_reads = 100ms});
    node.now += 1h;
    node.boot().campaign();
    CHECK((node.poll() == node.now + timeouts.min));
    CHECK((node.status().role == Role::follower));
}

TEST_CASE("campaign: a message of the leader cancels it") {
    for (const Options& options : with_and_without_leases) {
        Follower node(options);
        node.boot().campaign();
        SUBCASE("in the same poll") {}
        SUBCASE("in a later poll") { node.advance(10ms); }
        node.hear_leader();
        node.advance(timeouts.min);
        CHECK((node.status().leader == ReplicaId{2}));
    }
}

TEST_CASE("campaign: a leader and a candidate ignore it") {
    Node node;
    SUBCASE("a leader") { node.elect(); }
    SUBCASE("a candidate") {
        node.poll();
        node.time_out();
        node.poll(node.pre_votes());
    }
    const Role role = node.status().role;
    const lr::Time due = node.poll();
    node.sent();
    node.boot().campaign();
    CHECK((node.poll() == due));
    CHECK((node.status().role == role));
    CHECK(node.sent().empty());
}

TEST_CASE("forget_leader: a follower keeps term, vote and stickiness") {
    for (const Options& options : with_and_without_leases) {
        Follower node(options);
        node.boot().forget_leader();
        CHECK(node.status().leader.has_value());
        node.poll();
        CHECK(!node.wire.leaders.back().has_value());
        CHECK(node.status().term.value == 1);
        CHECK((node.status().voted_for == ReplicaId{2}));
        CHECK(node.sent().empty());
        node.now += timeouts.min - 1ns;
        CHECK(!node.grants_pre_vote());
        node.now += 1ns;
        CHECK(node.grants_pre_vote());
        node.hear_leader();
        CHECK((node.wire.leaders.back() == ReplicaId{2}));
    }
}

TEST_CASE("forget_leader: its poll sends nothing, however late that poll comes") {
    Node node;
    SUBCASE("on a follower") { node.poll({node.from(2, 1, AppendEntries{})}); }
    SUBCASE("on a leader") { node.elect(); }
    node.sent();
    node.boot().forget_leader();
    CHECK((node.advance(1h) >= node.now + timeouts.min));
    CHECK((node.status().role == Role::follower));
    CHECK(node.status().term.value == 1);
    CHECK(!node.wire.leaders.back().has_value());
    CHECK(node.sent().empty());
}

TEST_CASE("forget_leader: it acts also in a poll that only applies entries") {
    Node node(1, {});
    node.elect();
    for (std::uint64_t id = 1; id <= 3000; ++id) node.machine.pending.push_back({id, 0});
    node.poll();
    REQUIRE(node.status().last_applied < node.status().commit_index);
    node.boot().forget_leader();
    node.poll();
    CHECK((node.status().role == Role::follower));
    CHECK(!node.wire.leaders.back().has_value());
}

TEST_CASE("forget_leader: it cancels an earlier campaign, and not a later campaign") {
    for (const bool campaigns_later : {false, true}) {
        Node node;
        node.elect();
        node.sent();
        node.boot().campaign();
        node.boot().forget_leader();
        if (campaigns_later) node.boot().campaign();
        node.poll();
        CHECK(node.sent().empty() != campaigns_later);
    }
}

TEST_CASE("yield_first_campaign: a follower skips only its first campaign after a leader") {
    Follower node;
    node.boot().yield_first_campaign(true);
    for (int leaders = 0; leaders < 2; ++leaders) {
        node.time_out();
        CHECK(!node.status().leader.has_value());
        CHECK(node.sent_of<lr::RequestVote>().empty());
        CHECK(node.grants_pre_vote());
        node.time_out();
        CHECK(node.sent_of<lr::RequestVote>().size() == 2);
        node.hear_leader();
    }
    SUBCASE("until the setting ends") {
        node.boot().yield_first_campaign(false);
        node.time_out();
    }
    SUBCASE("unless the leader hands over") { node.poll({node.from(2, 1, lr::TimeoutNow{})}); }
    CHECK(node.sent_of<lr::RequestVote>().size() == 2);
}

TEST_CASE("campaign: a leader that fell silent long ago makes no poll count as late") {
    struct Watching : Wire {
        void register_raft_event(const lr::RaftEvent& event) { late += event.name == "poll_late"; }
        int late = 0;
    };
    NodeOf<Machine, Disk, Watching> node(1, {2, 3});
    node.elect();
    for (std::uint64_t id = 1; id <= 33; ++id) node.machine.pending.push_back({id, 0});
    node.poll();
    const lr::AppendEntriesResponse all{true, node.status().last_log_index, {}};
    node.poll({node.from(2, node.status().term.value, all)});
    REQUIRE(node.status().last_applied < node.status().commit_index);
    node.wire.late = 0;
    node.boot().forget_leader();
    node.boot().campaign();
    for (int polls = 0; polls < 3; ++polls) node.poll();
    CHECK(node.wire.late == 0);
}

TEST_CASE("drop_covered_entries: it drops no more than is asked for and covered") {
    Leader node;
    const auto first_after_drop = [&](auto... last) {
        node.boot().drop_covered_entries(last...);
        node.poll();
        CHECK(node.disk.durable.last_included.index + 1 == node.status().first_log_index);
        return node.status().first_log_index.value;
    };
    CHECK(first_after_drop(Index{0}) == 1);
    CHECK(first_after_drop(Index{4}) == 5);
    CHECK(first_after_drop(Index{2}) == 5);
    CHECK(first_after_drop(Index{12}) == 11);
    CHECK(first_after_drop() == 11);
    node.restart();
    CHECK(!node.status().fault.has_value());
    CHECK(node.status().last_log_index.value == 13);
}

TEST_CASE("drop_covered_entries: a follower that lacks them gets the snapshot") {
    Leader node;
    node.boot().drop_covered_entries({1});
    node.advance(node.options.heartbeat_timeout);
    node.poll({node.from(3, 1, lr::AppendEntriesResponse{false, {1}, {}})});
    CHECK(node.status().counters.snapshots_sent == 1);
}

TEST_CASE("drop_covered_entries: what it drops no longer counts towards log_bytes_max") {
    Node node(1, {}, {.snapshot_delta = 0, .log_bytes_max = 10 * sizeof(Entry)});
    node.elect();
    const auto write_and_save = [&](std::uint64_t count) {
        for (; count > 0; --count) node.machine.pending.push_back({count, 0});
        while (node.poll() <= node.now) continue;
        node.boot().request_snapshot();
        node.poll();
    };
    write_and_save(7);
    node.boot().drop_covered_entries();
    write_and_save(10);
    CHECK(node.status().first_log_index.value == 9);
}

TEST_CASE("committed_entry returns only committed entries that the log still has") {
    Leader leader;
    leader.boot().drop_covered_entries();
    leader.machine.pending.push_back({99, 0});
    leader.poll();
    REQUIRE(leader.status().last_log_index.value == 14);
    for (std::uint64_t index = 0; index < 16; ++index)
        CHECK((leader.boot().committed_entry({index}) != nullptr) == (index > 10 && index <= 13));
    CHECK(std::get<1>(leader.boot().committed_entry({11})->command).get_id() == 3);
}
