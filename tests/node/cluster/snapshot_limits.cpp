// The exact points at which a snapshot becomes due, and for whose saves a replica puts it off.
#include "little_raft/node/cluster/snapshot_schedule.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

struct AnyMachine {};
using Limits = Options<AnyMachine>;

constexpr Time start = Time(1h);

Limits every(std::uint64_t entries, bool is_default, bool has_database = false) {
    Limits limits;
    limits.log_bytes_max = 100'000;
    limits.incremental_snapshots = has_database;
    set_snapshot_every(limits, entries, is_default);
    return limits;
}

/// Replica 1 of three saves at 100% of each limit, and replica 3 at 67%.
struct Situation {
    std::uint64_t id = 1, saved = 0, applied = 1, log_bytes = 0;
    SnapshotFacts facts = {};

    Status status() const {
        Status made = status_with_leader(1);
        made.id = {id};
        made.snapshot.index = {saved};
        made.last_applied = {applied};
        made.commit_index = made.last_log_index = {applied + 1000};
        made.log_bytes_since_snapshot = log_bytes;
        return made;
    }
};

bool is_due(const Limits& limits, const Situation& situation) {
    return SnapshotSchedule(limits).maybe_request(situation.status(), situation.facts, start);
}

}  // namespace

TEST_CASE("schedule_leaves_the_replica_only_the_trailing_entries_and_the_limit_of_its_log") {
    for (const bool is_default : {false, true}) {
        const Limits limits = SnapshotSchedule::only_on_request(every(5000, is_default));
        CHECK((limits.snapshot_delta == 0 && limits.snapshot_trailing == 500));
        CHECK(limits.log_bytes_max == 100'000);
    }
}

TEST_CASE("schedule_saves_no_state_twice") {
    const SnapshotFacts costly{0, std::uint64_t{1} << 40};
    CHECK(!is_due(every(10, false), {1, 5, 5, 1'000'000, costly}));
    CHECK(is_due(every(10, false), {1, 5, 6, 0, costly}));
}

TEST_CASE("schedule_staggers_the_growth_and_the_work_of_a_restart") {
    const Limits limits = every(100, /*is_default=*/true);
    CHECK(!is_due(limits, {3, 0, 100, 669, {4000}}));
    CHECK(is_due(limits, {3, 0, 100, 670, {4000}}));
    CHECK(!is_due(limits, {3, 0, 1, 0, {0, 13'400'000}}));
    CHECK(is_due(limits, {3, 0, 1, 0, {0, 13'400'001}}));
}

TEST_CASE("schedule_of_a_database_counts_the_work_of_a_restart_whatever_its_size") {
    const Situation large{1, 0, 1, 0, {1'000'000'000, 20'000'001}};
    CHECK(is_due(every(100, true, /*has_database=*/true), large));
    CHECK(!is_due(every(100, true), large));
}

TEST_CASE("schedule_by_default_skips_an_index_that_follows_within_90_percent") {
    const Limits limits = every(100, /*is_default=*/true);
    CHECK(is_due(limits, {1, 110, 200}));
    CHECK(!is_due(limits, {1, 111, 299}));
    CHECK(is_due(limits, {1, 111, 300}));
    CHECK(!is_due(limits, {3, 0, 66}));
    CHECK(is_due(limits, {3, 0, 67}));
    CHECK(!is_due(every(100, false), {3, 67, 166}));
}

TEST_CASE("schedule_counts_a_request_as_met_by_a_snapshot_of_what_was_applied_then") {
    SnapshotSchedule schedule(every(10, false));
    const auto asks = [&](std::uint64_t saved, std::uint64_t applied) {
        return schedule.maybe_request(Situation{1, saved, applied}.status(), {}, start) != nullptr;
    };
    CHECK(asks(0, 15));
    CHECK(!asks(14, 50));
    CHECK(asks(15, 50));
}

TEST_CASE("schedule_waits_for_an_election_timeout_and_four_heartbeats_for_each_lower_id") {
    Limits limits = every(10, false);
    limits.heartbeat_timeout = 10ms;
    limits.election_timeout_range = {1s, 2s};
    SnapshotSchedule schedule(limits);
    const Status status = Situation{3, 0, 100}.status();
    schedule.turns().on({1}, {1}, status, start);
    CHECK(!schedule.maybe_request(status, {}, start + 1079ms));
    CHECK(schedule.maybe_request(status, {}, start + 1080ms));
}

TEST_CASE("turns_wait_for_as_long_as_one_save_is_announced") {
    SnapshotTurns turns(50ms, 500ms);
    const Status status = status_with_leader(1);
    CHECK(!turns.must_wait(start));
    turns.on({2}, {1}, status, start);
    turns.on({2}, {1}, status, start + 400ms);
    CHECK(turns.must_wait(start + 899ms));
    CHECK(!turns.must_wait(start + 900ms));
}

TEST_CASE("turns_wait_for_a_members_next_save_only_after_a_chance_to_save") {
    SnapshotTurns turns(50ms, 500ms);
    const Status status = status_with_leader(1);
    turns.on({2}, {1}, status, start);
    Time next = start + 400ms;
    bool waits = true;
    SUBCASE("the wait was over") { next = start + 500ms; }
    SUBCASE("this replica has begun a save") {
        turns.maybe_announce(SavePhase::holds_state, start);
    }
    SUBCASE("neither") {
        turns.maybe_announce(SavePhase::none, start);
        waits = false;
    }
    turns.on({2}, {2}, status, next);
    CHECK(turns.must_wait(next + 499ms) == waits);
}

TEST_CASE("turns_tell_whether_the_save_under_way_was_announced") {
    SnapshotTurns turns(50ms, 500ms);
    turns.maybe_announce(SavePhase::holds_state, start);
    CHECK(!turns.maybe_announce(SavePhase::holds_state, start + 49ms));
    CHECK(!turns.has_announced());
    turns.maybe_announce(SavePhase::holds_state, start + 50ms);
    turns.maybe_announce(SavePhase::finishes, start + 51ms);
    CHECK(turns.has_announced());
    turns.maybe_announce(SavePhase::none, start + 52ms);
    CHECK(!turns.has_announced());
}
