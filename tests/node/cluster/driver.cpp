// How a Driver starts, when it takes turns and sends, and what it does while its replica takes no
// part.
//
// Labels: slow nightly_only long_with_sanitizers
#include "little_raft/node/engine/state/proposal.hpp"
#include "little_raft/node/testing/environment/simulated_disk.hpp"
#include "tests/node/fixtures/driven_cluster.hpp"

namespace {

using namespace driver_tests;

void take_time(Duration time) { simulation::SimulatedHost::take_time(time); }

/// From now on, each turn takes 100 microseconds and asks for the next turn.
void keep_busy(Program& program) {
    program.after_next_poll = [&program] {
        take_time(100us);
        program.wake();
        keep_busy(program);
    };
}

/// Replica 1 has a snapshot, and a log that begins after entry 1.
void make_snapshot(DrivenCluster& cluster) {
    cluster.options(1).snapshot_every = 5;
    cluster.found();
    for (const char* command : {"a", "b", "c", "d", "e", "f", "g"}) cluster.write(command);
    REQUIRE(cluster[1].status().first_log_index.value > 1);
}

std::uint64_t messages_sent(const Program& program) {
    std::uint64_t sum = 0;
    for (const std::uint64_t count : program.status().counters.sent) sum += count;
    return sum;
}

}  // namespace

TEST_CASE("driver_refuses_a_start_that_cannot_work") {
    DrivenCluster cluster(1);
    const char* reason = "";
    SUBCASE("a restore did not finish") {
        cluster.options(1).restore = "/backup";
        reason = "did not finish";
    }
    SUBCASE("the snapshot is gone") {
        make_snapshot(cluster);
        cluster.kill(1);
        cluster.volume(1).remove("/data/snapshot");
        reason = "/data/snapshot is missing";
    }
    SUBCASE("the machine cannot load the snapshot") {
        make_snapshot(cluster);
        cluster.setup(1).loads_fail = true;
        reason = "it cannot load";
    }
    SUBCASE("the replica has a fault") {
        cluster.options(1).heartbeat = 0s;
        reason = "heartbeat";
    }
    SUBCASE("a successor would not find it by its address") {
        cluster.options(1).auto_join = {address_of(2).text()};
        cluster.options(1).address = address_of(7).text();
        reason = "--auto-join needs the two to match";
    }
    CHECK_THROWS_WITH(cluster.construct(1), doctest::Contains(reason));
}

TEST_CASE("driver_knows_its_past_before_its_first_turn") {
    DrivenCluster cluster(1);
    make_snapshot(cluster);
    CHECK(cluster[1].log.count("recovered in") == 0);
    const Status before = cluster[1].status();
    cluster.options(1).auto_join = {address_of(2).text()};
    cluster.options(1).address = address_of(7).text();  // A replica with a log may start so.
    cluster.options(1).priority = 3;
    Program& restarted = cluster.construct(1);
    CHECK(restarted.log.count(fmt::format("term {}, snapshot up to entry {}, log up to entry {}",
                                          before.term.value, before.snapshot.index.value,
                                          before.last_log_index.value)) == 1);
    CHECK(restarted.introduction().version_min == latest_cluster_version);
    CHECK(restarted.introduction().next_id == 2);
    CHECK(restarted.priority_of({1}) == 3);
}

TEST_CASE("driver_refuses_a_member_whose_removal_only_a_snapshot_records") {
    DrivenCluster cluster(2);
    cluster.options(1).snapshot_every = 5;
    cluster.found();
    Ending removal;
    cluster[1].remove({2}, removal);
    cluster.run_for(200ms);
    REQUIRE(removal.kind == "done");
    cluster.kill(2);
    for (int count = 0; count < 10; ++count) cluster.write("x");
    cluster.start(1);
    REQUIRE(cluster.leads_within(2s, 1));
    cluster.start(2);
    cluster.run_for(200ms);
    CHECK(cluster[1].refused_unknown() > 0);
    CHECK(cluster[1].peer_count() == 0);
}

