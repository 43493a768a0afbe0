// When a replica warns of its disk and its snapshots, and when it counts as sick because of them.
// Also how a machine without a Driver reaches its storage.
#include "little_raft/node/cluster/health/health.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

struct Watched {
    void fail(const std::exception& failure = std::runtime_error("it cannot save")) {
        failures.add(failure, loop, log);
    }
    bool is_sick(Time at = {}) {
        health.watch_snapshots(failures, at, log);
        return failures.is_sick(at);
    }

    SnapshotFailures failures;
    StallWatch health;
    std::string fault;
    LoopSignals loop{{}, [this](const std::string& why) { fault = why; }};
    int warnings = 0;
    Logger log{[this](const node::Event&) { ++warnings; }};
};

}  // namespace

TEST_CASE("health_failed_snapshots") {
    Watched replica;
    for (int failure = 1; failure <= 5; ++failure) {
        replica.fail(DiskError::of_code("snapshot", ENOSPC));
        CHECK(replica.is_sick() == (failure >= 3));
    }
    CHECK(replica.warnings == 5);
    CHECK(replica.fault.empty());
    replica.fail(DiskError::of_code("snapshot", EIO));
    CHECK(replica.fault == "snapshot: Input/output error");
}

TEST_CASE("health_marks_the_cause_of_a_failed_snapshot_as_private") {
    bool is_private = false;
    Watched replica;
    replica.log = {[&](const node::Event& event) { is_private = event.has_private_detail; }};
    replica.fail();
    CHECK(is_private);
}

TEST_CASE("health_hung_snapshot") {
    Watched replica;
    replica.failures.on_begin({});
    for (int seconds = 1; seconds <= 150; ++seconds)
        CHECK(replica.is_sick(Time(seconds * 1s)) == (seconds >= 60));
    replica.failures.on_success();
    CHECK_FALSE(replica.is_sick(Time(1h)));
    CHECK(replica.warnings == 2);
}

TEST_CASE("health_warns_anew_of_each_hung_sync") {
    Watched replica;
    for (int sync = 1; sync <= 2; ++sync) {
        for (int seconds = 0; seconds <= 65; ++seconds) {
            replica.warnings = 0;
            replica.health.watch_sync(seconds * 1s, replica.log);
            CHECK(replica.warnings == (seconds % 60 == 5 ? 1 : 0));
        }
    }
}

TEST_CASE("health_counts_only_failures_in_a_row") {
    Watched replica;
    for (int round = 0; round < 2; ++round) {
        for (std::uint64_t failure = 1; failure <= 3; ++failure) {
            CHECK(!replica.failures.take());
            replica.fail();
            CHECK(replica.failures.take());
            CHECK(replica.failures.in_a_row() == failure);
            CHECK(replica.is_sick() == (failure == 3));
        }
        replica.failures.on_success();
        CHECK(!replica.is_sick());
    }
}

TEST_CASE("health_times_each_snapshot_from_its_own_begin") {
    Watched replica;
    for (const Time began : {Time(1h), Time(2h)}) {
        CHECK(!replica.is_sick(began));
        replica.failures.on_begin(began);
        CHECK(!replica.failures.hangs(began + 1min - 1ns));
        CHECK(replica.failures.hangs(began + 1min));
        CHECK(replica.is_sick(began + 1min));
        replica.fail();
        CHECK(!replica.failures.hangs(began + 2min));
    }
}

TEST_CASE("health_does_not_retry_a_snapshot_after_a_fault_of_the_disk") {
    SnapshotFailures failures;
    struct {
        void wake_loop() { ++wakes; }
        void fail(const std::string& why) { error = why; }
        int wakes = 0;
        std::string error;
    } storage;
    const LoopSignals loop = LoopSignals::without_driver(storage);
    failures.add(DiskError("it is broken"), loop, {});
    CHECK(storage.error == "it is broken");
    CHECK(!failures.take());
    CHECK(failures.in_a_row() == 0);
    loop.wake();
    CHECK(storage.wakes == 1);
}

TEST_CASE("snapshot_keeps_its_claim_to_room_through_a_few_other_failures") {
    SnapshotFailures failures;
    for (std::uint64_t count = 1; count <= SnapshotFailures::tolerated + 1; ++count) {
        CHECK(failures.without_hope() == 0);
        failures.add(std::runtime_error("no thread"), {}, {});
    }
    CHECK(failures.without_hope() > 0);
    failures.on_success();
    failures.add(DiskError::of_code("full", ENOSPC), {}, {});
    CHECK(failures.without_hope() > 0);
}
