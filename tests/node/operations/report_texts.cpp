// Each field of a report appears under its own name in the status and the metrics, and the probes
// turn at their limits.
#include <doctest/doctest.h>

#include "little_raft/node/operations/metrics.hpp"
#include "little_raft/node/operations/metrics_check.hpp"
#include "little_raft/node/operations/status.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;
using node::detail::AdminCommand;
using node::detail::Report;
using Lines = std::vector<std::string>;

/// Of a leader that is ready. No two of its numbers are equal.
Report busy_leader() {
    Report report{.cluster = "name", .identity = "ab", .cluster_version = 5};
    Status& raft = report.raft;
    raft.id = {1};
    raft.leader = raft.id;
    raft.role = Role::leader;
    raft.term = {7};
    raft.last_log_index = {40};
    raft.commit_index = {30};
    raft.last_applied = {20};
    raft.snapshot.index = {10};
    raft.counters.elections_started = 11;
    raft.counters.snapshots_sent = 12;
    report.members = {{{1}, "a:1", true, true, false, Index{40}},
                      {{2}, "b:1", true, false, false, Index{15}},
                      {{300}, "long.name:1", false, true}};
    report.takes_part = report.has_caught_up = true;
    return report;
}

void add_versions_and_priorities(Report& report) {
    report.node_version = 2;
    report.members[0].program = {4, 3};
    report.members[0].priority = 9;
    report.members[2].program = {2, {}, "is old"};
}

void check_parts(const std::string& text, const Lines& parts) {
    for (const std::string& part : parts) CHECK_MESSAGE(text.find(part) != text.npos, part);
}

}  // namespace

TEST_CASE("status_table_shows_each_field") {
    Report report = busy_leader();
    CHECK(node::detail::status_table(report) ==
          Lines{"replica 1 of cluster 'name': ready", "identity ab, cluster version 5, term 7",
                "log up to 40, committed 30, applied 20, snapshot 10",
                "ID   ADDRESS      ROLE       STATE          LAG",
                "1    a:1          leader     this replica   0",
                "2    b:1          follower   not connected  25",
                "300  long.name:1  learner    connected      -"});

    add_versions_and_priorities(report);
    report.identity.clear();
    report.raft.leader.reset();
    report.raft.role = Role::pre_candidate;
    report.members[1].lost_disk = report.changes_members = true;
    report.diverged_from = {ReplicaId{2}};
    report.snapshots = {{"backup"}};
    CHECK(node::detail::status_table(report) ==
          Lines{"replica 1 of cluster 'name': not ready: no leader is known",
                "identity unknown, cluster version 5, term 7",
                "log up to 40, committed 30, applied 20, snapshot 10",
                "this replica has diverged from replica 2",
                "version 2 of the state machine is in force",
                "the upgrade waits for replica 300, which is old",
                "a change of the members is under way", "writing a backup",
                "ID   ADDRESS      ROLE       STATE          PRIORITY  VERSION  LAG",
                "1    a:1          candidate  this replica   9         4        0",
                "2    b:1          follower   lost its disk  -         -        25",
                "300  long.name:1  learner    connected      0         2        -"});

    report.raft.role = Role::follower;
    report.lost_disk = true;
    CHECK(std::string(node::detail::role_of(report.members[0], report)) == "follower");
    CHECK(std::string(node::detail::state_of(report.members[0], report)) == "lost its disk");
    CHECK(std::string(node::detail::state_of(report.members[2], report)) == "connected");
}

TEST_CASE("status_table_shows_versions_once_there_is_a_second_one_or_a_hold") {
    Report report = busy_leader();
    report.node_version = report.members[1].program.version = 1;
    CHECK(!node::detail::has_versions(report));
    SUBCASE("in force") { report.node_version = 2; }
    SUBCASE("in a program") { report.members[1].program.version = 2; }
    SUBCASE("held") { report.members[1].program.hold = 1; }
    CHECK(node::detail::has_versions(report));
}