TEST_CASE("driver_asks_for_one_turn_at_a_time") {
    DrivenCluster cluster(1);
    Program& program = cluster.construct(1);
    program.wake();
    CHECK(program.posted_turns == 0);
    program.start();
    CHECK(program.posted_turns == 1);
    REQUIRE(cluster.leads_within(2s, 1));
    cluster.run_for(100ms);

    const int turns = program.turns;
    program.signals.wake();
    CHECK(program.posted_turns == 1);
    program.wake();
    CHECK(program.posted_turns == 1);
    // Work that arrives within a turn may have been missed by that turn.
    program.before_next_poll = [&] { program.wake(); };
    cluster.run_for(1ms);
    CHECK(program.turns == turns + 2);
}

TEST_CASE("driver_wakes_when_its_program_wants_a_turn") {
    DrivenCluster cluster(1);
    cluster.options(1).heartbeat = 400ms;
    cluster.found();
    Program& program = cluster[1];
    const auto set_alarm = [&](Duration delay) {
        program.after_next_poll = [&program, delay] { program.alarm = program.now() + delay; };
        program.wake();
    };
    const int turns = program.turns;
    set_alarm(200ms);
    cluster.run_for(1ms);
    for (int alarms = 0; alarms < 3; ++alarms) {
        set_alarm(30ms);
        cluster.run_for(29ms);
        CHECK(program.alarms == alarms);
        cluster.run_for(2ms);
        CHECK(program.alarms == alarms + 1);
    }
    set_alarm(1ns);
    cluster.run_for(1ms);
    CHECK(program.alarms == 4);
    CHECK(program.turns <= turns + 10);
}

TEST_CASE("driver_lets_only_a_sole_voter_without_leases_lead_at_once") {
    const struct {
        std::uint64_t voters;
        bool has_leases, leads;
    } cases[] = {{1, false, true}, {1, true, false}, {2, false, false}};
    for (const auto& each : cases) {
        INFO("case ", &each - cases);
        DrivenCluster cluster(each.voters);
        if (each.has_leases) cluster.options(1).lease_drift = 10ms;
        cluster.start_founders();
        CHECK(cluster.leads_within(400ms, 1) == each.leads);
        cluster.run_for(2s);
        CHECK(cluster.leader() != 0);
    }
}

TEST_CASE("driver_abstains_once_for_the_timeout_of_its_earlier_leases") {
    for (const std::uint64_t voters : {1U, 3U}) {
        DrivenCluster cluster(voters);
        auto restart_all = [&](Duration timeout, std::optional<Duration> drift) {
            for (std::uint64_t id = 1; id <= voters; ++id) {
                cluster.options(id).election_timeout = timeout;
                cluster.options(id).lease_drift = drift;
                cluster.start(id);
            }
        };
        auto has_leader = [&] { return cluster.leader() != 0; };
        restart_all(5s, 10ms);
        REQUIRE(cluster.within(30s, has_leader));
        restart_all(500ms, 10ms);
        CHECK(!cluster.within(3s, has_leader));
        restart_all(500ms, {});
        CHECK(!cluster.within(5s, has_leader));
        CHECK(cluster.within(3s, has_leader));
        restart_all(500ms, {});
        CHECK(cluster.within(3s, has_leader));
    }
}

TEST_CASE("driver_neither_votes_nor_campaigns_while_an_earlier_lease_may_run") {
    DrivenCluster cluster;
    cluster.options(2).election_timeout = 5s;
    cluster.options(2).lease_drift = 10ms;
    cluster.start_founders();
    cluster.run_for(15s);
    cluster.kill(1);
    cluster.options(2).election_timeout = 500ms;
    for (const std::uint64_t id : {2U, 3U}) cluster.start(id);
    auto has_leader = [&] { return cluster.leader() != 0; };
    CHECK(!cluster.within(5s, has_leader));
    CHECK(cluster.within(3s, has_leader));
}

TEST_CASE("driver_announces_a_lease_only_when_a_restart_would_remember_it") {
    DrivenCluster cluster;
    cluster.found();
    cluster.options(2).lease_drift = 10ms;
    cluster.construct(2);
    cluster.hang_disk(2, 5s);
    cluster[2].start();
    auto has_announced = [&] { return cluster[2].introduction().lease > 0ms; };
    CHECK(!cluster.within(4s, has_announced));
    CHECK(cluster.within(4s, has_announced));
}

