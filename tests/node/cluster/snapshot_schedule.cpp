// When a replica takes snapshots: the gaps between them, and the exact points at which one is due.
#include "little_raft/node/cluster/snapshots/snapshot_schedule.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

struct AnyMachine {};
using Limits = Options<AnyMachine>;
using Gaps = std::vector<std::uint64_t>;

constexpr Time start = Time(1h);

Limits every(std::uint64_t entries, bool is_default = false, bool has_database = false) {
    Limits limits;
    limits.log_bytes_max = 100'000;
    limits.incremental_snapshots = has_database;
    set_snapshot_every(limits, entries, is_default);
    return limits;
}

/// A replica as its schedule sees it. The clock stands unless the test moves it.
struct Scheduled {
    explicit Scheduled(const Limits& limits, std::uint64_t id = 1, std::uint64_t members = 3)
        : schedule(limits) {
        status.id = {id};
        status.progress.resize(members);
        for (std::uint64_t i = 0; i < members; ++i) status.progress[i].id = {i + 1};
    }

    const char* ask() { return schedule.maybe_request(status, facts, now); }

    /// Applies entries, and returns after how many a snapshot is requested; 0: none is.
    std::uint64_t entries_until_request() {
        for (std::uint64_t count = 1; count <= 50'000; ++count) {
            ++status.last_applied;
            status.log_bytes_since_snapshot += entry_bytes;
            facts.replay_steps += entry_steps;
            if (const char* reason = ask()) {
                why = reason;
                return count;
            }
        }
        return 0;
    }

    void end_snapshot() { begin_at(status.last_applied.value); }

    /// As if the last snapshot ended at this index, and nothing was applied since.
    void begin_at(std::uint64_t index) {
        status.last_applied = status.snapshot.index = {index};
        status.log_bytes_since_snapshot = 0;
        facts.replay_steps = 0;
    }

    Gaps next_gaps(std::size_t count) {
        Gaps gaps;
        while (gaps.size() < count) {
            gaps.push_back(entries_until_request());
            end_snapshot();
        }
        return gaps;
    }

    void hear_of_a_save() { schedule.turns().on({3}, {1}, status, now); }

    SnapshotSchedule schedule;
    Status status;
    SnapshotFacts facts;
    Time now = start;
    std::uint64_t entry_bytes = 1, entry_steps = 0;
    std::string why;
};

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

TEST_CASE("a_later_demand_for_a_snapshot_postpones_no_earlier_demand") {
    Scheduled replica(every(1000));
    replica.schedule.demand({5}, "first");
    replica.schedule.demand({9}, "second");
    const auto due_at = [&](std::uint64_t applied, std::uint64_t saved) {
        replica.begin_at(saved);
        replica.status.last_applied = {applied};
        const char* why = replica.ask();
        return std::string(why ? why : "");
    };
    CHECK(due_at(4, 0) == "");
    CHECK(due_at(6, 0) == "first");
    CHECK(due_at(9, 0) == "");
    CHECK(due_at(9, 6) == "second");
    CHECK(due_at(10, 9) == "");
}

TEST_CASE("schedule_staggers_the_count") {
    for (std::uint64_t id = 1; id <= 5; ++id) {
        Scheduled replica(every(500), id, 5);
        replica.facts.size = 1'000'000'000;
        CHECK(replica.next_gaps(3) == Gaps{550 - 50 * id, 500, 500});
        CHECK(replica.why == "snapshot_delta is reached");
    }
}

TEST_CASE("schedule_keeps_its_entries_after_a_restart") {
    for (const bool is_default : {false, true}) {
        Scheduled restarted(every(50, is_default), 2, 5);
        restarted.begin_at(45);
        CHECK(restarted.next_gaps(3) == Gaps{50, 50, 50});
    }
}

TEST_CASE("schedule_leaves_the_rhythm_of_a_leader_that_sent_a_snapshot") {
    for (const auto& [id, first] : {std::pair{1u, 16u}, {3u, 83u}}) {
        Scheduled replica(every(100), id);
        replica.begin_at(284);  // The second replica saves there.
        CHECK(replica.next_gaps(2) == Gaps{first, 100});
    }
}

