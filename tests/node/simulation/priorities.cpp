// Where the leadership of a simulated cluster goes when its replicas have priorities.
#include <doctest/doctest.h>

#include "runs/scripted_cluster.hpp"

namespace {

using namespace little_raft;
using namespace node::detail::simulation;

constexpr ReplicaId first{1}, second{2}, far{3};

/// Replica 3 is 75 ms away from the others.
struct Placed {
    explicit Placed(std::vector<std::uint64_t> priorities, std::uint64_t seed = 1,
                    Setup setup = default_setup()) {
        setup.priorities = std::move(priorities);
        cluster = std::make_unique<ScriptedCluster>(setup, seed);
        cluster->set_distance(far, 75ms);
        REQUIRE(cluster->run_until([this] { return cluster->leader() != ReplicaId{}; }, 10s));
    }
    ScriptedCluster* operator->() const { return cluster.get(); }

    void disturb(Step::Kind kind, ReplicaId id, Duration duration, std::size_t count = 1) const {
        cluster->take({kind, {}, static_cast<std::size_t>(id.value), duration, count, 0});
    }
    void submit_steadily(double per_second, Duration duration, Duration cost = {}) const {
        Load load{.cost = cost};
        load.set_rate(per_second, duration);
        cluster->begin_load(load);
    }

    void require_leader(const std::set<ReplicaId>& ids, Duration within) const {
        const bool leads =
            cluster->run_until([&] { return ids.contains(cluster->leader()); }, within);
        REQUIRE_MESSAGE(leads, cluster->story());
    }
    void require_leader_stays(Duration time) const {
        const ReplicaId leader = cluster->leader();
        const bool changes = cluster->run_until([&] { return cluster->leader() != leader; }, time);
        REQUIRE_MESSAGE(!changes, cluster->story());
    }

    /// Returns how many there were.
    std::size_t check_transfers_are_a_minute_apart(ReplicaId to) const {
        std::vector<Time> times;
        for (const PriorityTransfer& transfer : cluster->priority_transfers())
            if (transfer.to == to) times.push_back(transfer.at);
        for (std::size_t i = 1; i < times.size(); ++i)
            CHECK_MESSAGE(times[i] - times[i - 1] >= 60s, cluster->story());
        return times.size();
    }

    /// The far replica wins an election, because it alone has the last entry.
    void elect_far_replica() const {
        const ReplicaId leader = cluster->leader(), other = leader == first ? second : first;
        disturb(Step::kill, other, 1s);
        disturb(Step::submit, leader, 2s);
        cluster->run_for(500ms);
        disturb(Step::kill, leader, 6s);
        require_leader({far}, 5s);
    }

    std::unique_ptr<ScriptedCluster> cluster;
};

}  // namespace

TEST_CASE("near_replica_leads_within_15_s_of_any_election") {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        const Placed cluster({1, 1, 0}, seed);
        cluster.require_leader({first, second}, 15s);
        cluster.submit_steadily(5, 100s);
        for (const Step::Kind fault : {Step::kill, Step::isolate, Step::stop, Step::power_loss,
                                       Step::pause, Step::kill, Step::stop, Step::kill}) {
            cluster->run_for(7s);
            const ReplicaId leader = cluster->leader();
            cluster.disturb(fault, leader, 3s);
            REQUIRE(cluster->run_until([&] { return cluster->leader() != leader; }, 5s));
            cluster.require_leader({first, second}, 15s);
        }
    }
}

TEST_CASE("far_replica_with_the_only_complete_log_wins_and_hands_over") {
    const Placed cluster({1, 1, 0});
    cluster.require_leader({first, second}, 15s);
    for (int round = 0; round < 2; ++round) {
        cluster->run_for(2s);
        cluster.elect_far_replica();
        cluster.require_leader({first, second}, 15s);
        cluster.require_leader_stays(60s);
    }
}

TEST_CASE("backoff_of_one_near_replica_leaves_the_other") {
    const Placed cluster({2, 1, 0});
    cluster.require_leader({first}, 15s);
    cluster->run_for(2s);
    cluster.elect_far_replica();
    cluster.require_leader({second}, 15s);
    cluster.require_leader({first}, 70s);
    // The second replica has handed over, which is no failure.
    cluster->run_for(2s);
    cluster.elect_far_replica();
    cluster.require_leader({second}, 15s);
}

TEST_CASE("flapping_replica_gets_one_transfer_a_minute") {
    for (const Step::Kind fault : {Step::kill, Step::isolate, Step::stop}) {
        const Placed cluster({2, 1, 0});
        // The other replicas restart in turn too, so that no process remembers a whole minute.
        for (std::uint64_t round = 0; round < 9; ++round) {
            cluster->run_for(10s);
            cluster.disturb(fault, first, 3s);
            cluster->run_for(5s);
            cluster.disturb(Step::kill, round % 2 == 0 ? second : far, 200ms);
            cluster.disturb(Step::pause, first, 2s);
            cluster->run_for(5s);
        }
        CHECK(cluster.check_transfers_are_a_minute_apart(first) >= 2);
    }
}

