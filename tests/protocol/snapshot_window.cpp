// How fast a snapshot travels over a link that has a delay and a bandwidth, and at what cost.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "../support/support.hpp"

namespace {

using namespace support;

/// Replica 1 leads, and sends replica 2 a snapshot of 1,000 chunks of eight bytes.
struct Sending {
    static constexpr int chunks = 1000;

    lr::Duration delay;
    lr::Duration per_chunk;
    int loses_each = 0;
    int delays_each = 0;   ///< Such a chunk is overtaken by those behind it.
    int quick_chunks = 0;  ///< The first so many take no time, as under a limit with a burst.
    Options options = {.snapshot_chunk_bytes = 8};

    int sent = 0;
    std::uint64_t most_in_flight = 0;
    lr::Duration longest_queue = {};
    lr::Time link_free = {};
    std::multimap<lr::Time, Message> wire = {};

    /// Returns how long it took.
    lr::Duration run() {
        Node leader(1, {2}, options), follower(2, {1}, options);
        for (std::uint64_t id = 0; id < chunks; ++id) leader.machine.applied.push_back(id);
        leader.machine.create_snapshot(Index{4}, Term{1});
        leader.disk.written = {Term{1}, {}, {Term{1}, Index{4}}, {}};
        leader.elect();
        const lr::Time began = follower.now = leader.now;
        while (follower.machine.set_snapshot_calls == 0 && leader.now < began + 300s) {
            for (; !wire.empty() && wire.begin()->first <= leader.now; wire.erase(wire.begin())) {
                const Message& message = wire.begin()->second;
                (message.to == leader.id ? leader : follower).wire.inbox.push_back(message);
            }
            leader.advance(1ms);
            follower.advance(1ms);
            for (const Message& message : leader.sent()) send(leader, message);
            for (const Message& message : follower.sent())
                wire.emplace(leader.now + delay, message);
        }
        CHECK(follower.machine.applied == leader.machine.applied);
        CHECK(leader.status().term == Term{2});
        CHECK(leader.status().counters.snapshots_sent == 1);
        return leader.now - began;
    }

    void send(Node& leader, const Message& message) {
        link_free = std::max(link_free, leader.now);
        longest_queue = std::max(longest_queue, link_free - leader.now);
        lr::Duration detour = {};
        if (const auto* chunk = std::get_if<InstallSnapshot>(&message.body)) {
            const std::uint64_t ahead = chunk->offset - leader.status().progress.at(1).offset;
            most_in_flight = std::max(most_in_flight, ahead / 8 + 1);
            if (sent >= quick_chunks) link_free += per_chunk;
            ++sent;
            if (loses_each > 0 && sent % loses_each == 0) return;
            if (delays_each > 0 && sent % delays_each == 0) detour = 2 * per_chunk;
        }
        wire.emplace(link_free + delay + detour, message);
    }
};

}  // namespace

TEST_CASE("a snapshot fills its link after some round trips, and nothing is sent twice") {
    for (lr::Duration delay : {1ms, 10ms, 50ms, 200ms})
        for (lr::Duration per_chunk : {2ms, 20ms}) {
            CAPTURE(delay / 1ms);
            CAPTURE(per_chunk / 1ms);
            Sending sending{delay, per_chunk};
            const lr::Duration round_trip = 2 * delay + per_chunk;
            CHECK(sending.run() <= Sending::chunks * per_chunk + 20 * round_trip + 100ms);
            CHECK(sending.sent == Sending::chunks);
            // Heartbeats wait in that queue.
            CHECK(sending.longest_queue <= 2 * round_trip + 100ms);
        }
}

TEST_CASE("a leader stays while a full window drains over a link that became slow") {
    Sending{.delay = 1ms, .per_chunk = 50ms, .quick_chunks = 600}.run();
}

TEST_CASE("the limits of what is in flight hold for chunks") {
    Sending sending{10ms, 0ms};
    SUBCASE("messages") { sending.options.inflight_messages_max = 5; }
    SUBCASE("bytes") { sending.options.inflight_bytes_max = 33; }
    sending.run();
    CHECK(sending.most_in_flight == 5);
}

TEST_CASE("on a link that loses or reorders chunks, the window at most doubles time and traffic") {
    for (lr::Duration delay : {1ms, 20ms})
        for (int each : {3, 20, 200})
            for (int Sending::*fault : {&Sending::loses_each, &Sending::delays_each}) {
                CAPTURE(delay / 1ms);
                CAPTURE(each);
                Sending window{delay, 1ms};
                window.*fault = each;
                Sending single = window;
                single.options.inflight_messages_max = 1;
                CHECK(window.run() <= 2 * single.run());
                CHECK(window.sent <= 2 * single.sent);
            }
}
