// Which commands wait, which are refused for their load, and when a batch may go.
#include "little_raft/node/engine/calls/flow_control.hpp"

#include <deque>

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

constexpr int first_window = Tuning().first_window;

/// The test takes the place of the Proposer. Most commands are empty.
struct Flow {
    explicit Flow(const Tuning& tuning = {}, std::size_t waiting_bytes_max = 1 << 20)
        : control(waiting_bytes_max, 500ms, tuning) {}

    Ending& add(Duration timeout = 1h, std::size_t size = 0) {
        Ending& ending = endings.emplace_back();
        control.add({now + timeout, ending.of_call(), size}, std::string(size, 'x'), now);
        return ending;
    }
    void add_many(int count) {
        while (count-- > 0) add();
    }

    bool prepare() {
        control.advance(now);
        return control.prepare_batch(in_flight.size(), now);
    }
    /// Returns the count of commands in the batch, or 0 if none may go.
    std::size_t propose(bool pipelines = false) {
        if (!prepare()) return 0;
        const CommandGroup group = control.take_batch(++sequence, pipelines, now, [](auto&) {});
        in_flight.push_back({sequence, group.work(), group.cost});
        return group.commands.size();
    }
    void settle_after(Duration latency) {
        now += latency;
        for (const FlowControl::Room& room : std::exchange(in_flight, {})) control.settle(room);
        control.advance(now);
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
        CHECK(flow.add(1h, 101).is("not_done", "too many commands wait"));
        CHECK(flow.add(1h, 100).is_open());
        CHECK(flow.add(1h, 0).is("not_done", "too many commands wait"));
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

TEST_CASE("flow_measures_anew_when_the_cluster_is_slower_than_it_seemed") {
    Flow flow({.batch_bytes = 1});
    flow.add_many(100);
    flow.round_trips(4);
    CHECK(flow.control.expected_wait() > 9s);
    flow.round_trips(1, 2s);
    CHECK(flow.control.expected_wait() == Duration{});
}

TEST_CASE("flow_proposes_no_command_whose_answer_would_come_too_late") {
    Flow flow;
    flow.round_trips(2);
    flow.add(1ms);
    CHECK(flow.propose() == 1);  // With nothing in flight, it corrects a latency that is too high.
    const auto is_refused = [&](Duration timeout) {
        const Ending& command = flow.add(timeout);
        flow.prepare();
        return command.is("not_done", "overloaded");
    };
    CHECK(!is_refused(101ms));
    CHECK(flow.propose() == 1);
    SUBCASE("after a refusal, it allows for the longest latency") {
        flow.add(1h);
        CHECK(is_refused(100ms));
        CHECK(is_refused(flow.control.window.latency_bound()));
        CHECK(!is_refused(flow.control.window.latency_bound() + 1ms));
        CHECK(flow.control.refusals() == 2);
    }
    SUBCASE("but for less than the longest timeout") {
        flow.add(110ms);
        flow.add(400ms);
        CHECK(is_refused(100ms));
        CHECK(is_refused(110ms));
        CHECK(!is_refused(399ms));
        CHECK(flow.control.refusals() == 3);
    }
    SUBCASE("a refusal for lack of memory counts as well") {
        flow.add(1h);
        CHECK(!flow.add(1h, 1 << 20).is_open());
        CHECK(is_refused(flow.control.window.latency_bound()));
    }
    SUBCASE("no batch is left") {
        flow.add(100ms);
        CHECK(!flow.prepare());
    }
    flow.propose();
    flow.prepare();
    flow.add(1h);
    CHECK(!is_refused(101ms));  // The margin has ended with the backlog.
}

TEST_CASE("flow_refuses_late_commands_of_a_backlog_with_nothing_in_flight") {
    Backlog flow;
    const Ending& last = flow.add(1200ms);
    flow.now += 1100ms;
    CHECK(flow.prepare());
    CHECK(last.is("not_done", "overloaded"));
}

TEST_CASE("flow_sends_a_backlog_in_several_batches") {
    const auto batches = [](int commands, bool pipelines) {
        Flow flow;
        flow.add_many(commands);
        int sent = 0;
        while (const std::size_t size = flow.propose(pipelines)) sent += static_cast<int>(size);
        CHECK(sent <= first_window);
        CHECK(sent > first_window / 2);
        return flow.in_flight.size();
    };
    CHECK(batches(first_window, true) == 1);
    CHECK(batches(first_window + 1, true) > 1);
    CHECK(batches(first_window + 1, false) == 1);
}

TEST_CASE("flow_makes_no_batch_for_a_little_room") {
    const auto second_batch = [](int first, int waiting) {
        Flow flow({.first_window = 100});
        flow.add_many(first);
        flow.propose();
        flow.add_many(waiting);
        return flow.propose();
    };
    CHECK(second_batch(50, 100) == 50);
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

TEST_CASE("flow_takes_no_room_for_commands_that_are_screened_out") {
    Flow flow;
    flow.add_many(first_window);
    REQUIRE(flow.prepare());
    const auto drop_all = [](CommandGroup& group) { group = {}; };
    CHECK(flow.control.take_batch(1, true, flow.now, drop_all).commands.empty());
    CHECK(flow.control.window.is_empty());
}

TEST_CASE("flow_begins_with_a_small_batch_after_a_pause") {
    for (const Duration pause : {900ms, 1100ms}) {
        Flow flow;
        flow.add_many(first_window);
        flow.round_trips(1, 1ms);
        flow.now += pause;
        flow.add_many(10 * first_window);
        const bool is_small = flow.propose() < 2 * first_window;
        CHECK(is_small == (pause > 1s));
    }
}
