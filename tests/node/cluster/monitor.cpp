// What a Monitor hands from the loop to another thread.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/cluster/health/monitor.hpp"

#include <doctest/doctest.h>

namespace {

using namespace little_raft;
using namespace std::chrono_literals;
using node::Event;
using node::detail::Report;

/// Its loop responds within the call that wakes it, unless it is blocked.
struct Monitored {
    struct Figures {
        std::uint64_t syncs = 2;
        Duration last = 1s;
    };

    Monitored() {
        status.last_log_index = {5};
        monitor.start(status, {[](Report& report) { report.commands = 7; }, [this] { ++reads; }},
                      [this] {
                          ++wakes;
                          if (!is_blocked) turn();
                      });
        turn();
    }
    void turn() {
        monitor.before_poll(status);
        if (monitor.after_poll(status, Figures{})) monitor.publish({.raft = status});
    }

    Status status;
    int wakes = 0, reads = 0;
    bool is_blocked = false;
    node::detail::Monitor monitor{"name"};
};

}  // namespace

TEST_CASE("monitor_gives_a_new_and_complete_report_for_each_request") {
    Monitored replica;
    replica.monitor.report();
    replica.status.last_log_index = replica.status.commit_index = {8};
    replica.status.last_applied = {6};
    const Time asked = Clock::now();
    const Report report = replica.monitor.report();
    CHECK((report.taken >= asked));
    CHECK((report.blocked_for == 0s));
    CHECK(report.raft.last_applied.value == 6);
    CHECK(report.cluster == "name");
    CHECK(report.commands == 7);
    CHECK(report.timings.sync.count == 2);
    CHECK(report.timings.sync.sum == 2);
    CHECK(report.timings.commit.count == 3);
    CHECK(report.timings.apply.count == 6);
    while (Clock::now() == report.taken) continue;
    CHECK((replica.monitor.report().apply_wait > report.apply_wait));
}

TEST_CASE("monitor_asks_a_blocked_loop_only_once") {
    Monitored replica;
    replica.is_blocked = true;
    const Report first = replica.monitor.report(), second = replica.monitor.report();
    CHECK((first.blocked_for > 0s));
    CHECK((second.blocked_for >= first.blocked_for));
    CHECK((second.taken == first.taken));
    CHECK(second.commands == 7);
    CHECK(replica.wakes == 1);
    replica.is_blocked = false;
    replica.turn();
    CHECK((replica.monitor.report().blocked_for == 0s));
    CHECK(replica.wakes == 2);
}

TEST_CASE("monitor_does_not_wake_a_loop_that_has_stopped") {
    Monitored replica;
    replica.monitor.publish({.has_stopped = true});
    const Report report = replica.monitor.report();
    CHECK(report.has_stopped);
    CHECK((report.blocked_for == 0s));
    CHECK(replica.wakes == 0);
}

TEST_CASE("monitor_reads_seldom_and_only_until_the_replica_has_caught_up") {
    Monitored behind, level;
    behind.status.leader = level.status.leader = ReplicaId{2};
    level.monitor.on_read();
    const Time began = Clock::now();
    for (int turn = 0; turn < 20; ++turn) {
        behind.turn();
        level.turn();
    }
    CHECK(behind.reads >= 1);
    CHECK(behind.reads <= 1 + (Clock::now() - began) / 100ms);
    CHECK(level.reads == 0);
}

TEST_CASE("monitor_keeps_events_without_the_text_of_an_exception") {
    Monitored replica;
    std::string passed_on;
    const node::detail::Logger log{replica.monitor.recording(
        [&](const Event& event) { passed_on = fmt::format("{}/{}", event.cluster, event.text); })};
    const struct {
        Event::Level level;
        std::string text, kept;
        bool is_marked = false;
    } cases[] = {
        {Event::info, "term 2: replica 1 leads", "term 2: replica 1 leads"},
        {Event::critical, "it stopped: private: data", "it stopped (see the log for details)"},
        {Event::critical, "no reason", "no reason"},
        {Event::warning, "cluster 'he threw': refused", "cluster 'he threw': refused"},
        {Event::warning, "a snapshot failed: data", "a snapshot failed (see the log for details)",
         true},
        {Event::warning, "a call did not succeed: data",
         "a call did not succeed (see the log for details)", true},
        {Event::error, "on_timer threw: private", "on_timer threw (see the log for details)",
         true}};
    for (const auto& each : cases) {
        each.is_marked ? log.tell_with_private_detail(each.level, "{}", each.text)
                       : log.tell(each.level, each.text);
        CHECK(passed_on == "name/" + each.text);
        log.tell(Event::debug, "a detail");
        CHECK(passed_on == "name/a detail");
        const Report report = replica.monitor.report();
        REQUIRE(!report.events.empty());
        CHECK(report.events.back().text == each.kept);
        CHECK(report.events.back().level == each.level);
    }
    log.tell(Event::info, std::string(10'000, 'x'));
    CHECK(replica.monitor.report().events.back().text.size() < 500);
}
