// What operators are told: timings, readiness, and the texts of both.
//
// Group: node
#include <doctest/doctest.h>

#include <future>

#include "little_raft/node/cluster/monitor.hpp"
#include "little_raft/node/engine/overload_log.hpp"
#include "little_raft/node/operations/metrics.hpp"
#include "little_raft/node/operations/status.hpp"
#include "little_raft/node/operations/user_metrics.hpp"
#include "little_raft/node/transport/event_log.hpp"

namespace report_tests {

using namespace little_raft;
using namespace std::chrono_literals;
namespace parts = node::detail;

Status at(std::uint64_t log, std::uint64_t commit, std::uint64_t applied,
          std::uint64_t snapshot = 0) {
    Status status;
    status.last_log_index = {log};
    status.commit_index = {commit};
    status.last_applied = {applied};
    status.snapshot.index = {snapshot};
    return status;
}

parts::Report healthy() {
    parts::Report report{.raft = at(10, 10, 10)};
    report.raft.id = {1};
    report.raft.leader = report.raft.id;
    report.members = {{{1}, "a:1", true, true, false, Index{10}},
                      {{2}, "b:1", false, true, false, Index{4}}};
    report.takes_part = report.has_caught_up = true;
    return report;
}

TEST_CASE("report_times_each_entry") {
    parts::Stopwatch watch;
    const auto& [sync, commit, apply] = watch.timings();
    const Time t;
    watch.start(at(5, 0, 0));
    watch.on_poll(at(8, 5, 5), t, t);
    CHECK(commit.count == 0);  // Those five were there at the start.
    watch.on_poll(at(9, 7, 6), t + 1s, t + 2s);
    CHECK(commit.count == 2);
    CHECK(commit.sum == 2);
    CHECK(apply.count == 6);
    CHECK(apply.sum == 1);
    CHECK(watch.apply_wait(t + 4s) == 3s);

    watch.on_poll(at(7, 7, 7), t + 3s, t + 3s);  // A new leader cuts two entries off,
    watch.on_poll(at(9, 7, 7), t + 10s, t + 10s);
    watch.on_poll(at(9, 9, 9), t + 11s, t + 11s);  // ... and its own take one second.
    CHECK(commit.count == 4);
    CHECK(commit.sum == 4);

    watch.on_poll(at(1001, 1001, 1001, 1000), t + 12s, t + 12s);
    CHECK(commit.count == 5);
    CHECK(apply.count == 10);
    CHECK(watch.apply_wait(t + 13s) == 0s);
}

TEST_CASE("report_histogram_buckets") {
    parts::Report report = healthy();
    report.timings.sync.add(parts::Seconds(0.001), 2);
    report.timings.sync.add(1min, 1);
    const std::string text = parts::metrics_text(report, "x_");
    for (const char* line :
         {"bucket{le=\"0.0005\"} 0\n", "bucket{le=\"0.001\"} 2\n", "bucket{le=\"10\"} 2\n",
          "bucket{le=\"+Inf\"} 3\n", "sum 60.002\n", "count 3\n"})
        CHECK_MESSAGE(text.find(std::string("\nx_sync_seconds_") + line) != text.npos, line);
}

TEST_CASE("report_readiness") {
    auto problem = [](auto change) {
        parts::Report report = healthy();
        change(report);
        return parts::why_not_ready(report) + "/" + parts::why_not_live(report);
    };
    CHECK(problem([](auto&) {}) == "/");
    CHECK(problem([](auto& r) { r.snapshots = {{"saving"}}; }) == "/");
    CHECK(problem([](auto& r) {
              r.snapshots = {{"loading", 1'500'000, 3'000'000}};
          }) == "this replica is loading a snapshot, 1.5 of 3.0 MB/");
    CHECK(problem([](auto& r) { r.is_stopping = true; }) == "this replica is stopping/");
    CHECK(problem([](auto& r) { r.sync_wait = 3s; }) == "a sync has not ended after 3 s/");
    CHECK(problem([](auto& r) { r.blocked_for = 3s; }) == "the loop has been blocked for 3 s/");
    CHECK(problem([](auto& r) {
              r.blocked_for = 31s;
          }).ends_with("/the loop has been blocked for 31 s"));

    const parts::AdminCommand add{parts::AdminCommand::add, {{2}}};
    parts::Report report = healthy();
    CHECK(parts::progress_of(add, report) == "replica 2 has 4 of 10 entries");
    report.snapshots = {{"sending", 2'000'000, 0, ReplicaId{2}}};
    CHECK(parts::progress_of(add, report) == "sending a snapshot to replica 2, 2.0 MB so far");
}

TEST_CASE("report_says_what_a_command_waits_for") {
    using Command = parts::AdminCommand;
    const Command transfer{Command::transfer, {{2}}}, remove{Command::remove, {{1}}};
    parts::Report report = healthy();
    CHECK(parts::progress_of(Command{Command::backup}, report) == "the backup is being prepared");
    CHECK(parts::progress_of(Command{Command::verify}, report) ==
          "the replicas compare their states");
    CHECK(parts::progress_of(remove, report) == "the leader has yet to commit the change");
    report.members[1].match_index.reset();
    CHECK(parts::progress_of(transfer, report) ==
          "replica 2 catches up; the status of replica 1 shows how far it is");
    report.members[1].is_connected = false;
    CHECK(parts::progress_of(remove, report) == "replica 2 is not connected at b:1");
    report.raft.last_applied = {7};
    report.apply_wait = 3s;
    CHECK(parts::progress_of(remove, report) == "3 committed entries are yet to be applied");
}

TEST_CASE("report_has_metrics_of_snapshots_under_way") {
    parts::Report report = healthy();
    report.snapshots = {{"saving", 5}, {"sending", 7, 0, ReplicaId{2}}};
    const std::string text = parts::metrics_text(report, "raft_");
    for (const char* line : {"snapshot_progress_bytes{activity=\"saving\"} 5\n",
                             "snapshot_progress_bytes{activity=\"sending\",member=\"2\"} 7\n"})
        CHECK(text.find(line) != text.npos);
}

TEST_CASE("report_is_not_ready_before_a_read") {
    parts::Monitor monitor("name");
    int reads = 0;
    Status status = at(0, 0, 0);
    monitor.start(status, {[](auto&) {}, [&] { ++reads; }}, [&] { monitor.publish(healthy()); });
    monitor.before_poll(status);
    CHECK(reads == 0);
    status.leader = ReplicaId{2};
    monitor.before_poll(status);
    CHECK(reads == 1);
    CHECK(parts::why_not_ready(monitor.report()) ==
          "this replica has not caught up since its start");
    monitor.on_read();
    CHECK(parts::why_not_ready(monitor.report()).empty());
}

TEST_CASE("report_events") {
    parts::Monitor monitor("name");
    monitor.start({}, {[](auto&) {}, [] {}}, [&] { monitor.publish({}); });
    const node::Logger log{monitor.recording({})};
    for (int i = 0; i < 100; ++i) log.info("filler");
    log.warn("a snapshot failed, so the log grows: private");
    log.error("leader work threw, and begins again in a second: private");
    log.info("\"\n\xff");
    const parts::Report report = monitor.report();
    CHECK(report.events.size() == 50);
    const std::string json = parts::status_json(report).text();
    CHECK(json.find("private") == json.npos);
    CHECK(json.ends_with(R"("text":"\u0022\u005cx0a\u005cxff"}]})"));
}

TEST_CASE("report_shows_overload") {
    parts::Report report = healthy();
    const auto shows = [&report](const char* part) {
        std::string text = parts::metrics_text(report, "x_") + parts::status_json(report).text();
        for (const std::string& line : parts::status_table(report)) text += line + "\n";
        return text.find(part) != text.npos;
    };
    CHECK(shows(R"("overload":null)"));
    CHECK(!shows("x_overload"));
    CHECK(!shows("expected"));
    report.overload.emplace();
    CHECK(shows("\nx_overload_refusals_total 0\n"));
    CHECK(!shows("expected wait"));
    report.overload = {7, 1500ms};
    CHECK(shows("_total counter\nx_overload_refusals_total 7\n"));
    CHECK(shows("_seconds gauge\nx_expected_wait_seconds 1.5\n"));
    CHECK(shows(R"("overload":{"refusals":7,"expected_wait":1.500000})"));
    CHECK(shows("expected wait 1500 ms, refused for overload since the start 7\n"));
    CHECK(parts::why_not_ready(report).empty());
}

/// The events of a minute in which a call is refused in each of these seconds.
std::vector<std::string> overload_events(const std::set<int>& seconds, Duration wait) {
    std::vector<std::string> lines;
    int second = 0;
    parts::OverloadLog log({[&](const node::Event& event) {
        const char* level = event.level == node::Event::warning ? "warning" : "info";
        lines.push_back(fmt::format("{} {} {}", second, level, event.text));
    }});
    for (parts::OverloadReport load{0, wait}; second < 60; ++second) {
        load.refusals += seconds.count(second);
        log.advance(load, Time{} + second * 1s);
    }
    return lines;
}

TEST_CASE("overload_is_logged_at_its_begin_and_end") {
    const std::string begins =
        " warning overloaded: this replica refuses calls as not done; the expected wait is ";
    const std::string ends = " info the overload has ended; refused calls: ";
    CHECK(overload_events({}, 1s).empty());
    CHECK(overload_events({0, 1, 5, 9, 13}, 950ms) ==
          std::vector{"0" + begins + "950 ms", "18" + ends + "5"});
    CHECK(overload_events({1, 7, 8}, 0s) ==
          std::vector{"1" + begins + "not measured", "6" + ends + "1",
                      "11" + begins + "not measured", "16" + ends + "2"});
}

/// The levels of the lines for an event that comes `count` times, `gap` apart.
std::vector<node::Event::Level> levels_of(const RaftEvent& event, int count, Duration gap) {
    std::vector<node::Event::Level> levels;
    node::RaftEventLog log({[&](const node::Event& line) { levels.push_back(line.level); }});
    for (int i = 0; i < count; ++i) log.add(event, Time{} + i * gap);
    return levels;
}

TEST_CASE("routine_drops_are_shown_only_if_they_persist") {
    constexpr auto debug = node::Event::debug, info = node::Event::info;
    const RaftEvent late{"message_dropped", "that election is over", ReplicaId{2}, {}};
    CHECK(levels_of(late, 1000, 1ms) == std::vector{debug});
    CHECK(levels_of(late, 8, 10s) == std::vector(8, debug));
    CHECK(levels_of(late, 101, 100ms) == std::vector{debug, info, info});
    CHECK(levels_of(late, 5, 9s) == std::vector{debug, debug, debug, debug, info});
    CHECK(levels_of({"vote_refused", "a leader lives", {}, {}}, 6, 1s) == std::vector{debug, info});
    CHECK(levels_of({"message_dropped", "another replica leads", {}, {}}, 1, 0s) ==
          std::vector{info});
}

TEST_CASE("refused_votes_persist_also_with_long_election_timeouts") {
    const auto last_level = [](Duration gap) {
        node::Event::Level level = node::Event::critical;
        node::RaftEventLog log({[&](const node::Event& line) { level = line.level; }});
        log.set_election_timeout(60s);
        for (int i = 0; i < 5; ++i)
            log.add({"vote_refused", "a leader lives", {}, {}}, Time{} + i * gap);
        return level;
    };
    CHECK(last_level(61s) == node::Event::info);
    CHECK(last_level(120s) == node::Event::debug);
}

TEST_CASE("user_metrics_are_normalized") {
    using parts::MetricsCheck;
    CHECK(MetricsCheck::normalized("").empty());
    CHECK(MetricsCheck::normalized("  a 1 \r\n\n \nb 2") == "a 1\nb 2\n");
    const std::string valid = R"(# A comment.
# HELP a:b Two\nlines, a \\ and a ".
# TYPE a:b histogram
a:b_bucket{le="+Inf",path="\"} ü\n"} 1e3
a:b_bucket { le = "1" , } -0.5 1700000000000
a:b_sum{} NaN
_c +Inf
)";
    CHECK(MetricsCheck::normalized(valid) == valid);
}

