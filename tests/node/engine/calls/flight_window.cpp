// What examples/guide/node_overload.md promises of the window of the work in flight: it keeps the
// cluster busy, bounds the latency, recovers, and starves nobody. The tests check where many round
// trips lead, and expect no exact size. simulation/overload.cpp has whole clusters under load.
#include "little_raft/node/engine/calls/flight_window.hpp"

#include <deque>

#include "little_raft/node/util/limits.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

constexpr std::size_t first_window = Tuning().first_window;

/// Each replica fills its window in each round trip. All commands queue in one log.
struct FullWindows {
    explicit FullWindows(Duration election_timeout = 500ms) {
        windows.emplace_back(first_window, election_timeout);
    }

    /// Returns the latency of the last round trip.
    Duration run(int round_trips) {
        Duration latency = {};
        while (round_trips-- > 0) latency = round_trip();
        return latency;
    }
    /// The commands that the replica may propose. A command may be larger than the room.
    std::uint64_t size(std::size_t replica = 0) const {
        return std::max<std::uint64_t>(windows[replica].size() / work(1), 1);
    }
    std::uint64_t work(std::uint64_t commands) const {
        return work_of(commands, commands * command_bytes);
    }
    FlightWindow& window() { return windows.front(); }

    Duration idle = 1ms, per_command = 1ms, timeout = 10s;
    std::uint64_t command_bytes = 0, sequence = 0;
    Time now = Time(1h);
    std::deque<FlightWindow> windows;

 private:
    Duration round_trip() {
        ++sequence;
        std::vector<std::uint64_t> batches;
        Duration busy = {};
        for (FlightWindow& each : windows) {
            REQUIRE(each.room() > 0);
            const std::uint64_t commands = batches.emplace_back(size(batches.size()));
            each.on_proposed(sequence, work(commands), testing::as_size(commands), now);
            busy += time_for(commands);
        }
        const Duration latency = std::max(idle, busy);
        now += latency;
        for (std::size_t own = 0; own < windows.size(); ++own) {
            for (std::size_t session = 0; session < batches.size(); ++session) {
                windows[own].on_apply_step(batches[session], time_for(batches[session]));
                windows[own].on_applied(session, work(batches[session]));
            }
            windows[own].on_settled(sequence, work(batches[own]));
            windows[own].take_measurement(now, timeout);
        }
        return latency;
    }
    Duration time_for(std::uint64_t commands) const {
        return per_command * static_cast<int>(commands);
    }
};

/// Cheap commands have made its window large.
struct Grown : FullWindows {
    Grown() {
        per_command = 10us;
        run(10);
        REQUIRE(size() > 100 * first_window);
    }
};

/// For single round trips that no closed loop reaches reliably. Its session is open, which took the
/// `idle` latency. The window has room for 16 commands.
struct Measured {
    explicit Measured(Duration idle = 1ms, Duration its_timeout = 10s,
                      Duration election_timeout = 500ms)
        : timeout(its_timeout), window(16, election_timeout) {
        window.on_opening(now);
        window.on_settled(0, 0);
        REQUIRE(window.has_measurement());
        window.take_measurement(now += idle, timeout);
    }

    void propose(std::uint64_t commands) {
        in_flight = work_of(commands, commands * command_bytes);
        window.on_proposed(++sequence, in_flight, commands, now);
    }
    void apply_as_much_for_each_of(std::uint64_t other_replicas) {
        for (std::uint64_t other = 0; other < other_replicas; ++other)
            window.on_applied(2 + other, in_flight);
    }
    bool settle_after(Duration latency) {
        window.on_applied(1, in_flight);
        window.on_settled(sequence, in_flight);
        REQUIRE(window.has_measurement());
        return window.take_measurement(now += latency, timeout);
    }
    /// Returns the new size.
    std::uint64_t round_trip(std::uint64_t commands, Duration latency) {
        propose(commands);
        settle_after(latency);
        return size();
    }
    /// In commands.
    std::uint64_t size() const { return window.size() / work_of(1, command_bytes); }

    Time now = Time(1h);
    Duration timeout;
    std::uint64_t sequence = 0, in_flight = 0, command_bytes = 0;
    FlightWindow window;
};

}  // namespace

TEST_CASE("window_bounds_the_work_in_time") {
    FullWindows cluster;
    for (const Duration per_command : {Duration(10us), Duration(20ms), Duration(500us)}) {
        cluster.per_command = per_command;
        cluster.run(10);
        for (int round = 0; round < 20; ++round) {
            const Duration latency = cluster.run(1);
            CHECK(latency > 150ms);
            CHECK(latency < 450ms);
        }
    }
}

