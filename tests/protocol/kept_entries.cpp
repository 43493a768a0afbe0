// A follower catches up from entries that the leader's program has kept. The watched machines check
// that all replicas apply the same transitions.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include "../support/watched_cluster.hpp"
#include "../testing/little_raft_testing/util/random.hpp"

namespace {

using namespace support;
using namespace support::watched;

/// All its replicas keep the committed entries from `first_kept` on.
template <class M>
struct KeepingCluster : WatchedCluster<M> {
    explicit KeepingCluster(std::uint64_t window_bytes = 1 << 20)
        : WatchedCluster<M>({1, 2, 3}, {},
                            {.snapshot_delta = 5,
                             .snapshot_trailing = 0,
                             .inflight_messages_max = 3,
                             .inflight_bytes_max = window_bytes}) {
        this->after_poll = [this](WatchedReplica<M>& polled) {
            keep(polled);
            send(polled);
        };
        this->write(3);
        this->settle();
    }

    void keep(WatchedReplica<M>& polled) {
        Index index = polled.disk.written.last_included.index;
        for (const watched::Entry& entry : polled.disk.written.entries)
            if (++index <= polled.status().commit_index) committed.emplace(index, entry);
        polled.replica->set_first_kept_entry(first_kept);
    }

    void send(WatchedReplica<M>& polled) {
        for (const lr::Progress& peer : polled.status().progress)
            while (this->now >= reads_stall_until && polled.replica->awaits_kept_entries(peer)) {
                const Index next = peer.next_index;
                REQUIRE(next >= first_kept);
                REQUIRE(polled.replica->send_kept_entries(peer.id, position_of(next - 1),
                                                          {committed.at(next)}));
                probes += peer.state == lr::Progress::probe;
            }
    }

    lr::LogPosition position_of(Index index) const { return {committed.at(index).term, index}; }

    void let_miss(std::uint64_t follower, std::uint64_t count) {
        this->isolated = {follower};
        this->write(count);
        this->run(2 * this->timeout);
        this->isolated.clear();
    }

    /// Replica 1 is deposed with so many entries that are never committed, and misses more.
    void leave_conflicting_tail(std::uint64_t count) {
        this->isolated = {1};
        this->propose(1, count);
        this->run(5 * this->timeout);
        this->write(count + 20);
        this->ask_transfer(5 - this->leader());  // That leader must search where the logs meet.
        this->run(this->timeout);
        this->isolated.clear();
        probes = 0;
    }

    std::map<Index, watched::Entry> committed;
    Index first_kept = {1};
    lr::Time reads_stall_until;
    std::uint64_t probes = 0;
};

}  // namespace

TEST_CASE("a follower needs a snapshot exactly if it lacks an entry that is not kept") {
    for (const std::uint64_t not_kept : {0U, 1U}) {
        KeepingCluster<PlainMachine> cluster;
        cluster.first_kept = cluster[3].status().last_log_index + 1 + not_kept;
        cluster.let_miss(3, 50);
        cluster.settle();
        CHECK(cluster[3].machine.snapshots_set == not_kept);
    }
}

TEST_CASE("a newcomer gets the snapshot although all entries are kept") {
    KeepingCluster<PlainMachine> cluster;
    cluster.write(20);
    cluster.start(4);
    cluster.change({1, 2, 3}, {4});
    CHECK(cluster[4].machine.snapshots_set == 1);
}

TEST_CASE("a newcomer does not get the old snapshot of a follower that has died") {
    KeepingCluster<PlainMachine> cluster;
    cluster.first_kept = {20};
    cluster.let_miss(3, 50);
    REQUIRE(cluster.run_until(cluster.timeout,
                              [&] { return cluster[1].status().counters.snapshots_sent > 0; }));
    cluster.isolated = {3};
    cluster.run(2min);
    cluster.write(50);  // the next snapshot ends the hold on the log in memory
    cluster.start(4);
    cluster.change({1, 2, 3}, {4});
    CHECK(cluster.entries_sent[4] < 20);
}

TEST_CASE("a follower that waits gets the snapshot when the entries are no longer kept") {
    KeepingCluster<PlainMachine> cluster;
    cluster.reads_stall_until = lr::never;
    cluster.let_miss(3, 50);
    cluster.run(cluster.timeout);
    REQUIRE(cluster[3].machine.snapshots_set == 0);
    cluster.first_kept = {UINT64_MAX};
    cluster.settle();
    CHECK(cluster[3].machine.snapshots_set == 1);
}

TEST_CASE("a dead follower is sent no snapshot when its entries are no longer kept") {
    for (const bool goes_in_steps : {false, true}) {
        KeepingCluster<PlainMachine> cluster;
        cluster.reads_stall_until = lr::never;
        cluster.let_miss(3, 50);
        cluster.isolated = {3};
        if (goes_in_steps) cluster[1].replica->set_first_kept_entry({30});
        cluster[1].replica->set_first_kept_entry(cluster.first_kept = {UINT64_MAX});
        cluster.write(1);
        cluster.run(1min);
        CHECK(cluster[1].status().counters.snapshots_sent == 0);

        // Its absence must not count as the time that it needs to load a snapshot.
        cluster.isolated.clear();
        cluster.settle();
        CHECK(cluster[3].machine.snapshots_set == 1);
        cluster.isolated = {3};
        cluster.run(10 * cluster.timeout);
        cluster.write(50);
        CHECK(cluster[1].status().first_log_index == cluster[1].status().snapshot.index + 1);
    }
}