TEST_CASE("status_json_shows_each_field") {
    Report report = busy_leader();
    add_versions_and_priorities(report);
    report.raft.leader = ReplicaId{2};
    report.diverged_from = {ReplicaId{2}, ReplicaId{300}};
    report.snapshots = {{"sending", 100'000, 200'000, ReplicaId{2}}};
    const std::chrono::system_clock::time_point time(1500ms);
    report.events = {{time, node::Event::warning, "~ \x7f"}};
    check_parts(
        node::detail::status_json(report).text(),
        {R"({"id":1,"cluster":"name","identity":"ab","cluster_version":5,"node_version":2,)",
         R"("ready":true,"problem":"","term":7,"leader":2,"log_index":40,"commit_index":30,)",
         R"("applied_index":20,"snapshot_index":10,"diverged_from":[2,300],)",
         R"("members_change":false,"members":[{"id":1,"address":"a:1",)",
         R"("connected":true,"lag":0,"priority":9,"node_version":4,"hold_version":3,)",
         R"({"id":2,"address":"b:1","role":"leader","state":"not connected","connected":false,)",
         R"("lag":25,"priority":0,"node_version":null,"hold_version":null,"holds_back":""})",
         R"("holds_back":"is old"}])",
         R"([{"activity":"sending","bytes_done":100000,"bytes_total":200000,"to":2,)",
         R"("events":[{"time":1.500000,"level":"warning","text":"~ \u007f"}]})"});

    report.raft.leader.reset();
    check_parts(node::detail::status_json(report).text(),
                {R"("ready":false,"problem":"no leader is known","term":7,"leader":null,)"});

    report.history = {{time, 1, 2, 3.0, 4.0, {}, 5.0}};
    CHECK(node::detail::history_json(report).text() ==
          R"([{"time":1.500000,"commands":1.000000,"entries":2.000000,"refusals":5.000000,)"
          R"("sync":3.000000,"commit":4.000000,"apply":null}])");
}

TEST_CASE("metrics_show_each_field") {
    Report report = busy_leader();
    const auto check_metrics = [&](const char* type, const Lines& samples) {
        const std::string text = node::detail::metrics_text(report, "x_");
        for (const std::string& sample : samples) {
            const std::string name = sample.substr(0, sample.find_first_of(" {"));
            check_parts(text, {"\nx_" + sample + "\n", "\n# TYPE x_" + name + " " + type + "\n"});
        }
    };
    const auto lacks = [&](const char* part) {
        return node::detail::metrics_text(report, "x_").find(part) == std::string::npos;
    };
    for (const char* part : {"node_version", "certificate", "user_metrics", "peers_refused",
                             "snapshot_progress", R"(match_index{member="300"})"})
        CHECK_MESSAGE(lacks(part), part);

    add_versions_and_priorities(report);
    report.blocked_for = 250ms;
    report.usual_sync = 500ms;
    report.sync_wait = 750ms;
    report.commands = 13;
    report.snapshot_failures = 14;
    report.refusals = {{"tls", 16}};
    report.certificate_expiry = 17;
    report.diverged_from = {ReplicaId{2}, ReplicaId{300}};
    report.timings.sync.add(1s, 21);
    report.timings.commit.add(1s, 22);
    report.timings.apply.add(1s, 23);
    report.own_metrics = "own 1\n";
    CHECK(node::detail::metrics_text(report, "x_").ends_with("\nown 1\n"));
    report.user_metrics = {true, "user 2\n"};
    check_metrics("gauge", {"ready 1", "leader 1", "leader_known 1", "loop_blocked_seconds 0.25",
                            "term 7", "cluster_version 5", "commit_index 30", "applied_index 20",
                            "log_index 40", "snapshot_index 10", "snapshot_failures 14"});
    check_metrics("gauge", {"usual_sync_seconds 0.5", "sync_wait_seconds 0.75", "node_version 2",
                            "diverged_members 2", "certificate_expiry_timestamp_seconds 17",
                            "user_metrics_up 1"});
    check_metrics(
        "gauge",
        {R"(member_connected{member="2"} 0)", R"(member_connected{member="300"} 1)",
         R"(member_votes{member="2"} 1)", R"(member_votes{member="300"} 0)",
         R"(member_match_index{member="2"} 15)", R"(member_node_version{member="1"} 4)",
         R"(member_holds_upgrade{member="1"} 0)", R"(member_holds_upgrade{member="300"} 1)"});
    check_metrics("counter",
                  {"elections_started_total 11", "snapshots_sent_total 12", "commands_total 13",
                   "syncs_total 21", R"(peers_refused_total{reason="tls"} 16)"});
    check_parts(
        node::detail::metrics_text(report, "x_"),
        {"x_sync_seconds_count 21\n", "x_commit_seconds_count 22\n", "x_apply_seconds_count 23\n",
         "# TYPE x_apply_seconds histogram\n", "\nown 1\nuser 2\n"});
    CHECK(lacks(R"(member_node_version{member="2"})"));

    report.raft.leader = ReplicaId{2};
    report.user_metrics->is_up = false;
    check_metrics("gauge", {"leader 0", "leader_known 1", "user_metrics_up 0"});
    report.raft.leader.reset();
    check_metrics("gauge", {"leader_known 0", "ready 0"});
}

