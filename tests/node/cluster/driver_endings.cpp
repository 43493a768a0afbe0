// How a Driver ends: by a fault, when it is asked to stop, or at once. And what it reports.
//
// Labels: slow nightly_only long_with_sanitizers
#include "tests/node/fixtures/driven_cluster.hpp"

namespace {

using namespace driver_tests;

/// Keeps the last report that a driver has published.
struct Reported {
    explicit Reported(Program& its_program) : program(its_program) {
        program.report_to_monitor({[this](Report& report) { last = report; }, [this] { ++reads; }});
    }
    /// The turn that the monitor asks for runs within that call, so nothing waits.
    Report ask(DrivenCluster& cluster) {
        REQUIRE(cluster.within(1s, [this] { return program.posted_turns == 0; }));
        cluster[program.status().id.value].turns_at_once = true;
        return program.monitor.report();
    }

    Program& program;
    std::optional<Report> last;
    int reads = 0;
};

}  // namespace

TEST_CASE("driver_ends_once_and_with_the_first_fault") {
    DrivenCluster cluster;
    cluster.found();
    Program& program = cluster[1];
    const char* fault = "the first";
    SUBCASE("of the machine") {
        program.signals.fail("the first");
        CHECK(!program.storage_error().empty());
    }
    SUBCASE("of the storage") { program.fail_storage("the first"); }
    SUBCASE("of the disk") {
        cluster.volume(1).faults.operations_until_error = 1;
        program.propose("x");
        REQUIRE(cluster.within(1s, [&] { return !program.storage_error().empty(); }));
        fault = "Input/output error";
    }
    program.signals.fail("the second");
    program.wake();
    REQUIRE(cluster.ends_within(1ms, 1));
    const int turns = program.turns;
    program.end("the third");
    program.hand_over_and_end();
    program.turn();
    cluster.run_for(100ms);
    REQUIRE(program.ends.size() == 1);
    CHECK(contains(program.ends[0], fault));
    CHECK(program.turns == turns);
    CHECK(!cluster[2].view().is_connected({1}));
}

TEST_CASE("driver_writes_nothing_after_a_fault_within_a_turn") {
    DrivenCluster cluster(1);
    cluster.found();
    const Index last = cluster[1].status().last_log_index;
    bool has_gone_on = false;
    cluster[1].before_next_poll = [&] { cluster[1].signals.fail("a fault"); };
    cluster[1].after_next_poll = [&] { has_gone_on = true; };
    cluster[1].propose("x");
    cluster.run_for(100ms);
    CHECK(cluster[1].ends == std::vector<std::string>{"a fault"});
    CHECK(!has_gone_on);
    CHECK((cluster.construct(1).status().last_log_index == last));
}

TEST_CASE("driver_asks_for_no_turn_after_its_end") {
    DrivenCluster cluster(1);
    cluster.volume(1).appends = simulation::Volume::Appends::direct_on_loop;
    cluster.found();
    cluster.write("a");
    Program& program = cluster[1];
    program.alarm = program.now() + 10ms;
    program.propose("b");
    program.turn();
    REQUIRE(cluster.within(1s, [&] { return program.posted_turns == 0; }));
    program.end({});
    CHECK(!cluster.within(1s, [&] { return program.posted_turns > 0; }));
    CHECK(program.ends == std::vector<std::string>{""});
}

TEST_CASE("driver_stops_as_soon_as_its_program_is_idle") {
    for (const std::uint64_t voters : {1u, 3u}) {
        DrivenCluster cluster(voters);
        cluster.found();
        Program& program = cluster[voters];
        SUBCASE("at once") {}
        SUBCASE("after its requests") {
            program.has_requests = true;
            cluster[voters].begin_to_stop();
            CHECK(!cluster.ends_within(1s, voters));
            program.has_requests = false;
            program.wake();
        }
        cluster[voters].begin_to_stop();
        CHECK(cluster.ends_within(100us, voters));
        CHECK(program.ends == std::vector<std::string>{""});
    }
}

TEST_CASE("driver_waits_two_election_timeouts_from_the_first_request_to_stop") {
    DrivenCluster cluster;
    cluster.found();
    cluster[2].has_requests = true;
    cluster[2].begin_to_stop();
    cluster.run_for(1s);
    cluster[2].begin_to_stop();
    CHECK(!cluster.ends_within(990ms, 2));
    CHECK(cluster.ends_within(100ms, 2));
}

TEST_CASE("driver_stops_at_once_when_waiting_is_of_no_use") {
    DrivenCluster cluster;
    cluster.found();
    SUBCASE("no majority is connected") {
        for (const std::uint64_t other : {2u, 3u}) cluster.kill(other);
    }
    SUBCASE("its disk went back in time") { cluster[1].hear_of_rollback(); }
    cluster.run_for(20ms);
    cluster[1].has_requests = true;
    cluster[1].begin_to_stop();
    CHECK(cluster.ends_within(100us, 1));
}

TEST_CASE("driver_of_a_leader_stops_when_its_successor_leads") {
    DrivenCluster cluster;
    cluster.found();
    cluster.kill(2);  // So the successor needs the leader's vote.
    cluster.run_for(20ms);
    const Term term = cluster[1].status().term;
    cluster[1].begin_to_stop();
    CHECK(cluster.ends_within(100ms, 1));
    CHECK(cluster[1].leaders.ends_with("3"));
    CHECK(cluster[3].leads());
    CHECK(cluster[3].status().term.value == term.value + 1);
    CHECK(cluster[1].log.count("handing leadership over to replica 3") == 1);
}

