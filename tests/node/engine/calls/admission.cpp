// When a queue knows its speed, and which calls it then refuses.
#include "little_raft/node/engine/calls/admission.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// A queue that stays non-empty.
struct Draining {
    Draining() { admission.on_backlog(now); }

    /// Returns the work that it then expects to do in a second, or 0.
    long drain(std::initializer_list<std::uint64_t> amounts, Duration each = 100ms) {
        for (const std::uint64_t done : amounts) {
            admission.on_done(done);
            admission.on_backlog(now += each);
        }
        return admission.knows_speed() ? std::lround(1000.0s / admission.time_for(1000)) : 0;
    }

    Time now = Time(1h);
    Admission admission;
};

}  // namespace

TEST_CASE("admission_waits_until_the_speed_is_steady") {
    CHECK(Draining().drain({100, 100}) == 0);
    Draining rising;
    rising.drain({100, 200, 400, 800, 1600, 3200});
    CHECK(rising.admission.admits(1'000'000, 1s));
    Draining steady;
    CHECK(steady.drain({100, 100, 100}) == 1000);
    CHECK(steady.drain({1}) == 1000);
    steady.admission.reset();
    CHECK(steady.admission.admits(1'000'000, 1s));
}

TEST_CASE("admission_is_strict_only_after_a_refusal") {
    Draining queue;
    queue.drain({100, 100, 100});
    Admission& admission = queue.admission;
    CHECK(admission.admits(999, 1s));
    CHECK(!admission.admits(1001, 1s));
    CHECK(!admission.admits(501, 1s));
    CHECK(admission.admits(499, 1s));
    CHECK(admission.admits(9999, 10s));
    CHECK(admission.admits(UINT64_MAX, Duration::max()));
}

TEST_CASE("admission_follows_a_lasting_change_of_its_speed") {
    Draining queue;
    const auto speed_after_two_seconds = [&queue](std::uint64_t done_in_50_ms) {
        for (int step = 1; step < 40; ++step) queue.drain({done_in_50_ms}, 50ms);
        return queue.drain({done_in_50_ms}, 50ms);
    };
    CHECK(queue.drain({50, 50, 50, 50, 50}, 50ms) == 0);  // It measures for at least 0.3 s.
    CHECK(speed_after_two_seconds(50) == 1000);
    CHECK(speed_after_two_seconds(100) == 2000);
    CHECK(speed_after_two_seconds(5) == 100);
    CHECK(queue.admission.time_for(UINT64_MAX) > 1h);  // It does not overflow.
}

TEST_CASE("admission_keeps_the_queue_short_for_timeouts_that_it_has_refused") {
    Draining queue;
    queue.drain({100, 100, 100});
    Admission& admission = queue.admission;
    CHECK(!admission.admits(7001, 7s));
    CHECK(!admission.admits(501, 1s));
    for (const Duration left : {3s, 7s, 8s}) {
        CHECK(admission.admits(999, left));
        CHECK(!admission.admits(1001, left));
    }
    CHECK(admission.admits(8000, 8100ms));
    admission.reset();
    queue.drain({0, 100, 100, 100});
    CHECK(admission.admits(6999, 7s));
}
