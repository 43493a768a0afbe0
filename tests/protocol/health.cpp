// Progress beside a sick replica: a disk that hangs or is slow, and a machine that applies slowly.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include <algorithm>

#include "../support/support.hpp"

namespace {

using namespace support;
using lr::Role;

struct TimedDisk : Disk {
    std::optional<bool> sync() {
        if (!began) began = *clock;
        if (*clock - *began < takes) return std::nullopt;
        began.reset();
        return Disk::sync();
    }
    const lr::Time* clock = nullptr;
    lr::Duration takes = {};
    std::optional<lr::Time> began;
};

/// Its clock jumps with each reading if it is slow, so that a poll applies one entry.
struct TimedWire : Wire {
    lr::Time get_raft_time() const { return is_slow ? time += 1s : time; }
    void register_raft_event(const lr::RaftEvent& event) {
        if (event.name == "stepped_down") stepped_down = event.reason;
        stalls += event.name == "machine_stalls" ? 1 : 0;
    }
    std::string stepped_down;
    int stalls = 0;
    bool is_slow = false;
    mutable lr::Time time;
};

using Timed = NodeOf<Machine, TimedDisk, TimedWire>;

/// Replica 1 leads.
struct Three : GroupOf<Timed> {
    explicit Three(Options options = {}) : GroupOf(3, options) {
        for (Timed& node : nodes) node.disk.clock = &node.now;
        REQUIRE(elect(1));
    }

    /// Polls each replica once in 10 ms, and gives the leader so many transitions each time.
    void run(lr::Duration length, int transitions) {
        for (; length > 0ms; length -= 10ms) {
            if (const std::uint64_t id = leader())
                for (int i = 0; i < transitions; ++i)
                    (*this)[id].machine.pending.push_back({++proposed, 0});
            for (Timed& node : nodes) node.now += 10ms;
            step();
        }
    }

    std::uint64_t proposed = 0;
};

/// Follows 2 in term 1 and has so many entries, none of them committed. It applies one in a poll.
struct SlowFollower : Timed {
    explicit SlowFollower(std::size_t entries, Options chosen = {}) : Timed(1, {2, 3}, chosen) {
        disk.clock = &now;
        wire.is_slow = true;
        poll({from(
            2, 1,
            AppendEntries{{}, {}, entries_of_terms(std::vector<std::uint64_t>(entries, 1))})});
    }

    /// Returns what it acknowledges in response to a heartbeat.
    std::uint64_t hear(std::uint64_t commit) {
        poll({from(2, 1, AppendEntries{{{1}, status().last_log_index}, {commit}, {}})});
        return sent_of<lr::AppendEntriesResponse>().back().match_index.value;
    }
};

}  // namespace

// Deviation: sick replicas.
TEST_CASE("a leader whose disk hangs gives way, and can lead again when the disk is back") {
    Three group;
    group[1].disk.takes = 1000h;
    SUBCASE("it reaches both followers") {}
    SUBCASE("it reaches one") { group.cut = {{1, 3}, {3, 1}}; }
    group.run(10ms, 1);
    group.run(7s, 0);
    REQUIRE(group.leader() > 1);
    group.run(1s, 1);
    CHECK(group[2].machine.applied.size() > 90);
    group.cut.clear();
    group[1].disk.takes = {};
    group.run(1s, 0);
    group[group.leader()].wire.transfer_to = ReplicaId{1};
    group.run(7s, 1);
    CHECK(group.leader() == 1);
}

TEST_CASE("a leader stays for as long as its sync waits for room") {
    Three group;
    group[1].disk.takes = 1000h;
    group[1].replica->set_sync_waits_for_room(true);
    group.run(10ms, 1);
    group.run(20s, 0);
    CHECK(group.leader() == 1);
    group[1].replica->set_sync_waits_for_room(false);
    group.run(7s, 0);
    CHECK(group.leader() > 1);
}

TEST_CASE("a leader that gave way asks for no votes until its sync returns") {
    Three group;
    group.down = {3};
    group[1].disk.takes = 1000h;
    for (int i = 0; i < 700 && group.leader() == 1; ++i) group.run(10ms, 1);
    group.down = {2, 3};
    group.run(10s, 0);
    CHECK(group[1].status().role == Role::follower);
    group[1].disk.takes = {};
    group.run(2s, 0);
    CHECK(group[1].status().role == Role::pre_candidate);
}

TEST_CASE("a leader stays when all disks are about equally slow, or all hang") {
    for (lr::Duration takes : {1s, 5s, 9s, 1000s}) {
        Three group;
        for (Timed& node : group.nodes) node.disk.takes = takes;
        group[1].disk.takes += takes / 10;
        group.run(120s, 1);
        CHECK(group.leader() == 1);
        CHECK(group[1].status().term == Term{1});
    }
}

