// What a report means: whether the replica is live and ready, and what a command waits for.
#include "little_raft/node/operations/diagnosis.hpp"

#include <doctest/doctest.h>

#include "tests/node/operations/sample_report.hpp"

using namespace report_tests;
using namespace little_raft::node::detail;

TEST_CASE("probes_turn_at_their_limits") {
    struct Row {
        void (*change)(Report&);
        std::string why_not_ready;
        bool is_live = true;
    };
    const std::vector<Row> rows = {
        {[](Report& r) { r.blocked_for = r.sync_wait = r.apply_wait = 2s; }, ""},
        {[](Report& r) { r.blocked_for = 2001ms; }, "blocked for 2 s"},
        {[](Report& r) { r.sync_wait = 2001ms; }, "a disk sync has not finished"},
        {[](Report& r) { r.apply_wait = 2001ms; }, "10 committed entries"},
        {[](Report& r) { r.machine_wait = 1h; }, "the state machine's thread has been blocked"},
        {[](Report& r) { r.blocked_for = 30s; }, "blocked for 30 s"},
        {[](Report& r) { r.blocked_for = 30'001ms; }, "blocked for 30 s", false},
        {[](Report& r) { r.blocked_for = 1h, r.migrated_at = never; }, "blocked for"},
        {[](Report& r) { r.blocked_for = 60s, r.migrated_at = Time(30s); }, "blocked for"},
        {[](Report& r) { r.blocked_for = 60s, r.migrated_at = Time(29s); }, "blocked for", false},
        {[](Report& r) { r.sync_wait = 1h; }, "a disk sync has not finished"},
        {[](Report& r) { r.has_stopped = true; }, "has stopped", false},
        {[](Report& r) { r.has_stopped = r.has_fault = true; }, "after a fault", false},
        {[](Report& r) { r.lost_disk = true; }, "lost its disk"},
        {[](Report& r) { r.is_outvoted = true; }, "has diverged from a majority"},
        {[](Report& r) { r.is_beside_old_cluster = true, r.takes_part = false; }, "still running"},
        {[](Report& r) { r.was_removed = true; }, "was removed"},
        {[](Report& r) { r.takes_part = false; }, "is waiting for all members"},
        {[](Report& r) { r.raft.id = {4}; }, "waiting for it to be added"},
        {[](Report& r) { r.raft.leader.reset(); }, "no leader"},
        {[](Report& r) { r.is_joining = true; }, "is joining"},
        {[](Report& r) {
             r.catch_ups.push_back({{1}, false, 20, 31});
         },
         "has 11 entries left to receive"},
        {[](Report& r) {
             r.catch_ups.push_back({{1}, false, 20, 30});
         },
         ""},
        {[](Report& r) {
             r.catch_ups.push_back({{2}, false, 20, 31});
         },
         ""},
        {[](Report& r) {
             r.snapshots = {{SnapshotActivity::saving}, {SnapshotActivity::receiving}};
         },
         "is receiving"},
        {[](Report& r) {
             r.snapshots = {{SnapshotActivity::sending}, {SnapshotActivity::backup}};
         },
         ""}};
    for (const Row& row : rows) {
        Report report = busy_leader();
        row.change(report);
        const std::string why = why_not_ready(report);
        CAPTURE(why);
        CHECK(why.empty() == row.why_not_ready.empty());
        check_parts(why, {row.why_not_ready});
        CHECK(why_not_live(report).empty() == row.is_live);
    }
}

TEST_CASE("report_readiness") {
    auto problem = [](auto change) {
        Report report = busy_leader();
        change(report);
        return why_not_ready(report) + "/" + why_not_live(report);
    };
    CHECK(problem([](auto&) {}) == "/");
    CHECK(problem([](auto& r) { r.snapshots = {{SnapshotActivity::saving}}; }) == "/");
    CHECK(problem([](auto& r) {
              r.snapshots = {{SnapshotActivity::loading, 1'500'000, 3'000'000}};
          }) == "this replica is loading a snapshot, 1.5 of 3.0 MB/");
    CHECK(problem([](auto& r) { r.is_stopping = true; }) == "this replica is stopping/");
    CHECK(problem([](auto& r) { r.sync_wait = 3s; }) == "a disk sync has not finished after 3 s/");
    CHECK(problem([](auto& r) { r.blocked_for = 3s; }) ==
          "the event loop has been blocked for 3 s/");
    CHECK(problem([](auto& r) {
              r.blocked_for = 31s;
          }).ends_with("/the event loop has been blocked for 31 s"));

    const AdminCommand add{AdminCommand::add, {{300}}};
    Report report = busy_leader();
    report.members[2].match_index = Index{4};
    CHECK(progress_of(add, report) == "replica 300 has 36 entries left to receive");
    report.members[2].match_index = Index{};
    CHECK(progress_of(add, report) == "replica 300 has not acknowledged any entry yet");
    report.snapshots = {{SnapshotActivity::sending, 2'000'000, 0, ReplicaId{300}}};
    CHECK(progress_of(add, report) == "sending a snapshot to replica 300, 2.0 MB so far");
}

TEST_CASE("progress_of_a_command_names_the_member_that_it_waits_for") {
    Report report = busy_leader();
    const auto progress = [&](AdminCommand::Verb verb, std::uint64_t id) {
        return progress_of(AdminCommand{verb, {{id}}}, report);
    };
    const std::string commits = "the leader has not committed the change yet";
    report.members[2].match_index = Index{3};
    report.snapshots = {{SnapshotActivity::sending, 0, 0, ReplicaId{2}}};
    CHECK(progress(AdminCommand::add, 300) == "replica 300 has 37 entries left to receive");
    CHECK(progress(AdminCommand::transfer, 300) == "replica 300 has 37 entries left to receive");
    CHECK(progress(AdminCommand::remove, 300) == "replica 2 is not connected at b:1");
    CHECK(progress(AdminCommand::transfer, 9) == "replica 2 is not connected at b:1");
    CHECK(progress(AdminCommand::remove, 2) == commits);
    CHECK(progress(AdminCommand::add, 2) == commits);
    report.members[2].lost_disk = true;
    CHECK(progress(AdminCommand::remove, 2) == commits);  // A learner has no vote.
    report.members[2].votes = true;
    CHECK(progress(AdminCommand::remove, 2) == "replica 300 has lost its disk");
    CHECK(progress(AdminCommand::backup, 0) == "the backup is being prepared");
    report.snapshots.push_back({SnapshotActivity::backup, 1'000'000});
    CHECK(progress(AdminCommand::backup, 0) ==
          "writing a backup, 1.0 MB so far; the file will be verified afterwards");
    report.apply_wait = 1min;
    report.snapshots.back().bytes_to_check = 300'000;
    CHECK(progress(AdminCommand::backup, 0) == "verifying the written backup, 0.3 MB left");
}

TEST_CASE("progress_of_a_change_blames_an_absent_voter_only_if_it_is_needed") {
    Report report = busy_leader();
    report.members[2] = {{3}, "c:1", true, true, false, Index{38}};
    report.members.push_back({{4}, "d:1", true, true, false, Index{40}});
    const AdminCommand add{AdminCommand::add, {{4}}}, remove{AdminCommand::remove, {{3}}};
    CHECK(progress_of(add, report) ==
          "the leader has not committed the change yet; replica 3 has 2 entries left to receive");
    CHECK(progress_of(AdminCommand{AdminCommand::verify}, report).starts_with("replica 2 is not"));
    report.members[3].is_connected = false;
    CHECK(progress_of(add, report) == "replica 2 is not connected at b:1");
    report.members.pop_back();
    CHECK(progress_of(remove, report) == "replica 2 is not connected at b:1");
}

TEST_CASE("progress_of_a_command_names_the_phase_or_the_obstacle_of_a_member") {
    Report report = busy_leader();
    const AdminCommand add{AdminCommand::add, {{300}}};
    MemberReport& newcomer = report.members[2];
    JobProgress load;
    load.counter()(3'000'000);
    newcomer.work = {.jobs = {report_job(SnapshotActivity::loading, load, 2'000'000)},
                     .entries_to_apply = 7};
    check_parts(progress_of(add, report), {"300 is loading a snapshot, 2.0 of 2.0 MB", "apply: 7"});
    newcomer.work.jobs = {{.activity = SnapshotActivity{200}}};
    CHECK(job_of(newcomer).find("is processing a snapshot") != std::string::npos);
    newcomer.work.jobs = {report_job(SnapshotActivity::digest, load)};
    check_parts(progress_of(AdminCommand{AdminCommand::verify}, report), {"300 is hashing"});
    newcomer.work.jobs = {report_job(SnapshotActivity::receiving, load)};
    report.catch_ups = {{{300}, true, 5'000'000, 5'000'000}};
    check_parts(progress_of(add, report), {"300 is writing the received snapshot, 2.0 MB left"});
    newcomer.work.lacks_room = true;
    check_parts(progress_of(add, report), {"300 does not have enough disk space"});
    newcomer.is_connected = false;
    newcomer.complaint = "the secret is wrong";
    check_parts(progress_of(add, report), {"300 is not connected", newcomer.complaint});
}

TEST_CASE("report_says_what_a_command_waits_for") {
    const AdminCommand transfer{AdminCommand::transfer, {{300}}},
        remove{AdminCommand::remove, {{1}}};
    Report report = busy_leader();
    report.members[1].is_connected = true;
    CHECK(progress_of(AdminCommand{AdminCommand::backup}, report) ==
          "the backup is being prepared");
    CHECK(progress_of(AdminCommand{AdminCommand::verify}, report) ==
          "the replicas are comparing their states");
    CHECK(progress_of(remove, report).starts_with("the leader has not committed the change yet"));
    CHECK(progress_of(transfer, report) ==
          "replica 300 is catching up; see the status of replica 1 for its progress");
    report.members[2].is_connected = false;
    report.members[2].votes = true;
    CHECK(progress_of(remove, report) == "replica 300 is not connected at long.name:1");
    report.apply_wait = 3s;
    CHECK(progress_of(remove, report) == "10 committed entries have not been applied yet");
}
