// Learners and ids that return, crossed with the other features. How replica 3 came to its place
// must make no difference: each result depends only on whether it has a vote now.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include "../support/watched_cluster.hpp"

namespace {

using namespace support;
using namespace support::watched;
using Cluster = WatchedCluster<SteppingMachine>;
constexpr lr::Duration timeout = Cluster::timeout;
constexpr lr::Duration promptly = 10ms;  // Some round trips, and much less than a heartbeat.

enum class Place { none, learner, voter };
enum class Absence { none, told, told_and_wiped, unaware, unaware_and_wiped };
enum class Sequel { none, other_leader, restart_from_snapshots };

/// Replicas 1 and 2 always vote. Replica 3 has a first place, may be removed, and has a last place.
struct Past {
    Place first;
    Absence absence;
    Place last;
    Sequel sequel;
};

Ids voters_with(Place place) { return place == Place::voter ? Ids{1, 2, 3} : Ids{1, 2}; }
Ids learners_with(Place place) { return place == Place::learner ? Ids{3} : Ids{}; }

void take_snapshot(Cluster& cluster, std::uint64_t id) {
    const Index end = cluster[id].replica->request_snapshot();
    cluster.wake(id);
    REQUIRE(cluster.run_until(timeout, [&] { return cluster[id].status().snapshot.index >= end; }));
}

/// The leader still knows a replica that is unaware of its removal, when that replica returns.
void remove_for_a_while(Cluster& cluster, Absence absence) {
    const bool is_unaware = absence == Absence::unaware || absence == Absence::unaware_and_wiped;
    if (is_unaware) cluster.isolated = {3};
    cluster.change({1, 2}, {});
    cluster.run(150ms);
    CHECK(cluster[1].status().progress.size() == (is_unaware ? 3 : 2));
    cluster.write(3);
    if (absence == Absence::told_and_wiped || absence == Absence::unaware_and_wiped) {
        cluster[3].wipe();
        cluster.start(3);
    }
}

void live_through(Cluster& cluster, const Past& past) {
    cluster.write(3);
    cluster.settle();
    if (past.first == Place::none) cluster.start(3);
    if (past.absence != Absence::none) remove_for_a_while(cluster, past.absence);
    cluster.change(voters_with(past.last), learners_with(past.last));
    cluster.isolated.clear();
    cluster.settle(timeout / 4);
    CHECK(cluster[1].wire.lost_disks.empty());
    if (past.sequel == Sequel::other_leader) cluster.make_leader(2);
    if (past.sequel == Sequel::restart_from_snapshots) {
        for (std::uint64_t id : {1U, 2U, 3U}) take_snapshot(cluster, id);
        for (std::uint64_t id : {1U, 2U, 3U}) cluster.restart(id);
    }
    cluster.make_leader(1);
}

std::vector<Past> all_pasts() {
    using enum Absence;
    std::vector<Past> pasts;
    for (Place last : {Place::learner, Place::voter}) {
        for (Sequel sequel : {Sequel::none, Sequel::other_leader, Sequel::restart_from_snapshots})
            for (Place first : {Place::none, Place::learner, Place::voter})
                pasts.push_back({first, none, last, sequel});
        for (Absence absence : {told, told_and_wiped, unaware, unaware_and_wiped})
            for (Place first : {Place::learner, Place::voter})
                pasts.push_back({first, absence, last, Sequel::none});
        pasts.push_back({Place::voter, unaware_and_wiped, last, Sequel::restart_from_snapshots});
    }
    return pasts;
}

void after_each_past(const std::function<void(Cluster&, bool votes)>& check,
                     lr::Duration lease_reads = lr::Duration::max()) {
    for (const Past& past : all_pasts()) {
        INFO("first place ", past.first, ", absence ", past.absence, ", last place ", past.last,
             ", sequel ", past.sequel);
        Cluster cluster(voters_with(past.first), learners_with(past.first),
                        {.snapshot_trailing = 0, .lease_reads = lease_reads});
        live_through(cluster, past);
        check(cluster, past.last == Place::voter);
    }
}

void add_fourth_voter(Cluster& cluster, bool third_votes) {
    cluster.start(4);
    third_votes ? cluster.change({1, 2, 3, 4}, {}) : cluster.change({1, 2, 4}, {3});
}

}  // namespace

TEST_CASE("any member applies and reads promptly, and catches up by one snapshot") {
    after_each_past([](Cluster& cluster, bool) {
        CHECK(cluster.await_applied(3, cluster.propose(1, 1), promptly));
        CHECK(cluster.serves_read(3, promptly));
        cluster.isolated = {3};
        cluster.write(3);
        take_snapshot(cluster, 1);
        const std::size_t before = cluster[3].machine.snapshots_set;
        cluster.isolated.clear();
        CHECK(cluster.serves_read(3, timeout / 4));
        CHECK(cluster[3].machine.snapshots_set == before + 1);
    });
}

