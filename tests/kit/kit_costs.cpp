// The test kit's clusters at work: what their costs allow, and that they are put to every test.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "../support/compiled/compiled.hpp"
#include "kit_subjects.hpp"

using namespace little_raft::testing;
using namespace little_raft::testing::detail;
using namespace std::chrono_literals;
using kit::some;

namespace {
/// Three replicas, links of a byte in a microsecond, and messages of ten entries.
Configuration small_costs() {
    Configuration is;
    is.sync_us = 100'000;
    is.apply_us = 1'000;
    is.delay_us = 10'000;
    is.link_kbit = 8'000;
    is.entry_bytes = 1'000;
    is.entries_per_message = 10;
    is.inflight_messages = 2;
    return is;
}

SimulationCoverage seen_by(const std::string& costs) {
    SimulationResult result = replay<DigestTest>(
        "finale=9 async_disk=1 snapshot_delta=0 entries_per_message=60 inflight_messages=256 "
        "inflight_entries=10000 uncommitted_entries=10000 " +
            costs,
        "", some(1));
    CHECK_MESSAGE(result.passed, result.text);
    CHECK(result.coverage[Law::progress] > 0);
    return result.coverage;
}
}  // namespace

TEST_CASE("how long work may take follows from the costs") {
    Costs costs(small_costs(), 0, false);
    CHECK(costs.transit(0, 1, 9) == 9'100us);
    CHECK(costs.reach(0, 0, 40) == 200ms);  // Two syncs, for one may be on.
    // 40.1 ms on the link; what fits into two windows, and what was on its way before and after.
    CHECK(costs.reach(0, 1, 40) == 40'100us + 4 * (20ms + 200ms));
    CHECK(costs.commit(0, 40) == costs.reach(0, 1, 40));
    CHECK(costs.apply(0, 0, 40) == costs.commit(0, 40) + 10ms + 40ms);
    CHECK(costs.read(0, 0) == 2 * (100us + 20ms));
}

TEST_CASE("a majority does not wait for a slow replica, but for the second slow one") {
    Configuration is = small_costs();
    is.slow = 1;
    is.slow_times = 10;
    Costs costs(is, 2, false);  // The next one after the third is the first.
    CHECK(costs.sync(0) == 1s);
    CHECK(costs.sync(1) == 100ms);
    CHECK(costs.commit(2, 10) == costs.reach(2, 1, 10));
    CHECK(costs.apply(2, 0, 10) == costs.reach(2, 0, 10) + 10 * 10ms);
    is.dead = 2;
    CHECK(Costs(is, 2, false).commit(2, 10) == costs.reach(2, 0, 10));
}

TEST_CASE("a disk that its replica waits for is quick, and none takes more than two seconds") {
    Configuration is = small_costs();
    CHECK(Costs(is, 0, true).sync(1) == 10ms);
    is.slow = 1;
    is.slow_times = 100;
    CHECK(Costs(is, 0, false).sync(1) == 2s);
}

TEST_CASE("costs that no cluster can bear are not judged") {
    for (const char* costs : {"link_kbit=1000 entry_bytes=100000", "apply_us=10000",
                              "delay_us=100000", "replicas=2 dead=1"}) {
        CAPTURE(costs);
        std::string text = std::string("finale=9 burst=100 ") + costs;
        SimulationResult result = replay<DigestTest>(text, "", some(1));
        CHECK_MESSAGE(result.passed, result.text);
        CHECK(result.coverage[Event::worked] == 0);
    }
}

TEST_CASE("a cluster at work bears slow disks, busy links, bursts, overload and dead leaders") {
    std::string work = " burst=5 every_ms=20 lasts_ms=2000";
    CHECK(seen_by("sync_us=2000000" + work)[Event::long_syncs_borne] == 1);
    std::string link = "link_kbit=10000 entry_bytes=10000 entries_per_message=6";
    CHECK(seen_by(link + " burst=200")[Event::busy_links_borne] == 1);
    CHECK(seen_by("apply_us=100 burst=2000")[Event::bursts_borne] == 1);
    CHECK(seen_by("uncommitted_entries=20 sync_us=1000 burst=50")[Event::overload_borne] == 1);
    CHECK(seen_by("dead=1 heir=1" + work)[Event::dead_heir_borne] == 1);
    CHECK(seen_by("heir=2" + work)[Event::handed_over_at_work] == 1);
    CHECK(seen_by("dead=3 sync_us=2000000" + work)[Event::elected_at_work] == 1);
}

TEST_CASE("a replica that was away gets a snapshot, in chunks or whole") {
    std::string away = " dead=1 back_ms=1000 burst=10 every_ms=20 lasts_ms=2000";
    std::string snapshots = "finale=9 snapshot_delta=50 snapshot_trailing=10 save_ms=20 ";
    SimulationResult chunks = replay<DigestTest>(
        snapshots +
            "async_disk=1 chunk_bytes=1 snapshot_ms=1500 entries_per_message=60 "
            "inflight_messages=256 inflight_entries=10000 uncommitted_entries=10000" +
            away,
        "", some(1));
    CHECK_MESSAGE(chunks.passed, chunks.text);
    CHECK(chunks.coverage[Event::caught_up_at_work] == 1);
    SimulationResult whole =
        replay<kit::BankTest>(snapshots +
                                  "snapshot_ms=10000 entries_per_message=60 inflight_messages=256 "
                                  "inflight_entries=10000 uncommitted_entries=10000" +
                                  away,
                              "", some(1));
    CHECK_MESSAGE(whole.passed, whole.text);
    CHECK(whole.coverage[Event::caught_up_at_work] == 1);
}

TEST_CASE("parts of a snapshot let heartbeats pass, and whole data take their time") {
    Configuration is = small_costs();
    is.snapshot_ms = 10'000;
    is.save_ms = 20;
    Costs costs(is, 0, false);
    CHECK(costs.chunk(1, true) == 10s);
    CHECK(costs.chunk(10, false) == 100ms);
    CHECK(costs.chunk(1'000, false) == 10ms);
    CHECK(costs.snapshot(1, 10, false) == 4 * 50ms + 2 * 20ms + 2 * 100ms + 12 * (100ms + 20ms));
}

TEST_CASE("costs are told where there are any") {
    CHECK(Configuration{}.to_text().find("sync_us") == std::string::npos);
    CHECK(small_costs().to_text().find(" sync_us=100000 apply_us=1000") != std::string::npos);
    CHECK(Configuration::of(small_costs().to_text()) == small_costs());
}

TEST_CASE("each kind of work is drawn, and can be borne") {
    for (std::uint64_t kind = 0; kind < 600; ++kind) {
        Random random(kind);
        Configuration drawn = Configuration::draw(random);
        draw_costs(random, kind, drawn);
        CAPTURE(drawn.to_text());
        CHECK(Configuration::of(drawn.to_text()) == drawn);
        for (std::size_t leader = 0; leader < drawn.replicas; ++leader)
            CHECK(Costs(drawn, leader, false).are_bearable());
    }
}
