// When a slice of the loop's time ends, and how often it reads the clock.
#include "little_raft/node/engine/calls/time_slice.hpp"

#include "tests/node/engine/calls/queue_model.hpp"

using namespace queue_tests;

TEST_CASE("a_slice_seldom_reads_the_clock_and_notices_one_costly_command") {
    TimeSlice<VirtualClock> slice;
    const int before = VirtualClock::readings;
    for (int i = 0; i < 1000; ++i) REQUIRE_FALSE(slice.is_over_promptly());
    CHECK(VirtualClock::readings - before < 100);
    VirtualClock::time += 10ms;
    CHECK(slice.is_over_promptly());
}