TEST_CASE("a leader stays when all disks stall, though a follower was a little ahead") {
    for (lr::Duration before = 10ms; before <= 1s; before += 30ms) {
        Three group;
        group.run(before, 1);
        group[1].disk.takes = 5s;
        group.run(30ms, 1);
        for (Timed& node : group.nodes) node.disk.takes = 5s;
        group.run(12s, 1);
        CHECK(group.leader() == 1);
    }
}

TEST_CASE("a leader gives way also when its disk gets slower step by step") {
    Three group;
    for (lr::Duration takes : {1s, 2s, 4s, 8s}) {
        group[1].disk.takes = takes;
        group.run(takes, 1);
    }
    CHECK(group.leader() > 1);
}

TEST_CASE("a leader whose disk hangs stays if no majority exists without it") {
    GroupOf<Timed> group(2);
    for (Timed& node : group.nodes) node.disk.clock = &node.now;
    REQUIRE(group.elect(1));
    group[1].disk.takes = 1000h;
    group[1].machine.pending = {{1, 1}};
    REQUIRE(group.advance(20s));
    CHECK(group.leader() == 1);
}

TEST_CASE("a transfer under load waits while the successor syncs its vote") {
    Three group;
    for (Timed& node : group.nodes) node.disk.takes = 200ms;
    group.run(1s, 1);
    group[1].wire.transfer_to = ReplicaId{2};
    group.run(3s, 1);
    CHECK(group.leader() == 2);
    CHECK(group[2].status().term == Term{2});
}

TEST_CASE("a follower with a long backlog does not take over") {
    Three group;
    group[2].wire.is_slow = true;
    group.run(1s, 30);
    group[1].wire.transfer_to = ReplicaId{2};
    group.run(3s, 1);
    CHECK(group.leader() == 1);
}

TEST_CASE("where slow followers are needed, commits go on steadily at their speed") {
    Options options{.snapshot_delta = 0};
    SUBCASE("a limit in entries") { options.uncommitted_entries_max = 200; }
    SUBCASE("a limit in bytes") { options.uncommitted_bytes_max = 200 * sizeof(Entry); }
    Three group(options);
    group[2].wire.is_slow = group[3].wire.is_slow = true;
    for (int round = 0; round < 100; ++round) {
        const Index before = group[1].status().commit_index;
        group.run(100ms, 5);
        REQUIRE(group[1].status().commit_index > before);
    }
}

// Deviation: longer elections.
TEST_CASE("an election ends although a needed voter has a very slow disk") {
    for (lr::Duration takes : {5s, 12s}) {
        Three group;
        group.down = {3};
        group.run(100ms, 1);  // Its log is behind, so it cannot win itself.
        group.down = {1};
        group[3].disk.takes = takes;
        group.run(5 * takes, 0);
        CHECK(group.leader() == 2);
    }
}

// Deviation: limited acknowledgements.
TEST_CASE("a follower that applies slowly is sent less, and nothing twice") {
    Options options{.snapshot_delta = 0, .append_bytes_max = 10 * sizeof(Entry)};
    options.inflight_messages_max = 4;
    SUBCASE("a limit in entries") { options.uncommitted_entries_max = 100; }
    SUBCASE("a limit in bytes") { options.uncommitted_bytes_max = 100 * sizeof(Entry); }
    Three group(options);
    group[3].wire.is_slow = true;
    std::uint64_t sent = 0, longest = 0;
    group.on_sent = [&](Timed&, const Message& message) {
        const auto* append = std::get_if<AppendEntries>(&message.body);
        if (append && message.to == ReplicaId{3}) sent += append->entries.size();
        const lr::Status status = group[3].status();
        longest = std::max(longest, status.last_log_index - status.last_applied);
    };
    group.run(3s, 5);
    group.run(100ms, 0);
    CHECK(group[2].machine.applied.size() == group.proposed);
    group.run(15s, 0);
    CHECK(longest <= 100 + 2 * 40);  // The limit and two windows.
    CHECK(sent == group.proposed);
    CHECK(group[3].machine.applied.size() == group.proposed);
}

// Deviation: sick replicas.
TEST_CASE("a follower with a backlog lets the other one lead, unless only it can win") {
    for (std::uint64_t slow : {2u, 3u})
        for (bool only_it_can_win : {false, true}) {
            const std::uint64_t fast = 5 - slow;
            Three group;
            group[slow].wire.is_slow = true;
            group.run(1s, 30);
            if (only_it_can_win) group.down = {fast};
            group.run(100ms, 1);
            group.down = {1};
            group.run(5s, 0);
            CHECK(group.leader() == (only_it_can_win ? slow : fast));
        }
}

