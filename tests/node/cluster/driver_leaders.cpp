// What a Driver does about who leads: priorities, an operator's transfer, and a leader that is
// sick.
//
// Labels: slow nightly_only long_with_sanitizers
#include "little_raft/node/engine/state/proposal.hpp"
#include "tests/node/fixtures/driven_cluster.hpp"

namespace {

using namespace driver_tests;

/// Voters with these priorities. Replica 1 leads, and few heartbeats keep long runs cheap.
struct Prioritized : DrivenCluster {
    explicit Prioritized(const std::vector<std::uint64_t>& priorities)
        : DrivenCluster(priorities.size()) {
        for (std::uint64_t id = 1; id <= priorities.size(); ++id) {
            options(id).priority = priorities.at(testing::detail::as_size(id - 1));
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
    /// From now on, that follower looks healthy to the leader, but declines to campaign.
    void leave_an_entry_unapplied(std::uint64_t id) {
        Program& follower = (*this)[id];
        follower.prevent_applying();
        (*this)[1].propose("x");
        run_for(300ms);
        REQUIRE(follower.status().last_applied < follower.status().commit_index);
    }
    void make_sick(std::uint64_t leader) {
        (*this)[leader].mark_unreadable_snapshot();
        (*this)[leader].wake();
    }
    void transfer(std::uint64_t from, std::uint64_t to) {
        Ending request;
        (*this)[from].transfer({to}, request);
        REQUIRE(within(1s, [&] { return !request.is_open(); }));
        REQUIRE(request.kind == "done");
    }
};

/// Four voters. Replica 1 leads, and replica 2 is preferred.
struct FourVoters : DrivenCluster {
    explicit FourVoters(std::uint64_t version_max_of_last = latest_cluster_version)
        : DrivenCluster(4) {
        for (std::uint64_t id = 1; id <= 4; ++id) options(id).heartbeat = 200ms;
        options(2).priority = 1;
        setup(4).cluster_version_max = version_max_of_last;
        found();
        run_for(500ms);
    }

    /// The joint membership lasts for that time, because two replicas respond but store nothing.
    void remove_last_slowly(Duration time) {
        for (const std::uint64_t id : {3u, 4u}) hang_disk(id, time);
        (*this)[1].remove({4}, removal);
        REQUIRE(within(1s, [this] { return is_joint(); }));
    }
    bool is_joint() { return !(*this)[1].view().membership().outgoing.empty(); }

    Ending removal;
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
    // Whether the timeout that makes a replica forget its leader also begins a campaign.
    const auto campaigns = [&](std::uint64_t id) {
        REQUIRE(cluster.within(2s, [&] { return !cluster[id].status().leader; }));
        return cluster[id].status().role == Role::pre_candidate;
    };
    SUBCASE("the preferred voter campaigns") {
        for (const std::uint64_t id : {1u, 3u}) cluster.pause(id, 5s);
        CHECK(campaigns(2));
    }
    SUBCASE("another voter skips one round") {
        for (const std::uint64_t id : {1u, 2u}) cluster.pause(id, 5s);
        CHECK(!campaigns(3));
        CHECK(cluster.within(1s, [&] { return cluster[3].status().role == Role::pre_candidate; }));
    }
    SUBCASE("unless the preferred voter is gone") {
        cluster.kill(2);
        cluster.run_for(300ms);
        cluster.pause(1, 5s);
        CHECK(campaigns(3));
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

TEST_CASE("driver_begins_no_transfer_until_an_earlier_one_has_timed_out") {
    Ending request;
    Prioritized cluster({0, 0, 0});
    cluster.fail_a_snapshot(3);
    cluster.leave_an_entry_unapplied(2);
    SUBCASE("an operator has begun it") { cluster.transfer(1, 2); }
    SUBCASE("a sick leader has begun it") { cluster.make_sick(1); }
    cluster.run_for(300ms);
    cluster[1].transfer({3}, request);
    REQUIRE(cluster.within(10ms, [&] { return !request.is_open(); }));
    CHECK(request.is("try_again", "in progress"));
    cluster.run_for(1s);
    cluster.transfer(1, 3);
    CHECK(cluster.leads_within(10ms, 3));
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

TEST_CASE("driver_of_a_leader_that_stops_passes_over_a_successor_that_is_stuck") {
    Prioritized cluster({2, 1, 0});
    SUBCASE("it declines to campaign") { cluster.leave_an_entry_unapplied(2); }
    SUBCASE("its process is paused") { cluster.pause(2, 1min); }
    SUBCASE("its disk hangs") {
        cluster.hang_disk(2, 1min);
        cluster.write("x");
    }
    cluster[1].begin_to_stop();
    CHECK(cluster.ends_within(400ms, 1));
    CHECK(cluster[3].leads());
}

TEST_CASE("driver_of_a_leader_that_stops_asks_all_voters_in_turn") {
    for (const std::uint64_t willing : {2U, 3U, 4U, 5U}) {
        CAPTURE(willing);
        Prioritized cluster({0, 0, 0, 0, 0});
        for (const std::uint64_t id : {2U, 3U, 4U, 5U})
            if (id != willing) cluster.leave_an_entry_unapplied(id);
        cluster[1].begin_to_stop();
        CHECK(cluster.ends_within(1200ms, 1));
        CHECK(cluster[willing].leads());
    }
}

TEST_CASE("driver_of_a_sick_leader_gives_way") {
    Prioritized cluster({2, 0, 1});
    SUBCASE("its snapshots fail") {
        cluster.fail_a_snapshot(1);
        REQUIRE(cluster.within(30s, [&] { return cluster[1].failed_snapshots() == 3; }));
        CHECK(cluster[1].leads());
        cluster[1].saves_fail = false;
    }
    SUBCASE("its snapshot cannot be sent") { cluster[1].mark_unreadable_snapshot(); }
    cluster[1].wake();
    CHECK(cluster.leads_within(10ms, 3));
    // Its priority does not count for a while, although it seems well again.
    CHECK(!cluster.leads_within(7s, 1));
    CHECK(cluster.notice(1, 3).condition == PlacementNotice::unfit);
}

TEST_CASE("driver_of_a_sick_leader_tries_other_successors_until_one_accepts") {
    for (const std::uint64_t willing : {2U, 3U, 4U, 5U}) {
        CAPTURE(willing);
        Prioritized cluster({0, 0, 0, 0, 0});
        for (const std::uint64_t id : {2U, 3U, 4U, 5U})
            if (id != willing) cluster.leave_an_entry_unapplied(id);
        cluster.make_sick(1);
        CHECK(cluster.leads_within(7s, willing));
    }
}

TEST_CASE("driver_of_a_sick_leader_asks_a_successor_again_after_all_have_declined") {
    Prioritized cluster({0, 0, 0});
    cluster.wires.distances[2] = 60ms;  // Replica 2 responds later, so it is never the best choice.
    for (const std::uint64_t id : {2U, 3U}) cluster.leave_an_entry_unapplied(id);
    cluster.make_sick(1);
    cluster.run_for(5200ms);
    REQUIRE(cluster[1].leads());
    cluster[2].before_next_poll = nullptr;
    CHECK(cluster.leads_within(5s, 2));
}

TEST_CASE("driver_of_a_sick_leader_starts_with_the_best_successor_in_each_term") {
    Prioritized cluster({0, 2, 1});
    for (int handovers = 1; handovers <= 2; ++handovers) {
        REQUIRE(cluster.leads_within(10s, 2));
        cluster.run_for(31s);  // By then, replica 1 no longer counts as sick.
        cluster.transfer(2, 1);
        cluster.run_for(1s);
        REQUIRE(cluster[1].leads());
        cluster.make_sick(1);
        cluster.run_for(100ms);
        CHECK(cluster[1].log.count("handing leadership over to replica 2") == handovers);
    }
}

TEST_CASE("driver_of_a_sick_leader_whose_only_fitter_successor_declines") {
    Ending removal;
    Prioritized cluster({0, 0, 0});
    cluster.fail_a_snapshot(3);
    cluster.leave_an_entry_unapplied(2);
    cluster.make_sick(1);
    cluster.run_for(300ms);
    REQUIRE(cluster[1].log.count("handing leadership over to replica 2") == 1);
    const Term term = cluster[1].status().term;
    SUBCASE("does not turn to a voter that is just as sick") { cluster.run_for(5s); }
    SUBCASE("can remove that successor") {
        cluster[1].remove({2}, removal);
        CHECK(cluster.within(5s, [&] { return removal.kind == "done"; }));
    }
    CHECK(cluster[1].leads());
    CHECK(cluster[1].status().term == term);
}

TEST_CASE("driver_of_a_sick_leader_stays_if_the_others_are_as_sick") {
    Prioritized cluster({0, 0, 0});
    for (int round = 0; round < 100; ++round) {
        if (const std::uint64_t leader = cluster.leader())
            cluster[leader].mark_unreadable_snapshot();
        cluster.run_for(100ms);
    }
    int handovers = 0;
    for (const std::uint64_t id : {1U, 2U, 3U})
        handovers += cluster[id].log.count("handing leadership over");
    CHECK(handovers == 2);
}

TEST_CASE("driver_of_an_outvoted_leader_sends_no_snapshot") {
    DrivenCluster cluster(1);
    cluster.options(1).snapshot_every = 5;
    cluster.found();
    for (int count = 0; count < 30; ++count) cluster.write("x");
    cluster.run_for(1s);
    cluster[1].save_outvoted(Outvoted{});
    cluster.start(2);
    Ending addition;
    cluster[1].add(learner(2), addition);
    cluster.run_for(3s);
    CHECK(cluster[2].text.empty());
    cluster[1].save_outvoted(std::nullopt);
    cluster.run_for(3s);
    CHECK(cluster[2].text.size() == 30);
}

TEST_CASE("driver_of_a_sick_follower_does_not_give_way") {
    Prioritized cluster({2, 1, 0});
    cluster[2].mark_unreadable_snapshot();
    cluster.run_for(300ms);
    CHECK(cluster[1].leads());
    CHECK(cluster[2].log.count("handing leadership over") == 0);
    CHECK(cluster.notice(2, 1).condition == PlacementNotice::ready);
}

TEST_CASE("driver_counts_a_snapshot_that_hangs_for_a_minute_as_sickness") {
    DrivenCluster cluster(1);
    cluster.options(1).priority = 1;
    cluster.options(1).snapshot_every = 5;
    cluster.options(1).heartbeat = 400ms;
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
        CHECK(program.log.count("a snapshot has not finished") == (hangs ? 1 : 0));
        CHECK(program.introduction().placement.value().condition ==
              (hangs ? PlacementNotice::unfit : PlacementNotice::ready));
    }
}

TEST_CASE("driver_never_transfers_for_a_priority_during_a_joint_consensus") {
    FourVoters cluster;
    // A disk that hangs beyond the election timeout would forbid the transfer too.
    for (const std::uint64_t id : {3u, 4u}) {
        cluster.options(id).election_timeout = 12s;
        cluster.start(id);
        cluster.run_for(500ms);
    }
    cluster.remove_last_slowly(12s);
    cluster.run_for(11s);
    REQUIRE(cluster.is_joint());
    CHECK(cluster[1].log.count("transferring to") == 0);
    CHECK(cluster.leads_within(3s, 2));
}

TEST_CASE("driver_never_raises_the_cluster_version_above_the_limit_of_a_leaving_member") {
    FourVoters cluster(version_of_services);
    cluster.remove_last_slowly(2s);
    const Index joint = cluster[1].status().last_log_index;
    cluster.run_for(1s);
    CHECK(cluster[1].status().last_log_index.value == joint.value);
    CHECK(cluster[1].cluster_version() == version_of_services);
    CHECK(
        cluster.within(2s, [&] { return cluster[1].cluster_version() == latest_cluster_version; }));
}

TEST_CASE("driver_never_refuses_a_vote_for_a_priority") {
    // The transfer needs the vote of the preferred replica, or of one that yields to it.
    for (const std::uint64_t silent : {2u, 3u}) {
        FourVoters cluster;
        REQUIRE(cluster[3].priority_of({2}) > cluster[3].priority_of({3}));
        cluster.pause(silent, 1min);
        Ending request;
        cluster[1].transfer({4}, request);
        CHECK(cluster.leads_within(400ms, 4));
    }
}

TEST_CASE("driver_keeps_an_operators_choice_through_restarts_of_others_until_an_election") {
    Prioritized cluster({2, 1, 0});
    cluster.transfer(1, 3);
    REQUIRE(cluster.leads_within(1s, 3));
    for (const std::uint64_t id : {1u, 2u}) {
        cluster.run_for(500ms);
        cluster.start(id);
    }
    CHECK(!cluster.within(7s, [&] { return cluster.leader() != 3; }));
    // This election is no operator's, and the preferred replica does not win it.
    cluster[3].view().transfer_to({2});
    cluster[3].wake();
    REQUIRE(cluster.leads_within(1s, 2));
    CHECK(cluster.leads_within(7s, 1));
}

TEST_CASE("driver_keeps_the_priorities_after_a_transfer_that_it_has_refused") {
    Prioritized cluster({0, 1, 0});
    cluster.kill(3);
    Ending request;
    cluster[1].transfer({3}, request);
    REQUIRE(cluster.within(2s, [&] { return !request.is_open(); }));
    CHECK(request.kind == "refused");
    CHECK(cluster[1].introduction().placement.value().chosen.value == 0);
    CHECK(cluster.leads_within(7s, 2));
}
