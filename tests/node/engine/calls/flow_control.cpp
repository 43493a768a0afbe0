// Which commands wait, which are refused for their load, and when a batch may go.
#include "little_raft/node/engine/calls/flow_control.hpp"

#include <deque>

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// The test takes the place of the Proposer. Most commands are empty.
struct Flow {
    explicit Flow(const Tuning& tuning = {}, std::size_t waiting_bytes_max = 1 << 20)
        : control(waiting_bytes_max, 500ms, tuning) {
        control.pace.on_apply_step(1, 1us, true);
    }

    Ending& add(Duration timeout = 1h, std::size_t size = 0) {
        Ending& ending = endings.emplace_back();
        control.add({now + timeout, ending.of_call(), size}, std::string(size, 'x'), now);
        return ending;
    }
    void add_many(int count, std::size_t size = 0) {
        while (count-- > 0) add(1h, size);
    }

    bool prepare() {
        control.advance(now, {}, {});
        return control.prepare_batch(in_flight.size(),
                                     in_flight.empty() ? now : in_flight[0].mark.sent, now);
    }
    /// Returns the count of commands in the batch, or 0 if none may go.
    std::size_t propose() {
        if (!prepare()) return 0;
        const CommandGroup group = control.take_batch();
        in_flight.push_back(control.on_proposed(++sequence, group, now));
        return group.commands.size();
    }
    void settle_after(Duration latency) {
        now += latency;
        for (const FlowControl::Room& room : std::exchange(in_flight, {})) control.settle(room);
        control.advance(now, {}, {});
    }
    void round_trips(int count, Duration latency = 100ms) {
        for (; count > 0; --count) {
            if (control.waiting.empty()) add();
            REQUIRE(propose() > 0);
            settle_after(latency);
        }
    }

    Time now = Time(1h);
    std::deque<Ending> endings;
    std::vector<FlowControl::Room> in_flight;
    std::uint64_t sequence = 0;
    FlowControl control;
};

/// 100 commands wait, and 10 of them go in each round trip of 100 ms.
struct Backlog : Flow {
    Backlog() : Flow({.batch_bytes = 10 * sizeof(Call)}) {
        add_many(140);
        round_trips(3);
        CHECK(control.expected_wait() == Duration{});
        round_trips(1);
    }
};

}  // namespace

