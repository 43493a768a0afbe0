// How a replica counts its failed and hung snapshots from one attempt to the next, and how a
// machine without a Driver reaches its storage.
#include "little_raft/node/cluster/health.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

struct Saving {
    void fail() { failures.add(std::runtime_error("it cannot save"), {}, {}); }
    bool hands_over(Time at = {}) { return health.watch_snapshots(failures, at, {}); }

    SnapshotFailures failures;
    Health health;
};

}  // namespace

TEST_CASE("health_counts_only_failures_in_a_row") {
    Saving replica;
    for (int round = 0; round < 2; ++round) {
        for (std::uint64_t failure = 1; failure <= 3; ++failure) {
            CHECK(!replica.failures.take());
            replica.fail();
            CHECK(replica.failures.take());
            CHECK(replica.failures.in_a_row() == failure);
            CHECK(replica.hands_over() == (failure == 3));
        }
        replica.failures.on_success();
        CHECK(!replica.hands_over());
    }
}

TEST_CASE("health_times_each_snapshot_from_its_own_begin") {
    Saving replica;
    for (const Time began : {Time(1h), Time(2h)}) {
        CHECK(!replica.hands_over(began));
        replica.failures.on_begin(began);
        CHECK(!replica.failures.hangs(began + 1min - 1ns));
        CHECK(replica.failures.hangs(began + 1min));
        CHECK(replica.hands_over(began + 1min));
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
    CHECK((!failures.take() && failures.in_a_row() == 0));
    loop.wake();
    CHECK(storage.wakes == 1);
}