TEST_CASE("window_limits_the_latency_by_the_timeouts") {
    // The manual's constants say for how long commands may queue.
    const struct {
        Duration timeout, election_timeout, queueing;
    } rows[] = {{100ms, 500ms, 50ms}, {400ms, 500ms, 100ms}, {10s, 500ms, 300ms}, {10s, 2s, 1s}};
    for (const auto& row : rows) {
        FullWindows cluster(row.election_timeout);
        cluster.timeout = row.timeout;
        cluster.idle = cluster.per_command = 100us;
        cluster.run(10);
        for (int round = 0; round < 20; ++round) {
            const Duration latency = cluster.run(1);
            CHECK(latency > row.queueing / 2);
            CHECK(latency < row.queueing * 2);
        }
    }
}

TEST_CASE("window_reaches_full_speed_in_a_few_round_trips") {
    for (const Duration idle : {1ms, 100ms}) {
        FullWindows cluster;
        cluster.idle = idle;
        cluster.per_command = 10us;
        cluster.run(8);
        CHECK(cluster.size() >= static_cast<std::uint64_t>(idle / cluster.per_command));
    }
}

TEST_CASE("window_grows_again_when_the_idle_latency_has_risen") {
    for (const Duration idle : {290ms, 310ms, 600ms, 3000ms}) {
        FullWindows cluster;
        cluster.run(10);
        cluster.idle = idle;
        cluster.run(30);
        CHECK(cluster.size() >= static_cast<std::uint64_t>(idle / cluster.per_command) * 3 / 4);
    }
}

TEST_CASE("window_takes_no_single_stall_for_the_latency") {
    FullWindows cluster;
    cluster.run(10);
    cluster.idle = 5s;
    cluster.run(1);
    CHECK(cluster.window().latency() < 1s);
    cluster.idle = 1ms;
    const Duration latency = cluster.run(5);
    CHECK(latency > 150ms);
    CHECK(latency < 450ms);
}

TEST_CASE("window_moves_towards_an_equal_share") {
    FullWindows cluster;
    cluster.run(10);
    for (int others = 0; others < 2; ++others) cluster.windows.emplace_back(first_window, 500ms);
    cluster.run(10);
    for (int round = 0; round < 20; ++round) {
        CHECK(cluster.run(1) < cluster.timeout);  // Several replicas may queue for longer.
        for (const std::size_t late : {1u, 2u}) CHECK(cluster.size(late) > cluster.size(0) / 4);
    }
}

TEST_CASE("window_always_has_room_for_one_command") {
    for (const std::size_t replicas : {1u, 3u}) {
        FullWindows cluster;
        while (cluster.windows.size() < replicas) cluster.windows.emplace_back(first_window, 500ms);
        cluster.per_command = cluster.timeout;
        cluster.run(20);  // Each round trip requires room.
        CHECK(cluster.size() < first_window);
    }
}

TEST_CASE("window_shrinks_after_a_pause") {
    Grown cluster;
    const std::uint64_t grown = cluster.size();
    cluster.window().prepare(cluster.now + 10ms);
    CHECK(cluster.size() == grown);
    cluster.window().prepare(cluster.now + 2s);
    CHECK(cluster.size() < 2 * first_window);
}

