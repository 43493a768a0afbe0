// What an operator is told about Raft's events, and how often.
#include "little_raft/node/transport/event_log.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;
using Texts = std::vector<std::string>;

const Time noon = Time{} + 12h;

/// The levels of the lines for an event that comes `count` times, `gap` apart.
std::vector<node::Event::Level> levels_of(const RaftEvent& event, int count, Duration gap) {
    std::vector<node::Event::Level> levels;
    node::detail::RaftEventLog log(
        {[&](const node::Event& line) { levels.push_back(line.level); }});
    for (int i = 0; i < count; ++i) log.add(event, Time{} + i * gap);
    return levels;
}

}  // namespace

TEST_CASE("event_log_says_how_many_equal_events_it_has_left_out") {
    RecordedLog log;
    RaftEventLog events(log.logger());
    for (const auto after : {0ms, 1ms, 2ms, 60'000ms, 60'001ms, 120'000ms, 180'000ms})
        events.add({"name", "reason", {}, 999us}, noon + after);
    CHECK(log.lines == Texts{"name: reason", "name: reason (2 more since this was last logged)",
                             "name: reason (1 more since this was last logged)", "name: reason"});
    log.lines.clear();
    events.add({"other", "reason", {}, 1ms}, noon + 180s);
    events.add({"name", "other", {}, {}}, noon + 180s);
    events.add({"name", "reason", ReplicaId{2}, 2s}, noon + 180s);
    CHECK(log.lines ==
          Texts{"other by 1 ms: reason", "name: other", "name (replica 2) by 2000 ms: reason"});
}

TEST_CASE("event_log_shows_the_end_of_each_snapshot_whose_beginning_it_has_shown") {
    for (const std::string end : {"snapshot_ended", "snapshot_failed", "snapshot_given_up"}) {
        RecordedLog log;
        RaftEventLog events(log.logger());
        for (const char* reason : {"due", "asked", "asked"}) {
            events.add({"snapshot_begun", reason, {}, {}}, noon);
            events.add({end, "why", {}, {}}, noon);
        }
        CHECK(log.lines ==
              Texts{"snapshot_begun: due", end + ": why", "snapshot_begun: asked", end + ": why"});
    }
}

TEST_CASE("event_log_warns_only_of_trouble") {
    using Level = node::Event::Level;
    const std::tuple<const char*, const char*, Level> cases[] = {
        {"poll_late", "", Level::warning},
        {"follower_silent", "", Level::warning},
        {"clock_fell", "", Level::warning},
        {"stepped_down", "its term is over", Level::info},
        {"vote_refused", "its log is behind", Level::info},
        {"vote_refused", "already voted for another", Level::debug},
        {"message_dropped", "its term is over", Level::debug}};
    for (const auto& [name, reason, level] : cases) {
        Level logged = Level::critical;
        RaftEventLog events({[&](const node::Event& line) { logged = line.level; }});
        events.add({name, reason, {}, {}}, noon);
        CHECK(logged == level);
    }
}

TEST_CASE("event_log_takes_only_ten_seconds_for_a_pause_with_short_election_timeouts") {
    node::Event::Level logged = node::Event::critical;
    RaftEventLog events({[&](const node::Event& line) { logged = line.level; }});
    events.set_election_timeout(1s);
    const RaftEvent routine{"vote_refused", "leader is alive", {}, {}};
    for (int i = 0; i < 5; ++i) events.add(routine, noon + i * 9s);
    CHECK(logged == node::Event::info);
    events.add(routine, noon + 46s);
    CHECK(logged == node::Event::debug);
}

TEST_CASE("routine_drops_are_shown_only_if_they_persist") {
    constexpr auto debug = node::Event::debug, info = node::Event::info;
    const RaftEvent late{"message_dropped", "that election is over", ReplicaId{2}, {}};
    CHECK(levels_of(late, 1000, 1ms) == std::vector{debug});
    CHECK(levels_of(late, 8, 10s) == std::vector(8, debug));
    CHECK(levels_of(late, 101, 100ms) == std::vector{debug, info, info});
    CHECK(levels_of(late, 5, 9s) == std::vector{debug, debug, debug, debug, info});
    CHECK(levels_of({"vote_refused", "leader is alive", {}, {}}, 6, 1s) ==
          std::vector{debug, info});
    CHECK(levels_of({"message_dropped", "another replica leads", {}, {}}, 1, 0s) ==
          std::vector{info});
}

TEST_CASE("refused_votes_persist_also_with_long_election_timeouts") {
    const auto last_level = [](Duration gap) {
        node::Event::Level level = node::Event::critical;
        node::detail::RaftEventLog log({[&](const node::Event& line) { level = line.level; }});
        log.set_election_timeout(60s);
        for (int i = 0; i < 5; ++i)
            log.add({"vote_refused", "leader is alive", {}, {}}, Time{} + i * gap);
        return level;
    };
    CHECK(last_level(61s) == node::Event::info);
    CHECK(last_level(120s) == node::Event::debug);
}

TEST_CASE("a_warning_backs_off_until_its_cause_has_ended") {
    RecordedLog log;
    RaftEventLog events(log.logger());
    const RaftEvent silent{"follower_silent", "reason", ReplicaId{2}, {}};
    for (Duration after = {}; after < 24h; after += 1s) events.add(silent, noon + after);
    CHECK(log.lines.size() >= 24);
    CHECK(log.lines.size() < 50);
    log.lines.clear();
    events.add(silent, noon + 24h + 2min);
    CHECK(log.lines.size() == 1);
}
