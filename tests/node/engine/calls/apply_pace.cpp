// How many commands the pace lets a replica propose. simulation/overload.cpp has whole clusters.
#include "little_raft/node/engine/calls/apply_pace.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Commands always wait, and each is applied as soon as it is proposed.
struct Paced {
    /// Returns the commands of the last second.
    std::uint64_t run(LagReport majority = {}, Duration others_in_each_turn = {}) {
        std::uint64_t commands = 0;
        for (int turn = 1; turn <= 200; ++turn) {
            if (others_in_each_turn > Duration{})
                pace.on_apply_step(static_cast<std::uint64_t>(others_in_each_turn / cost),
                                   others_in_each_turn, false);
            pace.advance(now += 10ms, own_lag, majority, false);
            const std::uint64_t batch = propose();
            if (batch > 0) pace.on_apply_step(batch, cost * static_cast<int>(batch), true);
            if (turn > 100) commands += batch;
        }
        return commands;
    }
    std::uint64_t propose() {
        const std::uint64_t batch = pace.has_room(1'000'000) ? pace.room() : 0;
        pace.on_proposed(testing::detail::as_size(batch));
        return batch;
    }

    Duration cost = 1ms, own_lag = {};
    Time now = Time(1h);
    ApplyPace pace = ApplyPace(16);
};

}  // namespace

TEST_CASE("pace_follows_the_cost_of_apply") {
    Paced replica;
    for (const Duration cost : {Duration(10us), Duration(20ms), Duration(500us)}) {
        replica.cost = cost;
        const auto capacity = static_cast<std::uint64_t>(1s / cost), commands = replica.run();
        CHECK(commands >= capacity);
        CHECK(commands < capacity * 5 / 4);
    }
}

TEST_CASE("pace_follows_the_lag_and_the_cost_of_the_majority") {
    CHECK(Paced().run({200ms}) < 500);
    CHECK(Paced().run({2s}) < 20);
    CHECK(Paced().run({20ms, 10ms}) < 125);
}

TEST_CASE("pace_of_a_slow_minority_keeps_a_part") {
    const std::uint64_t commands = Paced{.own_lag = 10s}.run();
    CHECK(commands > 400);
    CHECK(commands < 1'000);
}

TEST_CASE("pace_leaves_time_for_other_replicas_and_keeps_a_share") {
    CHECK(Paced().run({}, 5ms) < 700);
    CHECK(Paced().run({}, 10ms) > 50);
}

TEST_CASE("pace_allows_no_flood_after_a_few_cheap_commands") {
    Paced replica;
    for (int count = 0; count < 10; ++count) {
        replica.pace.advance(replica.now += 1s, {}, {}, true);
        replica.pace.on_apply_step(1, 1us, true);
    }
    CHECK(replica.propose() < 20);
}

TEST_CASE("pace_does_not_wait_while_apply_is_idle") {
    Paced replica;
    replica.pace.on_apply_step(1, 10s, true);
    CHECK(replica.propose() == 1);
    replica.pace.advance(replica.now, 1s, {}, true);
    replica.propose();
    replica.pace.advance(replica.now, {}, {}, false);
    CHECK(replica.propose() == 0);
    replica.pace.advance(replica.now, {}, {}, true);
    CHECK(replica.propose() == 1);
}
