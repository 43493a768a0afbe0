// The window of the work in flight.
#include "little_raft/node/engine/calls/flight_window.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// A cluster that gets a full window in each round trip.
struct FullWindow {
    /// Returns the latency.
    Duration round_trip(Duration idle, Duration per_command) {
        const std::uint64_t commands = std::max<std::uint64_t>(size(), 1);
        window.on_proposed(++sequence, work_of(commands, 0), commands, now);
        const Duration latency = std::max(idle, per_command * static_cast<int>(commands));
        window.on_apply_step(commands, per_command * static_cast<int>(commands));
        window.on_applied(1, work_of(commands, 0));
        window.on_settled(sequence, work_of(commands, 0));
        window.take_measurement(now += latency, 10s);
        return latency;
    }
    std::uint64_t size() const { return window.size() / work_of(1, 0); }

    FlightWindow window{16, 500ms};
    std::uint64_t sequence = 0;
    Time now = Time(1h);
};

/// Its session is open, which took the `idle` latency. The window has room for 16 commands.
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
    /// With a timeout of 10 s, the limit is twice the idle latency and 300 ms.
    long idle_milliseconds() const { return (window.latency_bound() * 2 / 3 - 300ms) / 2ms; }

    Time now = Time(1h);
    Duration timeout;
    std::uint64_t sequence = 0, in_flight = 0, command_bytes = 0;
    FlightWindow window;
};

}  // namespace

TEST_CASE("window_bounds_the_work_in_time") {
    FullWindow cluster;
    for (const Duration per_command : {Duration(10us), Duration(20ms), Duration(500us)}) {
        for (int round = 0; round < 10; ++round) cluster.round_trip(1ms, per_command);
        for (int round = 0; round < 20; ++round) {
            const Duration latency = cluster.round_trip(1ms, per_command);
            CHECK(latency > 150ms);
            CHECK(latency < 450ms);
        }
    }
}

TEST_CASE("window_grows_again_when_the_idle_latency_has_risen") {
    for (const Duration idle : {290ms, 310ms, 600ms, 3000ms}) {
        FullWindow cluster;
        for (int round = 0; round < 10; ++round) cluster.round_trip(1ms, 1ms);
        for (int round = 0; round < 30; ++round) cluster.round_trip(idle, 1ms);
        CHECK(cluster.size() >= static_cast<std::uint64_t>(idle / 1ms) * 3 / 4);
    }
}

