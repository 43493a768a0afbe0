// Where round trips lead the window of bytes. simulation/overload.cpp has whole clusters.
#include "little_raft/node/engine/calls/byte_window.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// One batch in each round trip, by default on a link of a megabyte per second.
struct Link {
    explicit Link(Duration its_idle = 1ms) : idle(its_idle) { round_trip(1); }

    Duration round_trip(std::uint64_t bytes) {
        const ByteWindow::Mark batch = window.on_proposed(bytes, is_overloaded, now);
        now += idle + per_byte * senders * bytes;
        window.on_applied(senders * bytes);
        window.on_settled(batch);
        window.measure(batch, now, timeout, {}, {});
        return window.latency();
    }
    /// Returns the last latency.
    Duration fill(int round_trips) {
        while (round_trips-- > 0) round_trip(window.room());
        return window.latency();
    }

    Duration idle, timeout = 2s, per_byte = 1us;
    std::uint64_t senders = 1;  // Replicas that send equal batches.
    bool is_overloaded = false;
    Time now = Time(1h);
    ByteWindow window{500ms};
};

}  // namespace

TEST_CASE("window_queues_for_a_part_of_the_timeout") {
    for (const bool is_overloaded : {false, true})
        for (const Duration timeout : {Duration(300ms), Duration(2s), Duration(1h)}) {
            Link link;
            link.timeout = timeout;
            link.is_overloaded = is_overloaded;
            const Duration latency = link.fill(5), longest = std::min<Duration>(timeout / 2, 1s);
            CHECK(latency > longest / 2);
            CHECK(latency < longest);
        }
}

TEST_CASE("window_of_a_distant_replica_grows_in_few_round_trips") {
    for (const Duration idle : {100ms, 600ms}) {
        Link link(idle);
        link.fill(2);
        CHECK(link.window.size() > 400'000);
    }
}

TEST_CASE("window_still_fills_a_long_link_after_a_late_batch") {
    Link link(600ms);
    link.round_trip(2'000'000);
    CHECK(link.window.size() > 600'000);
    CHECK(link.round_trip(link.window.room()) < link.timeout);
}

TEST_CASE("window_follows_a_narrower_link_while_batches_are_in_time") {
    for (const auto& [bytes, senders] : {std::pair(100'000U, 1U), {600'000, 1}, {100'000, 3}}) {
        Link link;
        link.senders = senders;
        link.per_byte = 50ns;
        link.fill(5);
        link.per_byte = 1us;
        link.round_trip(bytes);
        CHECK(link.fill(1) < link.timeout / 2);
    }
}

TEST_CASE("window_keeps_an_earlier_load_until_commands_are_refused") {
    Link link;
    for (int count = 0; count < 100; ++count) {
        link.round_trip(10'000);
        link.window.remember_load(link.now);
    }
    link.idle = 1s;
    link.round_trip(30'000);
    CHECK(link.window.size() > 1'000'000);
    link.is_overloaded = true;
    link.round_trip(30'000);
    CHECK(link.window.size() < 30'000);
}

TEST_CASE("window_outlasts_a_pause_and_light_loads") {
    Link link(300ms);
    link.fill(3);
    const std::uint64_t size = link.window.size();
    link.now += 1h;
    link.is_overloaded = true;
    link.round_trip(10);
    CHECK(link.window.size() == size);
}
