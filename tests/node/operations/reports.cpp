// Where the reports and the log lines for operators come from: the stopwatch, the monitor, and the
// logs of overload and of events.
#include <doctest/doctest.h>

#include "little_raft/node/cluster/monitor.hpp"
#include "little_raft/node/engine/overload_log.hpp"
#include "little_raft/node/operations/status.hpp"
#include "little_raft/node/transport/event_log.hpp"
#include "tests/node/operations/sample_report.hpp"

namespace {

using namespace report_tests;
using namespace little_raft::node::detail;

Status at(std::uint64_t log, std::uint64_t commit, std::uint64_t applied,
          std::uint64_t snapshot = 0) {
    Status status;
    status.last_log_index = {log};
    status.commit_index = {commit};
    status.last_applied = {applied};
    status.snapshot.index = {snapshot};
    return status;
}

/// The events of a minute in which a call is refused in each of these seconds.
std::vector<std::string> overload_events(const std::set<int>& seconds, Duration wait) {
    std::vector<std::string> lines;
    int second = 0;
    OverloadLog log({[&](const node::Event& event) {
        const char* level = event.level == node::Event::warning ? "warning" : "info";
        lines.push_back(fmt::format("{} {} {}", second, level, event.text));
    }});
    for (OverloadReport load{0, wait}; second < 60; ++second) {
        load.refusals += seconds.count(second);
        log.advance(load, Time{} + second * 1s);
    }
    return lines;
}

/// The levels of the lines for an event that comes `count` times, `gap` apart.
std::vector<node::Event::Level> levels_of(const RaftEvent& event, int count, Duration gap) {
    std::vector<node::Event::Level> levels;
    node::RaftEventLog log({[&](const node::Event& line) { levels.push_back(line.level); }});
    for (int i = 0; i < count; ++i) log.add(event, Time{} + i * gap);
    return levels;
}

}  // namespace

TEST_CASE("report_times_each_entry") {
    Stopwatch watch;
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

TEST_CASE("report_is_not_ready_before_a_read") {
    Monitor monitor("name");
    int reads = 0;
    Status status = at(0, 0, 0);
    monitor.start(status, {[](auto&) {}, [&] { ++reads; }},
                  [&] { monitor.publish(busy_leader()); });
    monitor.before_poll(status);
    CHECK(reads == 0);
    status.leader = ReplicaId{2};
    monitor.before_poll(status);
    CHECK(reads == 1);
    CHECK(why_not_ready(monitor.report()) == "this replica has not caught up since its start");
    monitor.on_read();
    CHECK(why_not_ready(monitor.report()).empty());
}

TEST_CASE("report_events") {
    Monitor monitor("name");
    monitor.start({}, {[](auto&) {}, [] {}}, [&] { monitor.publish({}); });
    const node::Logger log{monitor.recording({})};
    for (int i = 0; i < 100; ++i) log.info("filler");
    log.warn("a snapshot failed, so the log grows: private");
    log.error("leader work threw, and begins again in a second: private");
    log.info("\"\n\xff");
    const Report report = monitor.report();
    CHECK(report.events.size() == 50);
    const std::string json = status_json(report).text();
    CHECK(json.find("private") == json.npos);
    CHECK(json.ends_with(R"("text":"\u0022\u005cx0a\u005cxff"}]})"));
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