TEST_CASE("probes_turn_at_their_limits") {
    struct Row {
        void (*change)(Report&);
        std::string why_not_ready;
        bool is_live = true;
    };
    const std::vector<Row> rows = {
        {[](Report& r) { r.blocked_for = r.sync_wait = r.apply_wait = 2s; }, ""},
        {[](Report& r) { r.blocked_for = 2001ms; }, "blocked for 2 s"},
        {[](Report& r) { r.sync_wait = 2001ms; }, "a sync has not ended"},
        {[](Report& r) { r.apply_wait = 2001ms; }, "10 committed entries"},
        {[](Report& r) { r.blocked_for = 30s; }, "blocked for 30 s"},
        {[](Report& r) { r.blocked_for = 30'001ms; }, "blocked for 30 s", false},
        {[](Report& r) { r.sync_wait = 1h; }, "a sync has not ended"},
        {[](Report& r) { r.has_stopped = true; }, "has stopped", false},
        {[](Report& r) { r.has_stopped = r.has_fault = true; }, "after a fault", false},
        {[](Report& r) { r.lost_disk = true; }, "lost its disk"},
        {[](Report& r) { r.was_removed = true; }, "was removed"},
        {[](Report& r) { r.takes_part = false; }, "waits for all members"},
        {[](Report& r) { r.raft.id = {4}; }, "waits to be added"},
        {[](Report& r) { r.raft.leader.reset(); }, "no leader"},
        {[](Report& r) { r.is_joining = true; }, "is joining"},
        {[](Report& r) {
             r.snapshots = {{"saving"}, {"receiving"}};
         },
         "is receiving"},
        {[](Report& r) {
             r.snapshots = {{"sending"}, {"backup"}};
         },
         ""}};
    for (const Row& row : rows) {
        Report report = busy_leader();
        row.change(report);
        const std::string why = node::detail::why_not_ready(report);
        CAPTURE(why);
        CHECK(why.empty() == row.why_not_ready.empty());
        check_parts(why, {row.why_not_ready});
        CHECK(node::detail::why_not_live(report).empty() == row.is_live);
    }
}

TEST_CASE("progress_of_a_command_names_the_member_that_it_waits_for") {
    Report report = busy_leader();
    const auto progress = [&](AdminCommand::Verb verb, std::uint64_t id) {
        return node::detail::progress_of(AdminCommand{verb, {{id}}}, report);
    };
    const std::string commits = "the leader has yet to commit the change";
    report.members[2].match_index = Index{3};
    report.snapshots = {{"sending", 0, 0, ReplicaId{2}}};
    CHECK(progress(AdminCommand::add, 300) == "replica 300 has 3 of 40 entries");
    CHECK(progress(AdminCommand::transfer, 300) == "replica 300 has 3 of 40 entries");
    CHECK(progress(AdminCommand::remove, 300) == "replica 2 is not connected at b:1");
    CHECK(progress(AdminCommand::transfer, 9) == "replica 2 is not connected at b:1");
    CHECK(progress(AdminCommand::remove, 2) == commits);
    CHECK(progress(AdminCommand::add, 2) == commits);
    report.members[2].lost_disk = true;
    CHECK(progress(AdminCommand::remove, 2) == "replica 300 has lost its disk");
    CHECK(progress(AdminCommand::backup, 0) == "the backup is being prepared");
    report.snapshots.push_back({"backup", 1'000'000});
    CHECK(progress(AdminCommand::backup, 0) == "writing a backup, 1.0 MB so far");
}

TEST_CASE("metrics_of_a_user_may_have_each_type_and_each_character_of_a_name") {
    using node::detail::MetricsCheck;
    const std::string valid = R"(# TYPE azAZ09_: counter
azAZ09_:{azAZ09_="1"} 1 0
# TYPE b gauge
# TYPE c untyped
# TYPE s summary
s 1
# TYPE h histogram
h 1
# TYPE h_other gauge
# TYPE b_sum gauge
)";
    CHECK(MetricsCheck::normalized(valid) == valid);
    for (const char* line :
         {"0a 1", "9a 1", "a@ 1", "a[ 1", "a` 1", "a~ 1", "a/ 1", "a; 1", "a 1 -1",
          "a 1 99999999999999999999", "# TYPE a gauge too", R"(a{1="x"} 1)", R"(a{x "1"} 1)",
          R"(a{x=1"} 1)", R"(a{x="1" y="2"} 1)"}) {
        CAPTURE(line);
        CHECK_THROWS_AS(MetricsCheck::normalized(line), std::invalid_argument);
    }
}