TEST_CASE("driver_hands_over_only_to_a_replica_that_has_answered_since_the_request") {
    DrivenCluster cluster(2);
    cluster.found();
    cluster.pause(2, 300ms);
    cluster.run_for(5ms);
    cluster[1].begin_to_stop();
    CHECK(!cluster.ends_within(250ms, 1));
    CHECK(cluster[1].log.count("handing leadership over") == 0);
    // A transfer would keep this command out of the log.
    const Index last = cluster[1].status().last_log_index;
    cluster[1].propose("x");
    cluster.run_for(5ms);
    CHECK((cluster[1].status().last_log_index == last + 1));
    CHECK(cluster.ends_within(200ms, 1));
    CHECK(cluster[2].leads());
}

TEST_CASE("driver_that_cannot_wait_tells_a_follower_to_take_over") {
    DrivenCluster cluster;
    cluster.options(2).priority = 5;
    cluster.found();
    cluster.run_for(500ms);
    std::uint64_t successor = 2;
    SUBCASE("the follower with the highest priority") {
        cluster.wires.distances[2] = 5ms;
        cluster.run_for(200ms);
    }
    SUBCASE("unless that lacks an entry") {
        cluster.pause(2, 30ms);
        cluster.write("x");
        successor = 3;
    }
    cluster[1].hand_over_and_end();
    CHECK(cluster[1].ends == std::vector<std::string>{""});
    CHECK(cluster.leads_within(100ms, successor));
}

TEST_CASE("driver_that_cannot_wait_takes_in_no_further_message") {
    DrivenCluster cluster(2);
    cluster.found();
    std::uint64_t id = 1;
    SUBCASE("as the leader") {}
    SUBCASE("as a follower") { id = 2; }
    Program& program = cluster[id];
    REQUIRE(cluster.within(1s, [&] { return program.has_received(); }));
    const Counters before = program.status().counters;
    cluster[id].hand_over_and_end();
    CHECK(std::ranges::equal(program.status().counters.received, before.received));
    CHECK(program.ends.size() == 1);
}

TEST_CASE("driver_hands_nothing_over_after_its_end_or_a_rollback") {
    DrivenCluster cluster;
    cluster.found();
    const Counters before = cluster[1].status().counters;
    SUBCASE("its end") { cluster[1].end({}); }
    SUBCASE("a rollback") { cluster[1].hear_of_rollback(); }
    cluster[1].hand_over_and_end();
    CHECK(std::ranges::equal(cluster[1].status().counters.sent, before.sent));
    CHECK(cluster[1].ends.size() == 1);
}

TEST_CASE("driver_reports_from_its_start_to_its_end") {
    for (const std::string fault : {"", "a fault"}) {
        DrivenCluster cluster(1);
        Reported reported(cluster.construct(1));
        Program& program = reported.program;
        REQUIRE(reported.last.has_value());
        CHECK(!reported.last->takes_part);
        program.start();
        REQUIRE(cluster.leads_within(2s, 1));
        cluster.run_for(20ms);
        cluster.write("x");
        CHECK(reported.reads > 0);

        const Report running = reported.ask(cluster);
        CHECK(running.takes_part);
        CHECK(running.leads());
        CHECK((running.blocked_for == 0s));
        CHECK(!(running.is_stopping || running.has_stopped || running.has_fault));
        CHECK((running.raft.last_applied == program.status().last_applied));
        CHECK(running.timings.apply.count == program.status().last_applied.value);
        CHECK(running.timings.sync.count == program.syncs());

        program.has_requests = true;
        program.begin_to_stop();
        const Report stopping = reported.ask(cluster);
        CHECK(stopping.is_stopping);
        CHECK(!stopping.has_stopped);

        program.end(fault);
        CHECK(reported.last->has_stopped);
        CHECK(reported.last->has_fault == !fault.empty());
        CHECK(!reported.last->raft.leader);
    }
}

TEST_CASE("driver_reports_failed_snapshots_and_a_rollback") {
    DrivenCluster cluster(1);
    cluster.options(1).snapshot_every = 5;
    cluster.found();
    Reported reported(cluster[1]);
    cluster[1].saves_fail = true;
    while (cluster[1].status().last_applied.value < 5) cluster.write("x");
    CHECK(reported.ask(cluster).snapshot_failures == 1);
    cluster[1].hear_of_rollback();
    cluster.run_for(20ms);
    const Report report = reported.ask(cluster);
    CHECK(report.lost_disk);
    CHECK(!report.takes_part);
}

TEST_CASE("driver_warns_of_a_sync_that_hangs") {
    DrivenCluster cluster(1);
    cluster.found();
    cluster.hang_disk(1, 1min);
    cluster[1].propose("x");
    cluster[1].alarm = cluster[1].now() + 5100ms;
    cluster.run_for(4900ms);
    CHECK(cluster[1].log.count("a disk sync has not finished") == 0);
    cluster.run_for(300ms);
    CHECK(cluster[1].log.count("a disk sync has not finished after 5 s") == 1);
}