TEST_CASE("window_shrinks_after_a_pause") {
    FullWindow cluster;
    for (int round = 0; round < 10; ++round) cluster.round_trip(1ms, 10us);
    cluster.window.prepare(cluster.now + 10ms);
    CHECK(cluster.size() > 10'000);
    cluster.window.prepare(cluster.now + 2s);
    CHECK(cluster.size() < 32);
}

TEST_CASE("window_shrinks_as_soon_as_commands_become_costly") {
    FullWindow cluster;
    for (int round = 0; round < 10; ++round) cluster.round_trip(1ms, 10us);
    for (int step = 0; step < 50; ++step) cluster.window.on_apply_step(2, 2ms);
    CHECK(cluster.size() < 2'000);
}

TEST_CASE("window_limits_the_latency_by_the_timeouts") {
    const struct {
        Duration idle, timeout, election_timeout, limit;
    } limits[] = {{10ms, 10s, 500ms, 320ms},
                  {10ms, 10s, 2s, 1020ms},
                  {10ms, 100ms, 500ms, 60ms},
                  {100ms, 400ms, 500ms, 200ms},
                  {50ms, 900ms, 500ms, 300ms}};
    for (const auto& each : limits) {
        const Measured cluster(each.idle, each.timeout, each.election_timeout);
        CHECK(cluster.window.latency_bound() == each.limit * 3 / 2);
        CHECK(cluster.size() == 16);  // The entry that opens a session is no load.
    }
}

TEST_CASE("window_changes_by_the_distance_from_its_limit") {
    const std::pair<Duration, std::uint64_t> sizes[] = {
        {2ms, 800}, {151ms, 199}, {290ms, 125}, {310ms, 80}, {1208ms, 24}};
    for (const auto& [latency, size] : sizes) CHECK(Measured().round_trip(100, latency) == size);
}

TEST_CASE("window_takes_no_single_stall_for_the_latency") {
    Measured cluster;
    cluster.round_trip(16, 2s);
    CHECK(cluster.window.latency() == 1ms);
    CHECK(cluster.window.latency_bound() == 3s);
    cluster.round_trip(16, 1s);
    CHECK(cluster.window.latency() == 1s);
    cluster.round_trip(16, 5ms);
    CHECK(cluster.window.latency() == 5ms);
}

TEST_CASE("window_measures_the_last_batch_of_a_turn") {
    Measured cluster;
    FlightWindow& window = cluster.window;
    const std::uint64_t work = work_of(8, 0);
    window.on_proposed(1, work, 8, cluster.now);
    CHECK(window.room() == work);
    window.on_proposed(2, work, 8, cluster.now);
    window.on_proposed(3, work, 8, cluster.now + 1ms);
    CHECK(window.room() == 0);
    window.on_settled(1, work);
    CHECK(!window.has_measurement());
    window.on_settled(2, work);
    REQUIRE(window.has_measurement());
    window.take_measurement(cluster.now + 2ms, 10s);
    CHECK(cluster.size() == 8 * 16);
    window.prepare(cluster.now + 1h);  // That is no pause, because a batch is in flight.
    window.on_settled(3, work);
    CHECK((!window.has_measurement() && window.is_empty() && cluster.size() == 8 * 16));
}

TEST_CASE("window_moves_towards_an_equal_share") {
    const auto size_beside = [](std::uint64_t own, std::uint64_t others) {
        Measured cluster;
        cluster.propose(own);
        cluster.window.on_applied(2, work_of(others, 0));
        cluster.settle_after(290ms);
        return cluster.size();
    };
    CHECK(size_beside(16, 112) == 40 * 5 / 4);
    CHECK(size_beside(112, 16) == 88 * 5 / 4);
}

TEST_CASE("window_keeps_its_size_for_a_second_under_a_light_load") {
    Measured cluster;
    CHECK(cluster.round_trip(100, 1ms) == 800);
    cluster.now += 990ms;
    CHECK(cluster.round_trip(10, 1ms) == 800);
    cluster.now += 10ms;
    CHECK(cluster.round_trip(10, 1ms) == 80);
    cluster.now += 1s;
    CHECK(cluster.round_trip(1, 1ms) == 19);  // It rests at 16, and one for each 300 us.
}

TEST_CASE("window_begins_anew_with_another_leader") {
    Measured cluster;
    cluster.round_trip(100, 1ms);
    cluster.propose(100);
    SUBCASE("a batch is in flight") {
        cluster.window.on_new_leader();
        cluster.window.on_settled(cluster.sequence, cluster.in_flight);
    }
    SUBCASE("a batch has just been applied") {
        cluster.window.on_settled(cluster.sequence, cluster.in_flight);
        cluster.window.on_new_leader();
    }
    CHECK((!cluster.window.has_measurement() && cluster.size() == 19));
    cluster.round_trip(16, 200ms);
    CHECK(cluster.idle_milliseconds() == 200);
}

TEST_CASE("window_does_not_take_the_backlog_of_a_new_leader_for_the_idle_latency") {
    Measured cluster(1ms, 2s);
    for (int leaders = 0; leaders < 3; ++leaders) {
        cluster.window.on_new_leader();
        // The idle latency counts as a quarter of the timeout at most, so the limit is 800 ms.
        CHECK(cluster.round_trip(20, 4s) == 20 * 800 / 4000);
    }
}

TEST_CASE("window_does_not_let_a_long_timeout_excuse_the_backlog_of_a_new_leader") {
    Measured cluster;
    cluster.window.on_new_leader();
    cluster.round_trip(20, 1400ms);
    CHECK(cluster.idle_milliseconds() == 600);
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

TEST_CASE("window_learns_the_idle_latency_from_a_command_that_was_alone") {
    const struct {
        std::uint64_t own, others;
        Duration apply_time, latency;
        bool was_idle;
    } trips[] = {{1, 0, 0ms, 400ms, true},   {1, 16, 0ms, 190ms, true},
                 {1, 17, 0ms, 190ms, false}, {1, 16, 50ms, 190ms, false},
                 {1, 16, 0ms, 210ms, false}, {2, 0, 0ms, 190ms, false},
                 {100, 0, 0ms, 50ms, true}};
    for (const auto& trip : trips) {
        CAPTURE(&trip - trips);
        Measured cluster(100ms);
        cluster.propose(trip.own);
        cluster.window.on_apply_step(1, trip.apply_time);
        cluster.window.on_applied(2, work_of(trip.others, 0));
        CHECK(!cluster.settle_after(trip.latency));
        CHECK(cluster.idle_milliseconds() == (trip.was_idle ? trip.latency / 1ms : 98));
    }
}

TEST_CASE("window_tells_when_it_was_too_small") {
    for (const std::uint64_t commands : {1u, 16u}) {
        Measured cluster;
        cluster.propose(commands);
        CHECK(cluster.settle_after(400ms) == (commands == 1));
    }
}

TEST_CASE("window_learns_the_idle_latency_from_a_load_that_makes_no_difference") {
    Measured cluster;
    cluster.round_trip(100, 200ms);
    const auto idle_after = [&](std::initializer_list<std::uint64_t> loads, Duration latency) {
        for (const std::uint64_t load : loads) cluster.round_trip(load, latency);
        return cluster.idle_milliseconds();
    };
    CHECK(idle_after({105, 100, 105, 100, 150}, 200ms) == 0);
    SUBCASE("it has doubled") {
        CHECK(idle_after({225}, 210ms) == 200);
        CHECK(idle_after({225, 340}, 220ms) == 200);
    }
    SUBCASE("it has made a difference in between") { CHECK(idle_after({225, 340}, 250ms) == 0); }
    SUBCASE("it has made a small difference") { CHECK(idle_after({1500}, 280ms) == 0); }
}

TEST_CASE("window_does_not_take_a_long_shared_queue_for_the_idle_latency") {
    const auto limit_after = [](Duration latency, std::uint64_t replicas) {
        Measured cluster;
        for (const std::uint64_t load : {100u, 250u}) {
            cluster.propose(load);
            cluster.apply_as_much_for_each_of(replicas - 1);
            cluster.settle_after(latency);
        }
        return cluster.window.latency_bound() * 2 / 3 / 1ms;
    };
    CHECK(limit_after(1s, 2) == 2300);
    CHECK(limit_after(3200ms, 2) == 3500);
    CHECK(limit_after(5200ms, 2) == 5300);  // The idle latency is half of the timeout.
    CHECK(limit_after(5200ms, 1) == 5500);
}

TEST_CASE("window_takes_one_large_command_of_each_replica_for_a_queue") {
    Measured cluster(100ms);
    cluster.command_bytes = 100'000;
    cluster.propose(1);
    cluster.apply_as_much_for_each_of(4);
    cluster.settle_after(190ms);
    CHECK(cluster.idle_milliseconds() <= 100);
}

TEST_CASE("window_grows_boldly_far_from_the_leader_while_that_is_harmless") {
    const auto grown = [](std::uint64_t commands, Duration latency, Duration per_command,
                          std::uint64_t bytes = 0) {
        Measured cluster(100ms);
        cluster.command_bytes = bytes;
        if (per_command > Duration{}) cluster.window.on_apply_step(1, per_command);
        return cluster.round_trip(commands, latency);
    };
    CHECK(grown(16, 100ms, 10us) == 32 * 16);
    CHECK(grown(2, 100ms, 10us) == 349);  // Its resting size.
    CHECK(grown(16, 120ms, 10us) == 20 * 16);
    CHECK(grown(16, 100ms, 1ms) == 251);
    CHECK(grown(16, 100ms, 10us, 2047) == 128);
    CHECK(grown(16, 100ms, 0ms) == 5 * 16);  // The cost of apply is unknown.
}

TEST_CASE("window_shares_its_bold_growth_with_the_other_replicas_that_submit") {
    const auto grown = [](std::uint64_t replicas) {
        Measured cluster(100ms);
        cluster.command_bytes = 2047;
        cluster.window.on_apply_step(1, 10us);
        cluster.propose(16);
        cluster.apply_as_much_for_each_of(replicas - 1);
        cluster.settle_after(100ms);
        return cluster.size();
    };
    CHECK(grown(1) == 128);
    CHECK(grown(4) == 5 * 16);  // The usual growth is more than a quarter of 128.
}

TEST_CASE("window_lets_large_commands_use_its_resting_size_only_step_by_step") {
    const auto commands_that_fit = [](std::uint64_t measured, std::uint64_t bytes) {
        Measured cluster(200ms);
        cluster.window.on_apply_step(1, 10us);
        cluster.round_trip(1, 200ms);
        REQUIRE(cluster.round_trip(measured, 200ms) == 682);  // Its resting size.
        cluster.command_bytes = bytes;
        cluster.propose(1);
        return cluster.size();
    };
    CHECK(commands_that_fit(1, 0) == 682);
    CHECK(commands_that_fit(1, 2048 - 1) == 32);  // They have 64 KiB.
    CHECK(commands_that_fit(18, 2048) == 6 * 8);  // Eight times the measured work.
}

TEST_CASE("window_for_large_commands_follows_the_recent_load") {
    Measured cluster(200ms);
    cluster.window.on_apply_step(1, 10us);
    cluster.round_trip(1, 200ms);
    cluster.command_bytes = 4096 - 1;
    CHECK(cluster.round_trip(10, 200ms) == 8 * 10);
    SUBCASE("a pause") { cluster.window.prepare(cluster.now + 2s); }
    SUBCASE("another leader") { cluster.window.on_new_leader(); }
    CHECK(cluster.size() == 16);  // They have 64 KiB.
}

TEST_CASE("window_takes_a_late_measurement_for_no_pause") {
    Measured cluster(200ms);
    cluster.window.on_apply_step(1, 10us);
    cluster.round_trip(1, 200ms);
    cluster.command_bytes = 4096 - 1;
    cluster.round_trip(10, 200ms);
    const std::uint64_t size = cluster.round_trip(80, 1100ms);
    REQUIRE(size > 16);  // They have more than 64 KiB.
    cluster.window.prepare(cluster.now);
    CHECK(cluster.size() == size);
}

TEST_CASE("window_returns_to_its_resting_size_when_only_late_batches_follow") {
    Measured cluster;
    cluster.round_trip(100, 1ms);
    for (int late = 0; late < 3; ++late) cluster.round_trip(100, 310ms);
    cluster.window.prepare(cluster.now);
    CHECK(cluster.size() == 80);
    cluster.round_trip(100, 310ms);  // Now the last punctual batch is more than a second ago.
    cluster.window.prepare(cluster.now);
    CHECK(cluster.size() == 19);
}

TEST_CASE("window_holds_no_more_than_apply_does_in_time") {
    Measured cluster;
    cluster.round_trip(100, 1ms);
    cluster.window.on_apply_step(1, 999us);
    CHECK(cluster.size() == 800);
    cluster.window.on_apply_step(1, 19'001us);
    CHECK(cluster.size() == 38);
    cluster.window.on_apply_step(100, 1ms);
    CHECK(cluster.size() == 38);
}

TEST_CASE("window_shares_what_apply_does_in_time_with_the_other_replicas_that_submit") {
    Measured cluster;
    cluster.round_trip(100, 1ms);
    const auto size_beside_three_others = [&] {
        cluster.propose(10);
        cluster.window.on_applied(1, cluster.in_flight);
        cluster.apply_as_much_for_each_of(3);
        cluster.window.on_apply_step(1, 10ms);
        return cluster.size();
    };
    SUBCASE("it had all of the load") { CHECK(size_beside_three_others() == 38); }
    SUBCASE("it had half of the load") {
        cluster.propose(100);
        cluster.apply_as_much_for_each_of(1);
        cluster.settle_after(1ms);
        CHECK(size_beside_three_others() == 38 / 2);
    }
    SUBCASE("the load begins after a pause") {
        cluster.window.prepare(cluster.now += 2s);
        CHECK(size_beside_three_others() == 38 / 4);
    }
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