TEST_CASE("a replica that had to win with a long backlog hands over") {
    Three group;
    group[2].wire.is_slow = true;
    group.run(2s, 30);
    group.down = {3};
    group.run(100ms, 1);
    group.down = {1};
    group.run(5s, 0);
    REQUIRE(group.leader() == 2);
    group.run(10s, 0);
    CHECK(group.leader() == 3);
}

TEST_CASE("a leader gives way soon if only its own disk stays hung after a stall of all") {
    Three group;
    for (Timed& node : group.nodes) node.disk.takes = 1000h;
    group.run(20s, 1);
    group[2].disk.takes = group[3].disk.takes = {};
    group.run(7s, 1);
    CHECK(group.leader() > 1);
}

TEST_CASE("a candidate allows for a slow voter only while no majority has responded") {
    Node node;
    auto campaign = [&] {
        node.advance(5s);
        node.poll(node.pre_votes());
        node.poll();
        REQUIRE(node.status().role == Role::candidate);
    };
    node.poll();
    campaign();
    campaign();
    node.advance(15s);
    node.poll({node.from(2, 2, lr::RequestVoteResponse{false, true})});
    campaign();
    node.advance(5s);
    REQUIRE(node.status().role == Role::candidate);
    SUBCASE("the vote is split") { node.poll({node.from(2, 3, lr::RequestVoteResponse{})}); }
    SUBCASE("it was lost, and the voter asks for votes itself") {
        node.poll({node.from(2, 3, lr::RequestVote{true, {}})});
    }
    node.advance(1s);
    CHECK(node.status().role == Role::pre_candidate);
}

TEST_CASE("a follower acknowledges less only while committed entries wait, also past snapshots") {
    Options options{.snapshot_delta = 7, .snapshot_trailing = 0};
    SUBCASE("a limit in entries") { options.uncommitted_entries_max = 10; }
    SUBCASE("a limit in bytes") { options.uncommitted_bytes_max = 10 * sizeof(Entry); }
    SlowFollower node(400, options);
    CHECK(node.hear(0) == 400);
    node.hear(300);
    for (std::uint64_t applied = 1; applied < 300; applied = node.status().last_applied.value) {
        REQUIRE(node.hear(300) == applied + 10);
        node.poll();
    }
    CHECK(node.hear(300) == 400);
}

TEST_CASE("a follower with a backlog lets three whole timeouts pass, after each leader anew") {
    SlowFollower node(100);
    for (int leader = 0; leader < 2; ++leader) {
        node.hear(100);
        for (int timeout = 0; timeout < 3; ++timeout) {
            node.time_out();
            node.advance(499ms);
            CHECK((node.status().role == Role::follower && !node.status().leader));
        }
        node.time_out();
        CHECK(node.status().role == Role::pre_candidate);
    }
}

TEST_CASE("a successor that has declined takes over when it has applied its backlog") {
    SlowFollower node(5);
    node.hear(5);
    for (int applied = 1; applied <= 5; ++applied) {
        node.poll({node.from(2, 1, lr::TimeoutNow{})});
        CHECK(node.status().role == (applied < 5 ? Role::follower : Role::candidate));
    }
}

TEST_CASE("a hung disk is noticed as soon in a late term as in the first, and the event says so") {
    Three group;
    group[2].now += 1h;
    group.run(100ms, 0);
    group[1].wire.transfer_to = ReplicaId{2};
    REQUIRE(group.settle());
    group[2].disk.takes = 1000h;
    group.run(10ms, 1);
    group.run(2s, 0);
    CHECK(group.leader() == 2);
    group.run(2s, 0);
    CHECK(group[2].wire.stepped_down == "its disk hangs");
}

TEST_CASE("a leader with a backlog stalls only while it applies entries of earlier terms") {
    for (const bool of_own_term : {false, true}) {
        SlowFollower node(of_own_term ? 0 : 200);
        node.elect();
        node.machine.pending.resize(200);
        for (int beat = 0; beat < 130; ++beat) {
            node.now += 50ms;
            const Index last = node.status().last_log_index;
            node.poll({node.from(2, 2, lr::AppendEntriesResponse{true, last, {}})});
        }
        REQUIRE(node.status().last_applied < node.status().commit_index);
        CHECK(node.wire.stalls == (of_own_term ? 0 : 2));
    }
}