TEST_CASE("driver_warns_once_of_a_follower_that_grants_no_lease") {
    DrivenCluster cluster;
    for (const std::uint64_t id : {1U, 2U}) cluster.options(id).lease_drift = 10ms;
    cluster.found();
    cluster.run_for(5s);
    CHECK(cluster[1].log.count("replica 3 grants leases of 0 ms instead of 490 ms") == 1);
    CHECK(cluster[1].log.count("replica 2 grants") == 0);
}

TEST_CASE("driver_campaigns_at_once_only_in_its_first_poll") {
    DrivenCluster cluster(1);
    cluster.options(1).test_hooks.campaigns_at_once = true;
    cluster.start(1);
    CHECK(cluster.leads_within(100ms, 1));
    const Counters first = cluster[1].status().counters;
    cluster.run_for(100ms);
    cluster.write("x");
    CHECK(cluster[1].status().counters.dropped == first.dropped);
    CHECK(cluster[1].status().counters.elections_started == 1);
}

TEST_CASE("driver_begins_a_cluster_with_its_identity_and_then_raises_the_version") {
    DrivenCluster cluster;
    cluster.setup(3).cluster_version_max = version_of_services;
    cluster.start_founders();
    REQUIRE(cluster.within(5s, [&] { return cluster.leader() != 0; }));
    cluster.run_for(20ms);
    const std::string identity = cluster[1].introduction().mark.identity;
    CHECK(identity.size() == identity_size);
    for (std::uint64_t id = 1; id <= 3; ++id) {
        Program& program = cluster[id];
        CHECK(program.stored_identity() == identity);
        CHECK(program.cluster_version() == version_of_services);
        CHECK(program.introduction().version_min == version_of_services);
        CHECK(program.leaders == std::to_string(cluster.leader()));
        CHECK(program.status().last_log_index.value == 3);  // With the leader's first entry.
        // A follower keeps no proposal that would be outdated when it leads.
        CHECK(program.pending_transitions() == 0);
    }
}

TEST_CASE("driver_begins_a_cluster_soon_after_its_last_founder_has_started") {
    DrivenCluster cluster;
    for (const std::uint64_t id : {1u, 2u, 3u}) cluster.options(id).test_hooks.is_new = false;
    for (const std::uint64_t id : {1u, 3u}) cluster.start(id);
    const auto has_leader = [&] { return cluster.leader() != 0; };
    CHECK(!cluster.within(20s, has_leader));
    cluster.start(2);
    REQUIRE(cluster.within(3s, has_leader));
    cluster[cluster.leader()].propose("x");
    CHECK(cluster.within(100ms, [&] { return cluster[2].text == "x"; }));
}

TEST_CASE("driver_of_a_removed_leader_has_a_successor_before_any_election_timeout") {
    Ending removal;
    DrivenCluster cluster;
    cluster.found();
    cluster[1].remove({1}, removal);
    REQUIRE(cluster.within(200ms, [&] { return cluster.leader() > 1; }));
    cluster[cluster.leader()].propose("x");
    CHECK(cluster.within(100ms, [&] { return cluster[2].text == "x"; }));
}

TEST_CASE("driver_commits_without_waiting_for_a_timer") {
    using enum simulation::Volume::Appends;
    for (const auto appends : {through_cache, direct_in_job, direct_on_loop}) {
        DrivenCluster cluster;
        for (std::uint64_t id = 1; id <= 3; ++id) {
            cluster.volume(id).appends = appends;
            cluster.options(id).heartbeat = 400ms;
        }
        cluster.found();
        for (const char* command : {"a", "b", "c", "d"}) {
            if (*command == 'd') keep_busy(cluster[1]);
            cluster[1].propose(command);
            cluster.run_for(10ms);
            for (std::uint64_t id = 1; id <= 3; ++id) CHECK(cluster[id].text.ends_with(command));
        }
        CHECK((cluster.volume(1).direct_appends > 0) == (appends == direct_on_loop));
    }
}

