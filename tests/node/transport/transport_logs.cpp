// What the transport tells an operator about Raft's events, snapshots and duplicate ids, and how
// often.
#include "little_raft/node/transport/duplicate_id.hpp"
#include "little_raft/node/transport/event_log.hpp"
#include "little_raft/node/transport/snapshot_log.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;
using Texts = std::vector<std::string>;

const Time noon = Time{} + 12h;

}  // namespace

TEST_CASE("event_log_says_how_many_equal_events_it_has_left_out") {
    RecordedLog log;
    RaftEventLog events(log.logger());
    for (const auto after : {0ms, 1ms, 4999ms, 5000ms, 9999ms, 10000ms, 15000ms})
        events.add({"name", "reason", {}, 999us}, noon + after);
    CHECK(log.lines == Texts{"name: reason", "name: reason (2 more since the last line)",
                             "name: reason (1 more since the last line)", "name: reason"});
    log.lines.clear();
    events.add({"other", "reason", {}, 1ms}, noon + 15s);
    events.add({"name", "other", {}, {}}, noon + 15s);
    events.add({"name", "reason", ReplicaId{2}, 2s}, noon + 15s);
    CHECK(log.lines ==
          Texts{"other by 1 ms: reason", "name: other", "name (replica 2) by 2000 ms: reason"});
}

TEST_CASE("event_log_warns_only_of_trouble") {
    using Level = node::Event::Level;
    const std::tuple<const char*, const char*, Level> cases[] = {
        {"poll_late", "", Level::warning},
        {"follower_silent", "", Level::warning},
        {"clock_fell", "", Level::warning},
        {"stepped_down", "its term is over", Level::info},
        {"vote_refused", "its log is behind", Level::info},
        {"vote_refused", "another candidate has the vote", Level::debug},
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
    const RaftEvent routine{"vote_refused", "a leader lives", {}, {}};
    for (int i = 0; i < 5; ++i) events.add(routine, noon + i * 9s);
    CHECK(logged == node::Event::info);
    events.add(routine, noon + 46s);
    CHECK(logged == node::Event::debug);
}

TEST_CASE("snapshot_log_tells_of_each_transfer_once") {
    RecordedLog log;
    SnapshotLog snapshots(log.logger(), "sent to");
    const std::string data(100'000, 'x');
    /// The offset is in megabytes. Returns the line, if there is one.
    const auto note = [&](std::uint64_t to, std::uint64_t up_to, std::uint64_t offset, bool done,
                          Duration after) {
        const InstallSnapshot<std::string> chunk{{{1}, {up_to}}, offset * 1'000'000, data, done};
        snapshots.note({to}, chunk, noon + after);
        REQUIRE(log.lines.size() <= 1);
        return log.lines.empty() ? "" : std::exchange(log.lines, {}).front();
    };
    CHECK(note(2, 7, 0, false, 0s) == "");
    CHECK(note(3, 8, 0, true, 1s) ==
          "snapshot sent to replica 3: 0.1 MB, up to entry 8, in 0.00 s");
    CHECK(note(2, 7, 0, false, 2s) == "");  // It is sent again.
    CHECK(note(2, 7, 1, false, 5s) == "snapshot sent to replica 2: 1 MB so far");
    CHECK(note(2, 7, 2, true, 6s) ==
          "snapshot sent to replica 2: 2.1 MB, up to entry 7, in 6.00 s");
    CHECK(note(2, 7, 1, false, 20s) == "");
    CHECK(note(2, 7, 2, true, 20s) == "");

    // The same snapshot from its beginning, and then a newer one that replaces a transfer.
    CHECK(note(2, 7, 0, false, 30s) == "");
    CHECK(contains(note(2, 7, 2, true, 31s), "entry 7, in 1.00 s"));
    CHECK(note(2, 7, 0, false, 40s) == "");
    CHECK(note(2, 9, 0, false, 50s) == "");
    CHECK(contains(note(2, 9, 2, true, 52s), "entry 9, in 2.00 s"));
}

TEST_CASE("duplicate_id_is_noticed_when_an_earlier_process_comes_back") {
    RecordedLog log;
    DuplicateId ids;
    /// Each digit is a process that dials. Returns ! for each one that has a twin.
    const auto dial = [&](std::uint64_t id, std::string_view processes) {
        std::string found;
        for (const char digit : processes) {
            const auto process = static_cast<std::uint64_t>(digit - '0');
            found += ids.notice(id, process, std::string(1, digit), log.logger()) ? '!' : '.';
        }
        return found;
    };
    CHECK(dial(2, "0112030") == ".......");  // Restarts, and a version that names no process.
    CHECK(dial(3, "21") == "..");
    CHECK(log.lines.empty());
    CHECK(dial(2, "23322") == "!!.!.");
    CHECK(log.lines == Texts{"two processes run as replica 2, at 3 and at 2: stop one of them"});
    CHECK(dial(2, "454") == "..!");
    CHECK(log.lines.size() == 2);
}