TEST_CASE("schedule_returns_to_its_entries_after_a_late_snapshot") {
    for (const bool is_default : {false, true}) {
        Scheduled replica(every(100, is_default));
        REQUIRE(replica.entries_until_request() == 100);
        replica.begin_at(107);
        CHECK(replica.next_gaps(2) == Gaps{93, 100});
    }
}

TEST_CASE("schedule_returns_to_its_entries_after_large_entries") {
    const auto gaps_after_a_burst = [](bool is_default) {
        Scheduled replica(every(100, is_default));
        replica.entry_bytes = 2500;
        REQUIRE(replica.next_gaps(2) == Gaps{41, 41});
        replica.entry_bytes = 1;
        return replica.next_gaps(2);
    };
    CHECK(gaps_after_a_burst(false) == Gaps{18, 100});
    CHECK(gaps_after_a_burst(true) == Gaps{118, 100});
}

TEST_CASE("schedule_by_default_adds_no_snapshot_to_those_for_bytes") {
    Scheduled replica(every(100, /*is_default=*/true));
    replica.entry_bytes = 1450;
    CHECK(replica.next_gaps(100) == Gaps(100, 69));
}

TEST_CASE("schedule_takes_the_largest_count") {
    for (const bool is_default : {false, true}) {
        for (std::uint64_t id = 1; id <= 3; ++id) {
            Scheduled replica(every(UINT64_MAX, is_default), id);
            replica.entry_bytes = 0;
            CHECK(replica.entries_until_request() == 0);
            replica.begin_at(UINT64_MAX / 2);
            CHECK(replica.entries_until_request() == 0);
        }
    }
}

TEST_CASE("schedule_of_zero_is_never") {
    Scheduled replica(every(0));
    replica.entry_bytes = replica.entry_steps = 1'000'000;
    CHECK(replica.entries_until_request() == 0);
}

TEST_CASE("schedule_by_default_waits_for_growth") {
    Scheduled replica(every(100, /*is_default=*/true));
    CHECK(replica.next_gaps(1) == Gaps{100});
    replica.facts.size = 8000;
    CHECK(replica.next_gaps(2) == Gaps{2000, 2000});
}

TEST_CASE("schedule_bounds_the_bytes_of_the_log") {
    Scheduled first(every(10'000)), third(every(10'000), 3);
    first.entry_bytes = third.entry_bytes = 1000;
    CHECK(first.next_gaps(2) == Gaps{101, 101});
    CHECK(third.next_gaps(2) == Gaps{68, 68});
    CHECK(first.why == "log_bytes_max is reached");
    first.facts.size = 700'000;
    CHECK(first.next_gaps(1) == Gaps{701});
}

TEST_CASE("schedule_ignores_the_size_of_a_database") {
    Scheduled by_default(every(10, /*is_default=*/true, /*has_database=*/true));
    Scheduled by_count(every(10, /*is_default=*/false, /*has_database=*/true));
    for (Scheduled* replica : {&by_default, &by_count}) {
        replica->facts.size = 1'000'000'000;
        replica->entry_bytes = 1000;
    }
    CHECK(by_default.next_gaps(2) == Gaps{101, 101});
    CHECK(by_count.next_gaps(2) == Gaps{10, 10});
}