TEST_CASE("driver_sends_what_is_awaited_before_a_long_piece_of_work") {
    DrivenCluster cluster;
    cluster.found();
    Program &leader = cluster[1], &follower = cluster[2];
    const Index last = follower.status().last_log_index;
    const auto work_long = [] { take_time(40ms); };
    const auto work_long_in_next_turn = [&] {
        leader.before_next_poll = work_long;
        leader.wake();
    };
    SUBCASE("entries leave before the leader's own sync") {
        leader.after_next_poll = work_long;
        cluster[1].propose("x");
        CHECK(cluster.within(5ms, [&] { return follower.status().last_log_index > last; }));
    }
    SUBCASE("a note leaves in its turn") {
        cluster[1].send_note({2});
        leader.after_next_poll = work_long_in_next_turn;
        leader.wake();
        CHECK(cluster.within(5ms, [&] { return follower.notes > 0; }));
    }
    SUBCASE("the news of a commit leaves after a long turn") {
        std::function<void()> look = [&] {
            if (leader.text.empty()) return void(leader.after_next_poll = look);
            take_time(3ms);
            work_long_in_next_turn();
        };
        leader.after_next_poll = look;
        cluster[1].propose("x");
        CHECK(cluster.within(20ms, [&] { return follower.text == "x"; }));
    }
}

TEST_CASE("driver_takes_a_snapshot_in_the_turn_that_makes_it_due") {
    DrivenCluster cluster(1);
    cluster.options(1).snapshot_every = 5;
    cluster.options(1).heartbeat = 400ms;
    cluster.found();
    for (int count = 0; count < 12; ++count) {
        cluster.write("x");
        const Status& status = cluster[1].status();
        CHECK(status.snapshot.index.value == status.last_applied.value / 5 * 5);
    }
}

TEST_CASE("driver_lets_a_replica_join_and_gives_it_the_snapshot") {
    DrivenCluster cluster(1);
    make_snapshot(cluster);
    cluster.options(2).auto_join = {address_of(1).text()};
    cluster.start(2);
    CHECK(cluster.within(
        3s, [&] { return describe_members(cluster[2].view().membership().members) == "1 2"; }));
    cluster.run_for(100ms);
    CHECK(cluster[2].text == "abcdefg");
    CHECK(!cluster[2].asks_to_join());
}

TEST_CASE("driver_promotes_no_learner_that_has_yet_to_apply_a_backlog") {
    Ending addition, promotion;
    DrivenCluster cluster(1);
    cluster.found();
    cluster.options(2).log_bytes_max = 1000;
    cluster.start(2);
    cluster[1].add(learner(2), addition);
    cluster.run_for(2s);
    Program& newcomer = cluster[2];
    newcomer.prevent_applying();
    for (int count = 0; count < 10; ++count) cluster.write(std::string(1000, 'x'));
    cluster[1].add(voter(2), promotion);
    cluster.run_for(200ms);
    REQUIRE(newcomer.text.empty());
    REQUIRE(newcomer.status().last_log_index == cluster[1].status().last_log_index);
    CHECK(cluster[1].view().find_member({2})->learner);

    newcomer.before_next_poll = nullptr;
    CHECK(cluster.within(3s, [&] { return promotion.kind == "done"; }));
}

