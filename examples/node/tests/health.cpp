// When a replica warns of its snapshots, and when a leader hands over because of them.
#include "little_raft/node/cluster/health.hpp"

#include "support.hpp"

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
