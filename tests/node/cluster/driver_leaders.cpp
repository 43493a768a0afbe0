// What a Driver does about who leads: priorities, an operator's transfer, and a leader that is
// sick.
#include "tests/node/fixtures/driven_cluster.hpp"

namespace {

using namespace driver_tests;

/// Three voters with these priorities. Replica 1 leads, and few heartbeats keep long runs cheap.
struct Prioritized : DrivenCluster {
    explicit Prioritized(const std::array<std::uint64_t, 3>& priorities) {
        for (std::uint64_t id = 1; id <= 3; ++id) {
            options(id).priority = priorities.at(testing::as_size(id - 1));
            options(id).heartbeat = 100ms;
            options(id).snapshot_every = 20;
        }
        found();
        run_for(300ms);
    }

    /// What replica `id` has told replica `to`.
    PlacementNotice notice(std::uint64_t id, std::uint64_t to) {
        const Introduction* said = (*this)[to].introduction_of({id});
        REQUIRE(said);
        return said->placement.value();
    }
    void fail_a_snapshot(std::uint64_t id) {
        (*this)[id].saves_fail = true;
        while ((*this)[id].failed_snapshots() == 0) {
            REQUIRE((*this)[id].text.size() < 30);
            write("x");
        }
    }
    void transfer(std::uint64_t from, std::uint64_t to) {
        Ending request;
        (*this)[from].transfer({to}, request);
        REQUIRE(within(1s, [&] { return !request.is_open(); }));
        REQUIRE(request.kind == "done");
    }
};

}  // namespace

TEST_CASE("driver_moves_the_leadership_to_the_highest_priority") {
    Prioritized cluster({0, 1, 2});
    CHECK(!cluster.leads_within(4s, 3));
    REQUIRE(cluster.within(2s, [&] { return cluster[1].log.count("transferring to") > 0; }));
    CHECK(cluster.leads_within(10ms, 3));
}

TEST_CASE("driver_announces_whether_its_replica_is_fit_to_lead") {
    Prioritized cluster({2, 1, 0});
    CHECK(cluster.notice(2, 1).condition == PlacementNotice::ready);
    auto expected = PlacementNotice::unfit;
    Duration delay = 250ms;
    SUBCASE("it stops") {
        cluster[2].has_requests = true;
        cluster[2].begin_to_stop();
        delay = 2ms;
    }
    SUBCASE("its disk went back in time") { cluster[2].hear_of_rollback(); }
    SUBCASE("a snapshot has failed") { cluster.fail_a_snapshot(2); }
    SUBCASE("its sync hangs") {
        cluster.hang_disk(2, 1min);
        cluster.write("x");
        delay = 800ms;
    }
    SUBCASE("no majority is connected") {
        for (const std::uint64_t other : {1u, 3u}) cluster.kill(other);
        delay = 1s;
    }
    SUBCASE("a job has its state") {
        cluster.hang_disk(2, 1min);
        cluster[2].borrow_machine();
        expected = PlacementNotice::busy;
    }
    cluster.run_for(delay);
    CHECK(cluster.notice(2, 2).condition == expected);
}

TEST_CASE("driver_announces_how_many_voters_it_reaches") {
    Prioritized cluster({1, 0, 0});
    cluster.start(4);
    Ending addition;
    cluster[1].add(learner(4), addition);
    cluster.run_for(1s);
    REQUIRE(cluster[1].view().is_connected({4}));
    CHECK(cluster.notice(1, 2).connected_voters == 3);
    cluster.kill(3);
    cluster.run_for(300ms);
    CHECK(cluster.notice(1, 2).connected_voters == 2);
}

TEST_CASE("driver_lets_a_preferred_voter_campaign_first") {
    Prioritized cluster({3, 2, 1});
    const auto yields = [&](std::uint64_t id) { return cluster[id].withholds_pre_votes(); };
    CHECK(!yields(1));
    CHECK(!yields(2));
    CHECK(yields(3));
    SUBCASE("unless that is gone") {
        cluster.kill(2);
        CHECK(cluster.within(300ms, [&] { return !yields(3); }));
    }
    SUBCASE("only while it knows a leader") {
        cluster.pause(1, 5s);
        cluster.pause(2, 5s);
        REQUIRE(cluster.within(2s, [&] { return !cluster[3].status().leader; }));
        CHECK(!yields(3));
    }
}