TEST_CASE("only a voter counts for commits, reads, leases and the leader's quorum") {
    auto check = [](Cluster& cluster, bool votes) {
        cluster[2].stop();
        CHECK(cluster.await_applied(1, cluster.propose(1, 1), timeout / 2) == votes);
        CHECK(cluster.serves_read(1, promptly) == votes);
        CHECK(cluster.serves_read(3, promptly) == votes);
        cluster.run(timeout);
        CHECK(cluster.leader() == (votes ? 1 : 0));
    };
    after_each_past(check);
    after_each_past(check, 100ms);
}

TEST_CASE("only a voter helps to elect a leader, and a learner raises no term") {
    after_each_past([](Cluster& cluster, bool votes) {
        const Term term = cluster[1].status().term;
        cluster[1].stop();
        CHECK(cluster.run_until(4 * timeout, [&] { return cluster.leader() != 0; }) == votes);
        if (votes) return;
        CHECK(cluster[3].status().role == lr::Role::follower);
        CHECK(cluster[3].status().term == term);
        CHECK(!cluster[3].status().leader);
    });
}

TEST_CASE("only a voter takes over, and a transfer to a learner delays no transition") {
    after_each_past([](Cluster& cluster, bool votes) {
        cluster.ask_transfer(3);
        cluster.run(promptly);
        REQUIRE(cluster.leader() == (votes ? 3 : 1));
        CHECK(cluster.await_applied(2, cluster.propose(cluster.leader(), 1), promptly));
    });
}

TEST_CASE("a leader that is removed hands over to a voter, also if a learner is quicker") {
    after_each_past([](Cluster& cluster, bool votes) {
        add_fourth_voter(cluster, votes);
        cluster[4].disk.takes = 20ms;
        votes ? cluster.ask_change({3, 4}, {2}) : cluster.ask_change({4}, {2, 3});
        REQUIRE(cluster.run_until(timeout / 4, [&] { return cluster.leader() > 1; }));
        CHECK(cluster.leader() == (votes ? 3 : 4));
    });
}

TEST_CASE("a leader whose disk hangs gives way only if the other voters are a majority") {
    after_each_past([](Cluster& cluster, bool votes) {
        cluster[1].disk.takes = 1h;
        cluster.propose(1, 1);
        CHECK(cluster.run_until(5 * timeout, [&] { return cluster.leader() != 1; }) == votes);
    });
}

TEST_CASE("a leader compares its disk only with the disks of voters") {
    after_each_past([](Cluster& cluster, bool votes) {
        add_fourth_voter(cluster, votes);
        for (std::uint64_t id : {1U, 2U, 4U}) cluster[id].disk.takes = 1h;
        cluster.propose(1, 1);
        CHECK(cluster.run_until(5 * timeout, [&] { return cluster.leader() != 1; }) == votes);
    });
}

TEST_CASE("a leader whose machine stalls hands over only to a voter") {
    after_each_past([](Cluster& cluster, bool votes) {
        cluster[1].machine.blocked_until = cluster[2].machine.blocked_until = lr::never;
        cluster.propose(1, 1);
        cluster.run_until(10 * timeout, [&] { return cluster.leader() > 1; });
        CHECK(cluster.leader() == (votes ? 3 : 1));
    });
}

TEST_CASE("the lost disk of any member is noticed, and the member can return after a removal") {
    after_each_past([](Cluster& cluster, bool votes) {
        cluster[3].wipe();
        cluster.start(3);
        cluster.run(timeout / 4);
        CHECK(cluster[1].wire.lost_disks == std::set<std::uint64_t>{3});
        CHECK(cluster[3].status().last_log_index == Index{});
        cluster.change({1, 2}, {});
        votes ? cluster.change({1, 2, 3}, {}) : cluster.change({1, 2}, {3});
        CHECK(cluster.serves_read(3, promptly));
    });
}

TEST_CASE("a change does not take the word of a learner for the word of a missing voter") {
    after_each_past([](Cluster& cluster, bool) {
        cluster.ask_change({1, 4}, {2, 3});
        cluster.run(timeout / 4);
        CHECK(cluster.await_applied(3, cluster.propose(1, 1), promptly));
        cluster.start(4);
        cluster.run(timeout / 4);
        cluster.isolated = {2, 3};
        CHECK(cluster.await_applied(4, cluster.propose(1, 1), promptly));
    });
}
