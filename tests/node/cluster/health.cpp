// When a replica warns of its snapshots, and when a leader hands over because of them.
//
// Group: node
#include "little_raft/node/cluster/health.hpp"

#include "tests/node/fixtures/scratch.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;

struct Watched {
    bool hands_over(Duration at = {}) { return health.watch_snapshots(failures, Time(at), log); }

    node::detail::SnapshotFailures failures;
    node::detail::Health health;
    std::string fault;
    node::detail::LoopSignals loop{{}, [this](const std::string& why) { fault = why; }};
    int warnings = 0;
    node::Logger log{[this](const node::Event&) { ++warnings; }};
};

}  // namespace

TEST_CASE("health_failed_snapshots") {
    Watched replica;
    for (int failure = 1; failure <= 5; ++failure) {
        replica.failures.add(node::DiskError::of_code("snapshot", ENOSPC), replica.loop,
                             replica.log);
        CHECK(replica.hands_over() == (failure >= 3));
        CHECK_FALSE(replica.hands_over());
    }
    CHECK(replica.warnings == 5);
    CHECK(replica.fault.empty());
    replica.failures.add(node::DiskError::of_code("snapshot", EIO), replica.loop, replica.log);
    CHECK(replica.fault == "snapshot: Input/output error");
}

TEST_CASE("health_hung_snapshot") {
    Watched replica;
    replica.failures.on_begin({});
    for (int seconds = 1; seconds <= 150; ++seconds)
        CHECK(replica.hands_over(seconds * 1s) == (seconds % 60 == 0));
    replica.failures.on_success();
    CHECK_FALSE(replica.hands_over(1h));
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

TEST_CASE("health_hands_over_seldom_for_an_unreadable_snapshot") {
    Watched replica;
    CHECK_FALSE(replica.health.watch_sending(/*is_unreadable=*/false, Time{}));
    for (int seconds = 0; seconds <= 25; ++seconds)
        CHECK(replica.health.watch_sending(true, Time(seconds * 1s)) == (seconds % 10 == 0));
}