TEST_CASE("driver_keeps_the_leader_that_an_operator_has_chosen") {
    Prioritized cluster({2, 1, 0});
    cluster.transfer(1, 3);
    CHECK(cluster.leads_within(10ms, 3));
    CHECK(!cluster.leads_within(7s, 1));
}

TEST_CASE("driver_carries_out_a_transfer_at_once_and_announces_it") {
    Prioritized cluster({0, 0, 0});
    CHECK(!cluster[1].introduction().placement);
    cluster.transfer(1, 2);
    CHECK(cluster.notice(1, 1).chosen.value == 2);
    CHECK(cluster.leads_within(10ms, 2));
}

TEST_CASE("driver_defers_a_transfer_for_an_operator") {
    Prioritized cluster({0, 1, 0});
    cluster.run_for(3s);
    Ending addition;  // Replica 4 does not run, so this takes its five seconds.
    cluster[1].add(voter(4), addition);
    CHECK(!cluster.leads_within(4s, 2));
    CHECK(cluster.leads_within(2s, 2));
}

TEST_CASE("driver_of_a_leader_that_stops_prefers_a_priority_to_a_longer_log") {
    Prioritized cluster({2, 1, 0});
    cluster.wires.distances[2] = 20ms;
    cluster.run_for(300ms);
    cluster.write("x");
    cluster[1].begin_to_stop();
    CHECK(cluster.ends_within(500ms, 1));
    CHECK(cluster[2].leads());
}

TEST_CASE("driver_of_a_sick_leader_gives_way") {
    Prioritized cluster({2, 0, 1});
    SUBCASE("its snapshots fail") {
        cluster.fail_a_snapshot(1);
        REQUIRE(cluster.within(30s, [&] { return cluster[1].failed_snapshots() == 3; }));
        CHECK(cluster[1].leads());
        cluster[1].saves_fail = false;
    }
    SUBCASE("its snapshot cannot be sent") { cluster[1].note_unreadable_snapshot(); }
    cluster[1].wake();
    CHECK(cluster.leads_within(10ms, 3));
    // Its priority does not count for a while, although it seems well again.
    CHECK(!cluster.leads_within(7s, 1));
    CHECK(cluster.notice(1, 3).condition == PlacementNotice::unfit);
}

TEST_CASE("driver_of_a_sick_follower_does_not_give_way") {
    Prioritized cluster({2, 1, 0});
    cluster[2].note_unreadable_snapshot();
    cluster.run_for(300ms);
    CHECK(cluster[1].leads());
    CHECK(cluster[2].log.count("handing over") == 0);
    CHECK(cluster.notice(2, 1).condition == PlacementNotice::ready);
}

TEST_CASE("driver_counts_a_snapshot_that_hangs_for_a_minute_as_sickness") {
    DrivenCluster cluster(1);
    cluster.options(1).priority = 1;
    cluster.options(1).snapshot_every = 5;
    cluster.options(1).heartbeat = 400ms;
    cluster.setup(1).leads_at_once = true;  // The minute is not that of the replica's clock.
    cluster.found();
    Program& program = cluster[1];
    while (program.status().last_applied.value < 4) cluster.write("x");
    program.propose("y");
    REQUIRE(cluster.within(1s, [&] { return program.is_saving(); }));
    cluster.hang_disk(1, 1h);
    for (const bool hangs : {false, true}) {
        cluster.run_for(hangs ? 200ms : 59'900ms);
        program.wake();
        cluster.run_for(1ms);
        CHECK(program.log.count("a snapshot has not ended") == (hangs ? 1 : 0));
        CHECK(program.introduction().placement.value().condition ==
              (hangs ? PlacementNotice::unfit : PlacementNotice::ready));
    }
}
