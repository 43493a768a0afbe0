// The parts that bound the work of a replica, in virtual time. simulation/overload.cpp has whole
// clusters under load.
//
// Group: node
#include "little_raft/node/engine/calls/flight_window.hpp"
#include "little_raft/node/engine/calls/read_queue.hpp"
#include "little_raft/node/engine/calls/watches.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

using namespace little_raft;
using namespace little_raft::node;
using namespace little_raft::node::detail;
using namespace std::chrono_literals;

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

/// A queue that stays non-empty, and drains by these amounts in rounds of 100 ms.
Admission after_rounds(std::initializer_list<std::uint64_t> amounts) {
    Admission admission;
    Time now = Time(1h);
    admission.on_backlog(now);
    for (const std::uint64_t done : amounts) {
        admission.on_done(done);
        admission.on_backlog(now += 100ms);
    }
    return admission;
}

struct VirtualClock {
    static inline Time time = Time(1h);
    static inline int readings = 0;
    static Time now() {
        ++readings;
        return time;
    }
    static Time coarse_now() { return time - time.time_since_epoch() % 10ms; }
};

/// It takes a millisecond if it is served.
Call costly_read(Call::Kind kind, std::string& heard, char name, Time deadline = never) {
    return {kind, {}, {}, deadline, [&heard, name](const NodeError* error, auto) {
                heard += error ? '-' : name;
                if (!error) VirtualClock::time += 1ms;
            }};
}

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

TEST_CASE("admission_waits_until_the_speed_is_steady") {
    CHECK(after_rounds({100, 100}).admits(1'000'000, 1s));
    CHECK(after_rounds({100, 200, 400, 800, 1600, 3200}).admits(1'000'000, 1s));
    CHECK(after_rounds({100, 100, 100}).time_for(500) == 500ms);
    CHECK(after_rounds({100, 100, 100, 1}).time_for(500) == 500ms);
    Admission emptied = after_rounds({100, 100, 100});
    emptied.reset();
    CHECK(emptied.admits(1'000'000, 1s));
}

TEST_CASE("admission_is_strict_only_after_a_refusal") {
    Admission admission = after_rounds({100, 100, 100});
    CHECK(admission.admits(999, 1s));
    CHECK(!admission.admits(1001, 1s));
    CHECK(!admission.admits(501, 1s));
    CHECK(admission.admits(499, 1s));
    CHECK(admission.admits(9999, 10s));
    CHECK(admission.admits(UINT64_MAX, Duration::max()));
}

TEST_CASE("reads_are_served_in_slices_and_in_order") {
    ReadQueue<VirtualClock> reads;
    std::string heard;
    const auto no_watch = [](Call) { FAIL("it is no watch"); };
    for (const char name : {'a', 'b', 'c'}) reads.add(costly_read(Call::read, heard, name));
    REQUIRE((reads.maybe_begin_round() && reads.take_round()));
    reads.add(costly_read(Call::read, heard, 'z'));
    reads.confirm_round();
    reads.add(costly_read(Call::read_local, heard, 'd', VirtualClock::time));
    reads.add(costly_read(Call::read_local, heard, 'e'));
    reads.serve(no_watch);
    CHECK(heard == "ab");
    reads.expire(VirtualClock::time, "");
    reads.serve(no_watch);
    CHECK(heard == "ab-ce");
    CHECK(!reads.has_ready());
    CHECK(reads.size() == 1);
}

TEST_CASE("watches_are_tried_in_slices_and_miss_no_change") {
    Watches<VirtualClock> watches;
    std::string heard;
    char ready = 0;
    for (const char name : {'a', 'b', 'c', 'd'}) {
        Call watch = costly_read(Call::read, heard, name, name == 'c' ? VirtualClock::time : never);
        watch.condition = std::make_unique<std::function<bool()>>([&ready, name] {
            VirtualClock::time += 1ms;
            return name == ready;
        });
        watches.add(std::move(watch));
    }
    const Time began = VirtualClock::time;
    Time next = watches.advance({1});
    CHECK(VirtualClock::time == began + 2ms);
    CHECK(next == began + 10ms);
    watches.expire(VirtualClock::time, "");
    ready = 'a';  // In the middle of the pass, which has tried that watch already.
    for (int slices = 0; slices < 10 && next != never; ++slices) {
        VirtualClock::time = next;
        next = watches.advance({2});
    }
    CHECK(heard == "-a");
    CHECK(next == never);
}

TEST_CASE("a_slice_seldom_reads_the_clock_and_notices_one_costly_command") {
    TimeSlice<VirtualClock> slice;
    const int before = VirtualClock::readings;
    for (int i = 0; i < 1000; ++i) REQUIRE_FALSE(slice.is_over_promptly());
    CHECK(VirtualClock::readings - before < 100);
    VirtualClock::time += 10ms;
    CHECK(slice.is_over_promptly());
}
