// A replica keeps enough log that no follower needs a snapshot without cause. The watched replicas
// also check after each poll that the trailing entries are there, in memory and on disk.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include "../support/watched_cluster.hpp"

namespace {

using namespace support;
using namespace support::watched;

constexpr std::uint64_t kept = 12;
constexpr std::uint64_t kept_bytes = kept * sizeof(watched::Entry);

/// Each way to say that `kept` entries stay behind a snapshot.
template <class M>
std::vector<lr::Options<M>> all_limits() {
    return {{.snapshot_delta = 5, .snapshot_trailing = kept},
            {.snapshot_delta = 5, .snapshot_trailing = kept, .log_bytes_max = 0},
            {.snapshot_delta = 0, .snapshot_trailing = kept},
            {.snapshot_delta = 5, .log_bytes_max = kept_bytes},
            {.log_bytes_max = kept_bytes, .incremental_snapshots = true}};
}

template <class M>
void with_all_limits(const std::function<void(WatchedCluster<M>&, std::uint64_t)>& check) {
    for (const lr::Options<M>& options : all_limits<M>())
        for (std::uint64_t follower : {3U, 4U}) {
            INFO("delta ", options.snapshot_delta, ", bytes ", options.log_bytes_max, ", follower ",
                 follower);
            WatchedCluster<M> cluster({1, 2, 3}, {4}, options);
            for (auto& replica : cluster.replicas) replica.machine.saving_takes = 5ms;
            // A failure must not disturb the count of the bytes in the log.
            cluster[2].machine.next_saving_fails = true;
            cluster.write(2 * kept);
            cluster.run(cluster.timeout);
            cluster.settle();
            check(cluster, follower);
        }
}

template <class M>
void take_snapshots(WatchedCluster<M>& cluster) {
    for (std::uint64_t id : {1U, 2U}) {
        const Index end = cluster[id].replica->request_snapshot();
        cluster.wake(id);
        REQUIRE(cluster.run_until(2s, [&] { return cluster[id].status().snapshot.index >= end; }));
    }
}

enum class Event { none, transfer, restart };

}  // namespace

TEST_CASE_TEMPLATE("a follower needs a snapshot exactly if it lacks more than the trailing entries",
                   M, PlainMachine, SteppingMachine, DatabaseMachine) {
    for (Event event : {Event::none, Event::transfer, Event::restart})
        for (std::uint64_t lacks : {kept, kept + 1})
            with_all_limits<M>([&](WatchedCluster<M>& cluster, std::uint64_t follower) {
                INFO("event ", event, ", lacks ", lacks);
                cluster.isolated = {follower};
                cluster.write(lacks);
                cluster.settle();
                take_snapshots(cluster);
                if (event == Event::restart) cluster.restart(2);
                if (event != Event::none) cluster.make_leader(2);
                cluster.isolated.clear();
                cluster.settle();
                CHECK(cluster[follower].machine.snapshots_set == (lacks > kept ? 1 : 0));
            });
}

TEST_CASE_TEMPLATE("a follower that was sent a snapshot finds the log behind it, while it is slow",
                   M, PlainMachine, SteppingMachine, DatabaseMachine) {
    for (bool sync_blocks : {false, true})
        with_all_limits<M>([&](WatchedCluster<M>& cluster, std::uint64_t follower) {
            CAPTURE(sync_blocks);
            cluster.isolated = {follower};
            cluster.write(2 * kept);
            take_snapshots(cluster);
            cluster.isolated.clear();
            cluster[follower].disk.takes = 300ms;
            cluster[follower].disk.blocks = sync_blocks;
            REQUIRE(cluster.run_until(1s, [&] { return cluster[follower].machine.snapshots_set; }));
            for (int round = 0; round < 3; ++round) {
                cluster.write(kept);
                take_snapshots(cluster);
            }
            cluster.settle();
            CHECK(cluster[follower].machine.snapshots_set == 1);
            cluster.write(1);
            take_snapshots(cluster);
            CHECK(cluster[1].status().first_log_index + kept ==
                  cluster[1].status().snapshot.index + 1);
        });
}