TEST_CASE("flow_bounds_the_bytes_of_waiting_commands") {
    Flow flow({}, 3 * sizeof(Call) + 300);
    for (std::uint64_t round = 1; round <= 2; ++round) {
        for (int count = 0; count < 2; ++count) CHECK(flow.add(1h, 100).is_open());
        CHECK(flow.add(1h, 101).is("not_done", "too many commands are waiting"));
        CHECK(flow.add(1h, 100).is_open());
        CHECK(flow.add(1h, 0).is("not_done", "too many commands are waiting"));
        CHECK(flow.control.refusals() == 2 * round);
        CHECK(flow.propose() == 3);  // Commands in flight do not count.
    }
    CHECK(flow.add(1h, 10'000).is_open());  // A single command may be larger than the bound.
}

TEST_CASE("flow_refuses_a_command_that_would_wait_for_too_long") {
    Backlog flow;
    CHECK(std::chrono::round<std::chrono::milliseconds>(flow.control.expected_wait()) == 1s);
    SUBCASE("it needs the wait and a round trip") {
        CHECK(flow.add(1105ms).is_open());
        CHECK(flow.add(1105ms).is("not_done", "overloaded"));
        CHECK(flow.control.refusals() == 1);
    }
    SUBCASE("not after the backlog is forgotten") {
        flow.control.forget_backlog();
        CHECK(flow.add(200ms).is_open());
    }
    SUBCASE("not in the next backlog") {
        flow.round_trips(10);
        flow.add_many(100);
        CHECK(flow.add(200ms).is_open());
    }
}

TEST_CASE("flow_proposes_no_command_whose_answer_would_come_too_late") {
    Flow flow;
    flow.round_trips(2);
    flow.add(1ms);
    CHECK(flow.propose() == 1);  // With nothing in flight, it corrects a latency that is too high.
    flow.now += 60ms;
    const auto is_refused = [&](Duration timeout) {
        const Ending& command = flow.add(timeout);
        flow.prepare();
        return command.is("not_done", "overloaded");
    };
    flow.add(1s);
    CHECK(!is_refused(101ms));
    SUBCASE("after a refusal, it allows for a longer latency") {
        CHECK(is_refused(100ms));
        CHECK(is_refused(150ms));
        CHECK(!is_refused(500ms));
        CHECK(flow.control.refusals() == 3);
    }
    SUBCASE("a refusal for lack of memory counts as well") {
        CHECK(!flow.add(1s, 1 << 20).is_open());
        CHECK(is_refused(150ms));
    }
    SUBCASE("the batch in flight is older than the last latency") {
        flow.propose();
        flow.now += 500ms;
        CHECK(is_refused(500ms));
    }
    flow.propose();
    flow.settle_after(2s);
    flow.round_trips(1);
    flow.add();
    flow.propose();
    flow.now += 60ms;
    CHECK(!is_refused(101ms));  // The margin has ended.
}

TEST_CASE("flow_does_not_take_a_shared_sync_for_the_idle_latency") {
    for (const bool is_level : {false, true}) {
        Flow flow;
        flow.round_trips(1, 10ms);
        flow.add();
        flow.propose();
        flow.control.settle(flow.in_flight.at(0));
        flow.control.advance(flow.now + 400ms, {}, {}, is_level);
        CHECK(flow.control.window.idle_latency() == (is_level ? 400ms : 10ms));
    }
}

TEST_CASE("flow_refuses_nothing_for_a_stall_that_is_over") {
    Flow flow;
    flow.add(2s);
    flow.propose();
    const Ending& held = flow.add(2s);
    flow.settle_after(1500ms);
    CHECK(flow.propose() == 1);
    CHECK(held.is_open());
}

TEST_CASE("flow_measures_again_after_a_latency_beyond_the_timeout") {
    Flow flow({}, 2 * sizeof(Call));
    flow.add(1s);
    flow.propose();
    flow.settle_after(5s);
    for (int count = 0; count < 3; ++count) flow.add(1s);
    REQUIRE(flow.control.refusals() == 1);
    CHECK(flow.propose() == 2);
}

TEST_CASE("flow_refuses_late_commands_of_a_backlog_with_nothing_in_flight") {
    Backlog flow;
    const Ending& last = flow.add(1200ms);
    flow.now += 1100ms;
    CHECK(flow.prepare());
    CHECK(last.is("not_done", "overloaded"));
}

TEST_CASE("flow_sends_a_backlog_in_several_batches") {
    const auto batches = [](int commands) {
        Flow flow;
        flow.add_many(commands, testing::detail::as_size(flow.control.window.size() / 16 - 1));
        int sent = 0;
        while (const std::size_t size = flow.propose()) sent += static_cast<int>(size);
        CHECK(sent == 16);
        return flow.in_flight.size();
    };
    CHECK(batches(16) == 1);
    CHECK(batches(17) > 1);
}

TEST_CASE("flow_makes_no_batch_for_a_little_room") {
    const auto second_batch = [](int first, int waiting) {
        Flow flow;
        const std::size_t size = testing::detail::as_size(flow.control.window.size() / 100 - 1);
        flow.add_many(first, size);
        flow.propose();
        flow.add_many(waiting, size);
        return flow.propose();
    };
    CHECK(second_batch(50, 100) == 25);  // A backlog goes in quarters of the window.
    CHECK(second_batch(98, 100) == 0);
    CHECK(second_batch(98, 1) == 1);
}

TEST_CASE("flow_bounds_the_bytes_in_flight") {
    Flow flow({.in_flight_bytes_max = 2 * sizeof(Call) + 20});
    for (int round = 0; round < 2; ++round) {
        for (const std::size_t expected : {1u, 1u, 0u}) {
            if (flow.control.waiting.empty()) flow.add(1h, 10);
            CHECK(flow.propose() == expected);
        }
        flow.settle_after(1ms);
    }
}

TEST_CASE("flow_gives_out_the_last_slots_evenly") {
    Flow flow({.in_flight_max = 4});
    flow.round_trips(2);
    const auto goes_after = [&](Duration time) {
        flow.now += time;
        if (flow.control.waiting.empty()) flow.add();
        return flow.propose() == 1;
    };
    while (goes_after(0ms)) continue;
    CHECK(flow.in_flight.size() > 1);
    CHECK(flow.in_flight.size() < 4);
    while (flow.in_flight.size() < 4) REQUIRE(goes_after(100ms));  // That is a round trip.
    CHECK(!goes_after(1s));
}

TEST_CASE("flow_has_slots_throughout_a_long_stall") {
    Flow flow;
    flow.round_trips(2, 1ms);
    Time last_batch = {};
    for (const Time end = flow.now + 5s; flow.now < end; flow.now += 1ms) {
        flow.add();
        if (flow.propose() > 0) last_batch = flow.now;
    }
    CHECK(last_batch > flow.now - 2s);
}

TEST_CASE("flow_bounds_the_work_in_flight_while_nothing_is_committed") {
    Flow flow;
    flow.control.pace.on_apply_step(100, 1s, true);
    std::size_t commands = 0;
    for (int turn = 0; turn < 40; ++turn, flow.now += 20ms) {
        for (int count = 0; count < 5; ++count) flow.add(1s);
        commands += flow.propose();
    }
    CHECK(commands < 60);  // Each takes 10 ms.
}

TEST_CASE("flow_leaves_time_for_other_replicas_after_a_save") {
    Flow flow;
    flow.control.pace.on_apply_step(1000, 1s, true);
    const auto proposed_in_a_second = [&flow] {
        std::size_t commands = 0;
        for (int turn = 0; turn < 200; ++turn, flow.settle_after(5ms)) commands += flow.propose();
        return commands;
    };
    const auto save = [&flow](Duration timeout) {
        for (int count = 0; count < 600; ++count) flow.add(timeout);
        flow.control.on_held_by_save(flow.now);
    };
    SUBCASE("the commands have time to spare") {
        save(1h);
        flow.add_many(3000);
        CHECK(proposed_in_a_second() < 700);    // Each takes 1 ms.
        CHECK(proposed_in_a_second() >= 1000);  // Most of these came after the save.
    }
    SUBCASE("no command misses its timeout for the others' sake") {
        flow.add(1h);
        save(1s);
        CHECK(proposed_in_a_second() == 601);
        CHECK(flow.control.refusals() == 0);
    }
    SUBCASE("a later command with a short timeout ends the half pace") {
        save(1min);
        flow.add(800ms);
        CHECK(proposed_in_a_second() == 601);
        CHECK(flow.control.refusals() == 0);
    }
    SUBCASE("the half pace does not pass for the cluster's speed") {
        save(1min);
        save(1min);
        REQUIRE(proposed_in_a_second() < 700);
        for (int count = 0; count < 2000; ++count) flow.add(3s);
        CHECK(flow.control.refusals() == 0);
    }
    SUBCASE("an empty queue ends the half pace") {
        save(1min);
        flow.settle_after(1min);
        flow.control.waiting.expire(flow.now, "too late");
        CHECK(flow.propose() == 0);
        flow.add_many(3000);
        CHECK(proposed_in_a_second() >= 1000);
    }
}

TEST_CASE("flow_tells_a_full_log_from_a_full_disk") {
    Flow flow;
    const Ending& waiting = flow.add();
    flow.control.set_disk_room({.usual = 0, .blames_log = true}, 3);
    CHECK(contains(waiting.text, "the log is full"));
    flow.control.set_disk_room({.usual = 0}, 3);
    CHECK(contains(flow.add().text, "not enough disk space"));
}
