// What slow disks may cost in latency, throughput and syncs. Each disk of three is quick or slow,
// and syncs in the background or blocks its replica. The bounds follow from the times of the disks.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include <array>

#include "../support/watched_cluster.hpp"

namespace {

using namespace support;
using namespace support::watched;

constexpr lr::Duration delay = WatchedCluster<PlainMachine>::delay;
constexpr lr::Duration round_trip = 2 * delay;
constexpr lr::Duration slack = 100us;  // For the polls themselves.

/// Of the voters 1 to 3. Replica 1 leads. The learner 4 has a slow disk, which must cost nothing.
struct Disks {
    std::array<lr::Duration, 3> takes;
    bool block;

    /// Until a majority has an entry, if each disk needs so many syncs for that.
    lr::Duration commit(int syncs) const {
        std::array reached{syncs * takes[0], syncs * takes[1] + round_trip,
                           syncs * takes[2] + round_trip};
        std::sort(reached.begin(), reached.end());
        return reached[1];
    }

    /// Until the leader has applied a single transition.
    template <class M>
    lr::Duration latency() const {
        return block || lr::KeepsOwnState<M> ? std::max(commit(1), takes[0]) : commit(1);
    }

    /// The same under load: an entry may have to wait for a sync that is running. A leader that
    /// blocks also takes in the entry late, and the response too.
    template <class M>
    lr::Duration latency_under_load() const {
        if (block) return commit(2) + 3 * takes[0];
        return lr::KeepsOwnState<M> ? std::max(commit(2), 2 * takes[0]) : commit(2);
    }
};

template <class M>
void with_all_disks(const std::function<void(WatchedCluster<M>&, const Disks&)>& check) {
    for (bool block : {false, true})
        for (lr::Duration of_leader : {0ms, 7ms, 70ms})
            for (lr::Duration of_second : {0ms, 11ms, 90ms})
                for (lr::Duration of_third : {3ms, 130ms}) {
                    INFO("blocking: ", block, ", milliseconds: ", of_leader / 1ms, " ",
                         of_second / 1ms, " ", of_third / 1ms);
                    const Disks disks{{of_leader, of_second, of_third}, block};
                    WatchedCluster<M> cluster({1, 2, 3}, {4}, {});
                    for (WatchedReplica<M>& replica : cluster.replicas) {
                        const std::size_t i = replica.id.value - 1;
                        replica.disk.takes = i < 3 ? disks.takes[i] : 200ms;
                        replica.disk.blocks = block;
                        replica.disk.syncs = replica.disk.entries_written = 0;
                    }
                    cluster.entries_sent.clear();
                    const Term term = cluster[1].status().term;
                    check(cluster, disks);
                    CHECK(cluster[1].status().term == term);
                }
}

/// Proposes a transition every few milliseconds. Returns when each was proposed.
template <class M>
std::map<std::uint64_t, lr::Time> put_under_load(WatchedCluster<M>& cluster, lr::Duration length) {
    std::map<std::uint64_t, lr::Time> proposed;
    for (const lr::Time end = cluster.now + length; cluster.now < end; cluster.run(4ms))
        proposed[cluster.propose(1, 1)] = cluster.now;
    return proposed;
}

}  // namespace

TEST_CASE_TEMPLATE("a transition costs one sync of a majority, and all disks work at once", M,
                   PlainMachine, SteppingMachine, DatabaseMachine) {
    with_all_disks<M>([](WatchedCluster<M>& cluster, const Disks& disks) {
        const lr::Time began = cluster.now;
        const std::uint64_t id = cluster.propose(1, 20);
        cluster.settle();
        const lr::Duration latency = cluster[1].machine.applied_at.at(id) - began;
        CHECK(latency >= disks.commit(1));
        CHECK(latency <= disks.latency<M>() + slack);
        for (std::uint64_t follower : {2U, 3U, 4U}) {
            const bool waits_for_disk = disks.block || lr::KeepsOwnState<M>;
            const lr::Duration own = waits_for_disk ? cluster[follower].disk.takes : 0ms;
            CHECK(cluster[follower].machine.applied_at.at(id) - began <=
                  std::max(latency, own) + delay + slack);
        }
        CHECK(cluster.serves_read(2, 2 * round_trip + slack));
        cluster.run(200ms);
        for (const auto& replica : cluster.replicas) CHECK(replica.disk.syncs == 1);
    });
}