TEST_CASE("a long conflicting tail takes few probes, and no snapshot") {
    for (const bool drops_what_all_have : {false, true}) {
        KeepingCluster<PlainMachine> cluster;
        cluster.write(400);
        const Index shared = cluster[1].status().last_log_index;
        cluster.leave_conflicting_tail(200);
        auto probes_too_early = [&] {
            const auto& all = cluster[cluster.leader()].status().progress;
            return lr::detail::find_peer(all, {1})->next_index < shared;
        };
        auto stall = [&] {  // The second read takes long, too.
            if (cluster.probes > 0) cluster.reads_stall_until = lr::never;
            return probes_too_early();
        };
        cluster.reads_stall_until = cluster.now + cluster.timeout;
        REQUIRE(cluster.run_until(5 * cluster.timeout, stall));
        if (drops_what_all_have) cluster.first_kept = shared + 1;
        cluster.reads_stall_until = cluster.now + cluster.timeout;
        cluster.settle();
        CHECK(cluster[1].machine.snapshots_set == 0);
        CHECK(cluster.probes < 10);
    }
}

TEST_CASE("no snapshot is sent to a deposed leader while the kept entries suffice") {
    for (const std::uint64_t tail : {0U, 1U, 2U, 3U, 7U, 30U})
        for (const std::uint64_t spare : {0U, 1U, 5U}) {
            INFO("conflicting entries: ", tail, ", kept entries that it has: ", spare);
            KeepingCluster<PlainMachine> cluster;
            cluster.write(40);
            cluster.settle();
            cluster.first_kept = cluster[1].status().last_log_index + 1 - spare;
            cluster.leave_conflicting_tail(tail);
            cluster.settle();
            // A follower skips a snapshot that it does not need, so the senders' counts decide.
            for (const std::uint64_t id : {2U, 3U})
                CHECK(cluster[id].status().counters.snapshots_sent == 0);
        }
}

TEST_CASE("kept entries are refused unless the follower awaits them") {
    KeepingCluster<PlainMachine> cluster;
    cluster.reads_stall_until = lr::never;
    cluster.let_miss(3, 50);
    cluster.run(cluster.timeout);
    const Index has = cluster[3].status().last_log_index;
    auto sends = [&](std::uint64_t from, std::uint64_t to, Index prev, std::size_t count) {
        return cluster[from].replica->send_kept_entries(
            {to}, cluster.position_of(prev), std::vector(count, cluster.committed.at(prev + 1)));
    };
    CHECK(!sends(2, 3, has, 1));
    for (const std::uint64_t other : {1U, 2U, 9U}) CHECK(!sends(1, other, has, 1));
    CHECK(!sends(1, 3, has + 1, 1));
    CHECK(!sends(1, 3, has, 0));
    CHECK(!sends(1, 3, has, 51));
    CHECK(sends(1, 3, has, 1));
}

TEST_CASE("kept entries fill the window by their bytes and by their messages") {
    for (const std::size_t entries : {2U, 9U}) {
        KeepingCluster<PlainMachine> cluster(entries * sizeof(watched::Entry));
        cluster.let_miss(3, 50);
        const lr::Progress& peer = *lr::detail::find_peer(cluster[1].status().progress, {3});
        cluster.entries_sent.clear();
        REQUIRE(cluster.run_until(cluster.timeout, [&] { return cluster.entries_sent[3] > 20; }));
        CHECK(peer.internal.inflight.size() == std::min<std::size_t>(entries, 3));
    }
}

TEST_CASE_TEMPLATE("kept entries replace all snapshots under random faults", M, PlainMachine,
                   DatabaseMachine) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        INFO("seed ", seed);
        lr::testing::Random random(seed);
        KeepingCluster<M> cluster;
        for (int step = 0; step < 60; ++step) {
            const std::uint64_t id = 1 + random.below(3);
            if (random.one_in(4)) cluster.isolated = {1 + random.below(4)};
            if (random.one_in(8)) cluster.restart(id);
            if (random.one_in(8)) cluster.reads_stall_until = cluster.now + cluster.timeout;
            if (cluster.leader() != 0) cluster.propose(cluster.leader(), random.below(20));
            cluster.ask_reads(id, 1);
            cluster.run(random.one_in(3) ? cluster.timeout : 10ms);
        }
        cluster.isolated.clear();
        cluster.settle();
        for (const std::uint64_t id : {1U, 2U, 3U})
            CHECK(cluster[id].status().counters.snapshots_sent == 0);
    }
}