TEST_CASE("slow_disk_gets_one_transfer_a_minute") {
    const Placed cluster({2, 1, 0});
    cluster.require_leader({first}, 15s);
    cluster.submit_steadily(10, 220s);
    SUBCASE("that hangs whenever its replica leads") {
        const Time end = cluster->now() + 200s;
        while (
            cluster->run_until([&] { return cluster->leader() == first; }, end - cluster->now())) {
            cluster.disturb(Step::hung_disk, first, 6s);
            cluster.require_leader({second}, 15s);
        }
        CHECK(cluster.check_transfers_are_a_minute_apart(first) >= 2);
    }
    SUBCASE("that is always slow") {
        cluster.disturb(Step::slow_disk, first, 130s, 600);
        cluster.require_leader({second}, 60s);
        cluster.require_leader_stays(70s);
        cluster.require_leader({first}, 130s);
    }
}

TEST_CASE("preferred_replica_that_keeps_pace_leads_under_load") {
    Setup setup = default_setup();
    setup.uses_leases = true;
    setup.snapshot_every = 1'000;
    const Placed cluster({1, 0, 0}, 1, setup);
    cluster->run_for(1s);
    cluster.disturb(Step::kill, first, 3s);
    cluster.require_leader({second, far}, 5s);
    cluster.submit_steadily(800, 15s, 1ms);
    cluster.require_leader({first}, 15s);
}

TEST_CASE("manual_transfer_suspends_priorities_until_an_election") {
    const Placed cluster({1, 0, 0});
    cluster.require_leader({first}, 15s);
    cluster->transfer(far);
    cluster.require_leader({far}, 3s);
    cluster.disturb(Step::stop, first, 1s);
    cluster.require_leader_stays(90s);
    cluster.disturb(Step::kill, far, 1s);
    cluster.require_leader({first}, 15s);
}

TEST_CASE("manual_transfer_suspends_priorities_while_the_preferred_replica_is_down") {
    const Placed cluster({1, 0, 0});
    cluster.require_leader({first}, 15s);
    cluster->run_for(70s);
    cluster.disturb(Step::kill, first, 20s);
    cluster.require_leader({second, far}, 5s);
    SUBCASE("to the leader") { cluster->transfer(cluster->leader()); }
    SUBCASE("by a leader that has heard no priority") {
        cluster.disturb(Step::kill, second, 200ms);
        cluster.disturb(Step::kill, far, 200ms);
        cluster->run_for(8s);
        cluster.require_leader({second, far}, 3s);
        const ReplicaId chosen = cluster->leader() == second ? far : second;
        cluster->transfer(chosen);
        cluster.require_leader({chosen}, 3s);
    }
    cluster.require_leader_stays(60s);
}

TEST_CASE("preferred_replica_that_reaches_only_the_leader_gets_no_transfer") {
    Setup setup = default_setup();
    SUBCASE("of three") { setup.initial_members = 3; }
    SUBCASE("of five") { setup.initial_members = 5; }
    const Placed cluster({1}, 1, setup);
    cluster.require_leader({first}, 15s);
    cluster.disturb(Step::kill, first, 5s);
    cluster.require_leader({second, far, {4}, {5}}, 4s);
    for (ReplicaId other = second; other.value <= setup.initial_members; ++other.value)
        if (other != cluster->leader()) cluster->cut(first, other);
    cluster.require_leader_stays(90s);
}

TEST_CASE("stopping_leader_hands_over_by_priority") {
    const Placed cluster({2, 0, 1});
    cluster.require_leader({first}, 15s);
    cluster.submit_steadily(50, 5s);
    cluster->run_for(2s);
    cluster.disturb(Step::stop, first, 10s);
    cluster.require_leader({second, far}, 2s);
    CHECK(cluster->leader() == far);
}

TEST_CASE("stopping_leader_prefers_a_healthy_voter_to_one_whose_disk_has_just_filled") {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
        INFO("seed ", seed);
        Setup setup = default_setup();
        setup.priorities = {100, 50, 0};
        ScriptedCluster cluster(setup, seed);
        cluster.run_for(20s + 13ms * static_cast<int>(seed));
        REQUIRE(cluster.leader() == first);
        cluster.leave_room(second, 4 << 20);
        cluster.begin_load({.calls = 100, .duration = 1s, .replicas = {1}});
        REQUIRE(cluster.run_until([&] { return cluster.status(second).lacks_room; }, 5s));
        cluster.run_for(5ms);  // The leader has now heard of the full disk.
        cluster.take({Step::stop, {}, 1, 10s, 1, 0});
        const auto has_successor = [&] { return cluster.leader() > first; };
        REQUIRE(cluster.run_until(has_successor, 1s));
        CHECK_MESSAGE(cluster.leader() == ReplicaId{3}, cluster.story());
    }
}

TEST_CASE("priority_of_a_learner_counts_once_it_votes") {
    const Placed cluster({1, 0, 0, 2});
    const ReplicaId added{4};
    cluster.require_leader({first}, 15s);
    cluster->add(added, /*as_learner=*/true);
    cluster.require_leader_stays(20s);
    cluster->add(added, /*as_learner=*/false);
    cluster.require_leader({added}, 15s);
    CHECK(cluster.check_transfers_are_a_minute_apart(added) == 1);
}