TEST_CASE_TEMPLATE("under load, latency stays bounded and nothing is sent or written twice", M,
                   PlainMachine, DatabaseMachine) {
    with_all_disks<M>([](WatchedCluster<M>& cluster, const Disks& disks) {
        const auto proposed = put_under_load(cluster, 600ms);
        cluster.settle();
        lr::Duration longest = {};
        for (const auto& [id, at] : proposed)
            longest = std::max(longest, cluster[1].machine.applied_at.at(id) - at);
        CHECK(longest <= disks.latency_under_load<M>() + slack);
        for (const auto& replica : cluster.replicas) {
            CHECK(replica.disk.entries_written == proposed.size());
            CHECK(cluster.entries_sent[replica.id.value] ==
                  (replica.id.value == 1 ? 0 : proposed.size()));
        }
    });
}

TEST_CASE("reads wait for no sync in the background, and for few syncs that block") {
    with_all_disks<PlainMachine>([](auto& cluster, const Disks& disks) {
        for (std::uint64_t reader : {1U, 2U, 3U, 4U}) {
            put_under_load(cluster, 30ms);
            lr::Duration most = (reader == 1 ? 1 : 2) * round_trip + slack;
            if (disks.block) most += 2 * (disks.commit(1) + cluster[reader].disk.takes);
            if (disks.block) most += 2 * disks.takes[0];
            CAPTURE(reader);
            CHECK(cluster.serves_read(reader, most));
        }
    });
}

// The cluster is idle, so no append can carry the request along.
TEST_CASE("beside a slow disk, a follower's read waits for no heartbeat") {
    for (lr::Duration after_write = 0ms; after_write < 60ms; after_write += 1ms) {
        CAPTURE(after_write / 1ms);
        WatchedCluster<PlainMachine> cluster({1, 2, 3}, {}, {});
        cluster[3].disk.takes = 400ms;
        cluster.propose(1, 1);
        cluster.run(after_write);
        CHECK(cluster.serves_read(3, 2 * round_trip + slack));
        CHECK(cluster[3].disk.ends_at.has_value());
    }
}

TEST_CASE("beside a slow disk, a lost request for a read costs only one heartbeat") {
    WatchedCluster<PlainMachine> cluster({1, 2, 3}, {}, {});
    cluster[3].disk.takes = 400ms;
    cluster.write(1);
    cluster.run(round_trip);
    cluster.isolated = {3};
    REQUIRE(!cluster.serves_read(3, round_trip));
    cluster.isolated.clear();
    cluster.run(cluster[1].options.heartbeat_timeout + 2 * round_trip + slack);
    CHECK(cluster[3].machine.reads_served == 1);
}

TEST_CASE("a burst fills the window, so it costs one sync for each window") {
    constexpr std::uint64_t per_message = 5, burst = 200;
    constexpr lr::Duration sync = 40ms;
    for (bool block : {false, true})
        for (std::uint64_t messages : {1U, 4U, 40U})
            for (bool limit_is_in_bytes : {false, true}) {
                INFO("blocking: ", block, ", window: ", messages, ", bytes: ", limit_is_in_bytes);
                lr::Options<PlainMachine> options{.append_bytes_max =
                                                      per_message * sizeof(watched::Entry)};
                if (limit_is_in_bytes)
                    options.inflight_bytes_max = messages * options.append_bytes_max;
                else
                    options.inflight_messages_max = messages;
                WatchedCluster<PlainMachine> cluster({1, 2, 3}, {}, options);
                for (auto& replica : cluster.replicas) {
                    replica.disk.takes = sync;
                    replica.disk.blocks = block;
                }
                const auto windows = static_cast<int>(burst / per_message / messages);
                CHECK(cluster.await_applied(1, cluster.propose(1, burst),
                                            windows * (sync + round_trip + slack)));
            }
}