TEST_CASE("driver_reports_a_backlog_before_it_acknowledges_those_entries") {
    // Each idle time leads to other delays on the connections.
    for (Duration idle = 2s; idle < 4s; idle += 55ms) {
        Ending addition, promotion;
        DrivenCluster cluster(1);
        cluster.found();
        cluster.options(2).log_bytes_max = 1000;
        cluster.start(2);
        cluster[1].add(learner(2), addition);
        cluster.run_for(idle);
        cluster.kill(2);
        cluster.write(std::string(10'000, 'x'));
        cluster[1].add(voter(2), promotion);
        cluster.start(2);
        cluster[2].saves_fail = true;
        cluster.run_for(2s);
        REQUIRE(cluster[2].text == cluster[1].text);
        CHECK(cluster[1].view().find_member({2})->learner);
    }
}

TEST_CASE("driver_promotes_no_learner_whose_disk_would_stop_the_commands") {
    const std::uint64_t reserve = RoomNeeds(Tuning{}).reserve;
    // The second disk is too full only for the learner's first save.
    for (const auto& sizes :
         {std::pair(std::uint64_t{0}, reserve / 3), {reserve / 8, reserve * 5 / 4}}) {
        const auto [state_bytes, capacity] = sizes;
        INFO(sizes.first);
        Ending addition;
        DrivenCluster cluster(1);
        cluster.options(1).log_bytes_max = 1000;
        cluster.found();
        if (state_bytes > 0) cluster.write(std::string(state_bytes, 'x'));
        cluster.volume(2).faults.capacity = capacity;
        cluster.start(2);
        cluster.run_for(2s);
        cluster[1].add(voter(2), addition);
        cluster.run_for(1s);
        REQUIRE(cluster[2].status().last_log_index == cluster[1].status().last_log_index);
        CHECK(cluster[1].view().find_member({2})->learner);

        cluster.volume(2).faults.capacity = 100 * reserve;
        CHECK(cluster.within(2s, [&] { return addition.kind == "done"; }));
    }
}

TEST_CASE("driver_promotes_any_learner_if_the_disks_of_the_voters_are_full") {
    const std::uint64_t reserve = RoomNeeds(Tuning{}).reserve;
    for (const std::uint64_t room : {reserve / 2, 100 * reserve}) {
        Ending addition;
        DrivenCluster cluster(1);
        cluster.found();
        cluster.volume(1).faults.steady_room = reserve / 2;
        cluster.volume(2).faults.steady_room = room;
        cluster.start(2);
        cluster.run_for(2s);
        cluster[1].add(voter(2), addition);
        CHECK(cluster.within(2s, [&] { return addition.kind == "done"; }));
    }
}

TEST_CASE("driver_keeps_term_zero_while_a_founder_waits_again") {
    DrivenCluster cluster(2);
    cluster.start_founders();
    Program& founder = cluster[1];
    REQUIRE(cluster.within(1s, [&] { return founder.takes_part(); }));
    cluster.kill(2);
    cluster.volume(2).wipe();
    REQUIRE(cluster.within(2s, [&] { return founder.status().role != Role::follower; }));

    // The other's new mark yields another identity, which this founder's disk is slow to store.
    cluster.hang_disk(1, 500ms);
    cluster.start(2);
    REQUIRE(cluster.within(300ms, [&] { return !founder.takes_part(); }));
    cluster.run_for(100ms);
    CHECK(founder.status().term.value == 0);
    CHECK(founder.introduction().disk == Introduction::marked);
    CHECK(!founder.takes_part());

    CHECK(cluster.within(5s, [&] { return !cluster[2].stored_identity().empty(); }));
    CHECK(cluster[2].takes_part());
}

TEST_CASE("driver_drops_messages_while_its_replica_takes_no_part") {
    DrivenCluster cluster(1);
    cluster.options(2).test_hooks.is_new = false;
    cluster.found();
    cluster.start(2);
    Ending addition;
    cluster[1].add(learner(2), addition);
    cluster.run_for(1s);
    Program& listener = cluster[2];
    REQUIRE(cluster[1].view().is_connected({2}));
    CHECK(!listener.takes_part());
    CHECK(!listener.has_received());
    CHECK(listener.status().term.value == 0);
    CHECK(listener.turns < 200);
    // It needs no message to notice that it has listened for long enough.
    cluster.kill(1);
    CHECK(cluster.within(250ms, [&] { return listener.takes_part(); }));
}

TEST_CASE("driver_tells_a_founder_without_a_disk_how_it_is_replaced") {
    DrivenCluster cluster(2);
    cluster.found();
    cluster.kill(2);
    cluster.volume(2).wipe();
    cluster.start(2);
    cluster.run_for(2s);
    Program& wiped = cluster[2];
    CHECK(!wiped.takes_part());
    CHECK(messages_sent(wiped) == 0);
    CHECK(wiped.log.count("at 1: remove 2") == 1);
    CHECK(wiped.log.count("program --id 3 --join --address 127.0.0.2:7000") == 1);
}

TEST_CASE("driver_keeps_a_replica_out_whose_disk_went_back_in_time") {
    for (const bool joins_by_itself : {false, true}) {
        DrivenCluster cluster;
        cluster.found();
        const auto image = cluster.volume(3).take_image("/data");
        cluster.write("a");
        cluster.kill(3);
        cluster.volume(3).restore_image("/data", *image);
        if (joins_by_itself) cluster.options(3).auto_join = {address_of(1).text()};
        cluster.start(3);
        REQUIRE(cluster.within(2s, [&] { return !cluster[3].takes_part(); }));
        const std::uint64_t sent = messages_sent(cluster[3]);
        cluster.run_for(100ms);
        CHECK(cluster[3].leaders.empty());
        CHECK(cluster[1].has_lost_disk({3}));
        CHECK(cluster[3].log.count(": remove 3") == (joins_by_itself ? 0 : 1));
        const Term term = cluster[3].status().term;
        cluster.write("b");
        cluster.run_for(1500ms);
        CHECK(messages_sent(cluster[3]) == sent);
        CHECK((cluster[3].status().term == term));

        cluster.start(3);
        cluster.run_for(1500ms);
        CHECK(!cluster[3].takes_part());
        CHECK(messages_sent(cluster[3]) == 0);
    }
}

namespace {

/// Two of three disks go back to the time before the write "a". Those replicas are down.
void lose_a_write(DrivenCluster& cluster, std::uint64_t first, std::uint64_t second) {
    cluster.found();
    const auto image = cluster.volume(first).take_image("/data");
    const auto other_image = cluster.volume(second).take_image("/data");
    for (int entries = 0; entries < 10; ++entries) cluster.write("a");
    cluster.kill(first);
    cluster.kill(second);
    cluster.run_for(4s);
    cluster.volume(first).restore_image("/data", *image);
    cluster.volume(second).restore_image("/data", *other_image);
}

}  // namespace

TEST_CASE("driver_tells_restored_followers_after_it_has_stepped_down") {
    DrivenCluster cluster;
    lose_a_write(cluster, 2, 3);
    REQUIRE(cluster.leader() == 0);
    cluster.start(2);
    cluster.start(3);
    CHECK_FALSE(cluster.within(5s, [&] { return cluster.leader() != 0; }));
    CHECK(cluster[1].has_lost_disk({2}));
    CHECK(cluster[1].has_lost_disk({3}));
    CHECK(cluster[1].takes_part());
}

// The new leader's log is shorter than what is committed here, and the cluster is idle.
TEST_CASE("driver_keeps_commits_that_the_other_replicas_have_lost") {
    DrivenCluster cluster;
    lose_a_write(cluster, 1, 2);
    const Index committed = cluster[3].status().commit_index;
    cluster.wires.blocked = {{1, 3}, {3, 1}, {2, 3}, {3, 2}};
    cluster.start(1);
    cluster.start(2);
    REQUIRE(cluster.within(5s, [&] { return cluster.leader() != 0; }));
    cluster.run_for(2s);
    cluster.wires.blocked = {};
    REQUIRE(cluster.within(15s, [&] { return !cluster[3].takes_part(); }));
    for (int starts = 0; starts < 3; ++starts) {
        cluster.run_for(3s);
        CHECK_FALSE(cluster[3].takes_part());
        CHECK_FALSE(cluster[3].status().leader);
        CHECK(cluster[3].status().last_log_index == committed);
        CHECK(cluster[3].log.count("the only copy of acknowledged writes") == 1);
        CHECK(cluster[1].log.count("replica 3 is quarantined, because it has committed entries") >
              0);
        cluster.start(3);
    }
}

TEST_CASE("driver_ends_each_role_of_a_replica_whose_disk_went_back_in_time") {
    DrivenCluster cluster;
    cluster.found();
    std::uint64_t id = 1;
    SUBCASE("a leader") {}
    SUBCASE("a follower whose election timeout is over") { cluster.pause(id = 2, 1500ms); }
    SUBCASE("a candidate") {
        for (const std::uint64_t other : {1u, 3u}) cluster.kill(other);
        id = 2;
        REQUIRE(cluster.within(2s, [&] { return cluster[2].status().role != Role::follower; }));
    }
    Program& program = cluster[id];
    const std::uint64_t sent = messages_sent(program);
    program.hear_of_rollback();
    cluster.run_for(2s);
    CHECK((program.status().role == Role::follower));
    CHECK(program.leaders.ends_with("-"));
    CHECK(messages_sent(program) == sent);
}

TEST_CASE("driver_stops_asking_to_join_when_its_disk_went_back_in_time") {
    DrivenCluster cluster(1);
    cluster.options(2).auto_join = {address_of(1).text()};
    cluster.start(2);
    cluster.run_for(10ms);
    CHECK(cluster[2].asks_to_join());
    cluster[2].save_forgotten({{1}, {1}, {1}});
    cluster.run_for(10ms);
    CHECK(!cluster[2].asks_to_join());
}