TEST_CASE("window_shrinks_as_soon_as_commands_become_costly") {
    Grown cluster;
    for (int step = 0; step < 50; ++step) cluster.window().on_apply_step(2, 2ms);
    CHECK(cluster.size() < 2'000);  // They take a millisecond each.
}

TEST_CASE("window_begins_anew_with_another_leader") {
    Grown cluster;
    FlightWindow& window = cluster.window();
    const std::uint64_t grown = cluster.size();
    window.on_proposed(++cluster.sequence, cluster.work(1), 1, cluster.now);
    window.on_new_leader();
    window.on_settled(cluster.sequence, cluster.work(1));
    CHECK(!window.has_measurement());  // That batch went to the earlier leader.
    CHECK(cluster.size() < 2 * first_window);
    cluster.run(10);
    CHECK(cluster.size() > grown / 2);
}

TEST_CASE("window_does_not_take_the_backlog_of_a_new_leader_for_the_idle_latency") {
    Grown cluster;
    cluster.window().on_new_leader();
    const std::uint64_t before = cluster.size();
    cluster.idle = 4s;
    cluster.run(1);
    CHECK(cluster.size() < before);
}

TEST_CASE("window_for_large_commands_follows_the_recent_load") {
    FullWindows cluster;
    cluster.idle = 200ms;
    cluster.per_command = 10us;
    cluster.run(10);
    cluster.window().prepare(cluster.now += 2s);
    const std::uint64_t small_commands = cluster.window().size();
    cluster.command_bytes = 4096;
    cluster.window().on_proposed(++cluster.sequence, cluster.work(1), 1, cluster.now);
    CHECK(cluster.window().size() < small_commands);
    CHECK(cluster.size() * cluster.command_bytes <= 64 << 10);  // As the manual's constants say.
}

TEST_CASE("window_measures_the_idle_latency_anew_under_another_leader") {
    Measured cluster;
    const Duration near = cluster.window.latency_bound();
    cluster.window.on_new_leader();
    cluster.round_trip(16, 200ms);
    CHECK(cluster.window.latency_bound() > near + 200ms);
}

TEST_CASE("window_does_not_let_a_long_timeout_excuse_the_backlog_of_a_new_leader") {
    const auto size_after = [](Duration backlog) {
        Measured cluster(1ms, 1min);
        cluster.window.on_new_leader();
        cluster.round_trip(20, backlog);
        cluster.round_trip(20, backlog);
        return cluster.size();
    };
    CHECK(size_after(5s) < 20);
}

TEST_CASE("window_keeps_room_for_a_second_command_beside_other_replicas") {
    Measured cluster;
    cluster.propose(2);
    cluster.apply_as_much_for_each_of(1);
    cluster.settle_after(400ms);
    CHECK(cluster.window.size() > work_of(1, 0));
}

TEST_CASE("window_shrinks_to_one_command_to_find_a_very_distant_leader") {
    Measured cluster(1ms, 2s);
    cluster.window.on_new_leader();
    cluster.round_trip(2, 1s);
    cluster.propose(1);
    CHECK(cluster.window.room() == 0);  // Or a second command would follow a little later.
    CHECK(cluster.settle_after(1s));
    CHECK(cluster.window.size() > work_of(1, 0));
}

TEST_CASE("window_takes_a_late_measurement_for_no_pause") {
    Measured cluster(200ms);
    cluster.window.on_apply_step(1, 10us);
    cluster.round_trip(1, 200ms);
    cluster.command_bytes = 4096 - 1;
    cluster.round_trip(10, 200ms);
    const std::uint64_t size = cluster.round_trip(80, 1100ms);
    REQUIRE(size > 16);
    cluster.window.prepare(cluster.now);
    CHECK(cluster.size() == size);
}

TEST_CASE("window_takes_one_large_command_of_each_replica_for_a_queue") {
    Measured cluster(100ms);
    const Duration before = cluster.window.latency_bound();
    cluster.command_bytes = 100'000;
    cluster.propose(1);
    cluster.apply_as_much_for_each_of(4);
    cluster.settle_after(190ms);
    CHECK(cluster.window.latency_bound() <= before);
}

TEST_CASE("window_does_not_take_a_long_shared_queue_for_the_idle_latency") {
    const auto bound_after_long_queue = [](std::uint64_t replicas) {
        Measured cluster;
        for (const std::uint64_t load : {100u, 250u}) {
            cluster.propose(load);
            cluster.apply_as_much_for_each_of(replicas - 1);
            cluster.settle_after(5200ms);
        }
        return cluster.window.latency_bound();
    };
    CHECK(bound_after_long_queue(2) < bound_after_long_queue(1));
}

TEST_CASE("window_grows_faster_with_cheap_commands_and_shares_that_growth") {
    const auto grown = [](std::uint64_t replicas, bool knows_cost) {
        Measured cluster(100ms);
        cluster.command_bytes = 2047;
        if (knows_cost) cluster.window.on_apply_step(1, 10us);
        cluster.propose(16);
        cluster.apply_as_much_for_each_of(replicas - 1);
        cluster.settle_after(100ms);
        return cluster.size();
    };
    CHECK(grown(1, true) > grown(1, false));
    CHECK(grown(4, true) < grown(1, true));
}

TEST_CASE("window_shares_what_apply_does_in_time_with_the_other_replicas_that_submit") {
    const auto size_beside = [](std::uint64_t others) {
        Measured cluster;
        cluster.propose(100);
        cluster.apply_as_much_for_each_of(others);
        cluster.settle_after(1ms);
        cluster.propose(10);
        cluster.window.on_applied(1, cluster.in_flight);
        cluster.apply_as_much_for_each_of(others);
        cluster.window.on_apply_step(1, 10ms);
        return cluster.size();
    };
    CHECK(size_beside(3) < size_beside(0));
}

TEST_CASE("window_grows_more_with_a_small_share_than_with_a_large_share") {
    const auto size_beside = [](std::uint64_t others) {
        Measured cluster;
        cluster.propose(64);
        cluster.window.on_applied(2, work_of(others, 0));
        cluster.settle_after(290ms);
        return cluster.size();
    };
    CHECK(size_beside(256) > size_beside(64));
    CHECK(size_beside(16) < size_beside(64));
}

TEST_CASE("window_remembers_the_cost_of_few_commands") {
    ApplyCost cost;
    CHECK(!cost.is_known());
    cost.add(1, 0ms);
    CHECK(cost.commands_within(1s) > 1'000'000);
    cost.add(99'999, 100ms);
    CHECK(cost.time_for(1000) == 1ms);
    cost.add(256, 256ms);
    CHECK(cost.time_for(1) > 500us);
    for (int count = 0; count < 10; ++count) cost.add(1, 1s);
    CHECK(cost.time_for(1) > 800ms);
    CHECK(cost.commands_within(10s) >= 10);
}