TEST_CASE("invalid_user_metrics_are_refused") {
    for (const char* line : {"b",
                             "b one",
                             "b 1e",
                             "b 1-2",
                             "b 1e999",
                             "b 0x1",
                             "b 1 2.5",
                             "b 1 2 3",
                             "1b 1",
                             "b-c 1",
                             "{x=\"1\"} 1",
                             "b{x=1} 1",
                             "b{x=\"1} 1",
                             "b{x=\"1\" 1",
                             "b{",
                             "b{x=\"\\",
                             "b{x=\"\\t\"} 1",
                             "b{x:y=\"1\"} 1",
                             "b{__name__=\"c\"} 1",
                             "b{x=\"1\",x=\"2\"} 1",
                             "a{y=\"2\",x=\"1\"} 2",
                             "little_raft_term 1",
                             "# TYPE little_raft_term gauge",
                             "# TYPE a gauge",
                             "# TYPE b meter",
                             "# HELP a Again.",
                             "# HELP b \\t",
                             "# HELP"}) {
        CAPTURE(line);
        const std::string text = std::string("# HELP a A.\na{x=\"1\",y=\"2\"} 1\n") + line;
        CHECK_THROWS_WITH(parts::MetricsCheck::normalized(text), doctest::Contains("line 3: "));
    }
    for (const std::string& text :
         {std::string("# \xff"), std::string("# \0", 3), std::string((1 << 20) + 1, '#')})
        CHECK_THROWS_AS(parts::MetricsCheck::normalized(text), std::invalid_argument);
}