TEST_CASE("schedule_bounds_the_work_of_a_restart") {
    Scheduled replica(every(10'000));
    replica.entry_steps = 1'000'000;
    CHECK(replica.next_gaps(2) == Gaps{21, 21});
    CHECK(replica.why == "replaying the log after a restart would take too long");
    replica.facts.size = 400'000'000;
    CHECK(replica.next_gaps(1) == Gaps{101});
}

TEST_CASE("schedule_asks_once_for_each_snapshot") {
    Scheduled replica(every(10));
    REQUIRE(replica.entries_until_request() == 10);
    CHECK(replica.entries_until_request() == 0);
    replica.status.snapshot.index = {10};
    CHECK(replica.ask() != nullptr);
    replica.end_snapshot();
    CHECK(replica.ask() == nullptr);
}

TEST_CASE("schedule_waits_for_its_turn") {
    Scheduled replica(every(10));
    replica.hear_of_a_save();
    CHECK(replica.entries_until_request() == 0);
    replica.now += 499ms;
    CHECK(replica.ask() == nullptr);
    replica.now += 1ms;
    CHECK(replica.ask() != nullptr);
}

TEST_CASE("schedule_waits_for_three_times_the_limit_at_most") {
    const auto entries_while_waiting = [](std::uint64_t size, bool has_database) {
        Scheduled replica(every(10, /*is_default=*/false, has_database));
        replica.facts.size = size;
        replica.entry_bytes = 1000;
        replica.hear_of_a_save();
        return replica.entries_until_request();
    };
    CHECK(entries_while_waiting(0, false) == 301);
    CHECK(entries_while_waiting(2'000'000, false) == 6001);
    CHECK(entries_while_waiting(2'000'000, true) == 301);
}

TEST_CASE("schedule_leaves_the_replica_only_the_trailing_entries_and_the_limit_of_its_log") {
    for (const bool is_default : {false, true}) {
        const Limits limits = SnapshotSchedule::only_on_request(every(5000, is_default));
        CHECK(limits.snapshot_delta == 0);
        CHECK(limits.snapshot_trailing == 500);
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

TEST_CASE("schedule_waits_for_an_election_timeout_and_longer_for_each_lower_id") {
    Limits limits = every(10, false);
    limits.heartbeat_timeout = 10ms;
    limits.election_timeout_range = {1s, 2s};
    SnapshotSchedule schedule(limits);
    const Status status = Situation{3, 0, 100}.status();
    schedule.turns().on({1}, {1}, status, start);
    CHECK(!schedule.maybe_request(status, {}, start + 1s + 2 * limits.heartbeat_timeout));
    CHECK(schedule.maybe_request(status, {}, start + 1200ms));
}

TEST_CASE("schedule_follows_a_migration_with_a_snapshot") {
    Scheduled replica(every(10'000));
    replica.facts.migrations = 1;
    CHECK(replica.next_gaps(1) == Gaps{1});
    CHECK(replica.why == "the state machine's version was raised");
}

TEST_CASE("saves_on_a_full_disk_leave_time_to_deletions") {
    SnapshotSchedule schedule(every(1000));
    Status status = status_with_leader(1);
    status.last_applied = {1};
    schedule.set_room(RoomLevel::full);
    schedule.follow_save(true, Time(1h));
    schedule.follow_save(false, Time(2h));
    schedule.set_room(RoomLevel::full, /*log_waits=*/true);  // That is a moment old.
    CHECK(!schedule.maybe_request(status, {}, Time(2h)));
    schedule.set_room(RoomLevel::full);
    CHECK(!schedule.maybe_request(status, {}, Time(2h + 10s)));
    CHECK(schedule.maybe_request(status, {}, Time(2h + 30s)));
}

TEST_CASE("schedule_saves_a_short_log_after_a_while_with_little_room") {
    for (const RoomLevel level : {RoomLevel::modest, RoomLevel::little}) {
        for (const Duration save_takes : {1s, 10s}) {
            Scheduled replica(every(1000));
            replica.schedule = SnapshotSchedule(every(1000), /*worthwhile=*/1'000'000);
            replica.schedule.set_room(level);
            replica.schedule.follow_save(true, replica.now);
            replica.schedule.follow_save(false, replica.now += save_takes);
            CHECK(!replica.ask());
            replica.now += 1h;
            CHECK(!replica.ask());  // Nothing was applied.
            ++replica.status.last_applied;
            CHECK(!replica.ask());
            replica.now += std::max<Duration>(30s, 20 * save_takes) - 1ms;
            CHECK(!replica.ask());
            replica.now += 1ms;
            CHECK((replica.ask() != nullptr) == (level == RoomLevel::little));
        }
    }
}
