// When replicas take snapshots: the schedule alone, and then --snapshot-every on whole nodes.
//
// Group: node
#include "little_raft/node/cluster/snapshot_schedule.hpp"

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
using node::detail::SnapshotFacts;
using node::detail::SnapshotSchedule;

using Limits = Options<Length>;
using Gaps = std::vector<std::uint64_t>;

Limits every(std::uint64_t entries, bool is_default = false, bool has_database = false) {
    Limits limits;
    limits.log_bytes_max = 100'000;
    limits.incremental_snapshots = has_database;
    node::detail::set_snapshot_every(limits, entries, is_default);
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
    Time now = Time{} + 1h;
    std::uint64_t entry_bytes = 1, entry_steps = 0;
    std::string why;
};

}  // namespace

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
    CHECK(replica.why == "a restart would repeat too much work");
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

TEST_CASE("schedule_of_nodes_follows_snapshot_every") {
    constexpr std::uint64_t count = 50;
    Scratch scratch;
    std::optional<Node<Length>> nodes[3];
    for (std::uint64_t id = 1; id <= 3; ++id) {
        NodeOptions chosen = id == 1 ? options(scratch, 1, 1) : joining(scratch, id);
        chosen.snapshot_every = count;
        nodes[id - 1].emplace(chosen);
        if (id > 1) nodes[0]->add({{id}, own_address(id), true}).get();
    }
    const auto status = [&](std::size_t i) { return nodes[i]->status().raft; };
    // All replicas keep up, so that none is sent a snapshot.
    const auto write_up_to = [&](std::uint64_t index) {
        for (Index last; (last = status(0).last_log_index).value < index;) {
            nodes[0]->submit("x").get();
            for (std::size_t i = 0; i < 3; ++i)
                REQUIRE(eventually([&] { return status(i).last_applied > last; }));
        }
    };

    std::uint64_t due[] = {count, 42, 34};
    for (int round = 0; round < 6; ++round) {
        const auto next = static_cast<std::size_t>(std::min_element(due, due + 3) - due);
        write_up_to(due[next]);
        REQUIRE(eventually([&] { return status(next).snapshot.index.value >= due[next]; }));
        due[next] += count;
    }
}