TEST_CASE("user_histograms_and_summaries_are_checked") {
    const std::string types = "# TYPE h histogram\n# TYPE s summary\n";
    for (const char* line :
         {R"(h_bucket{le="x"} 1)", R"(h_bucket{le=""} 1)", R"(h_sum{le="x"} 1)",
          R"(s{quantile="x"} 1)", R"(s_count{quantile="x"} 1)", "# TYPE h_count gauge"}) {
        CAPTURE(line);
        CHECK_THROWS_WITH(parts::MetricsCheck::normalized(types + line),
                          doctest::Contains("line 3: "));
    }
    const std::string valid = types + R"(h_bucket{le="0.5",quantile="x"} 1
s{quantile="0.99",le="x"} 1
s_bucket{quantile="x"} 1
other_bucket{le="x"} 1
)";
    CHECK(parts::MetricsCheck::normalized(valid) == valid);
}

TEST_CASE("user_metrics_share_a_slow_call") {
    std::vector<std::string> errors;
    std::promise<void> release;
    parts::UserMetrics metrics([&](const std::string& error) { errors.push_back(error); });
    const Time t;
    CHECK(!metrics.begin(t));
    metrics.set([released = release.get_future().share()] {
        released.wait();
        return "a 1";
    });
    const auto call = metrics.begin(t);
    CHECK(metrics.begin(t + 5s) == call);
    CHECK(!metrics.poll(*call, t + 999ms));
    for (const Duration later : {1s, 60s, 61s}) CHECK(!metrics.poll(*call, t + later)->is_up);
    CHECK(errors.size() == 2);
    release.set_value();
    while (!metrics.poll(*call, t)) std::this_thread::yield();
    CHECK(metrics.poll(*call, t)->text == "a 1\n");
    metrics.set({});
    CHECK(!metrics.begin(t));
}

TEST_CASE("user_metrics_close_without_waiting_for_the_hook") {
    std::promise<void> begun, release;
    const auto has_returned = std::make_shared<std::atomic<bool>>(false);
    parts::UserMetrics metrics([](const std::string&) {});
    metrics.set([&begun, has_returned, released = release.get_future().share()] {
        begun.set_value();
        released.wait();
        *has_returned = true;
        return "a 1";
    });
    metrics.begin({});
    begun.get_future().wait();
    metrics.close(/*may_wait=*/false);
    CHECK(!has_returned->load());
    release.set_value();
    while (!*has_returned) std::this_thread::yield();
}

TEST_CASE("user_metrics_survive_any_exception") {
    std::vector<std::string> errors;
    parts::UserMetrics metrics([&](const std::string& error) { errors.push_back(error); });
    metrics.set([]() -> std::string { throw 7; });
    const Time t;
    const auto call = metrics.begin(t);
    while (!metrics.poll(*call, t)) std::this_thread::yield();
    CHECK(!metrics.poll(*call, t)->is_up);
    REQUIRE(errors.size() == 1);
    CHECK(errors[0].ends_with("threw"));
}

}  // namespace report_tests
