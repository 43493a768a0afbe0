// Lease reads while the options change one replica at a time. The simulation's laws judge the
// reads.
#include <doctest/doctest.h>

#include "runs/scripted_cluster.hpp"

using namespace little_raft;
using namespace node::detail::simulation;

namespace {

Setup with_leases(std::size_t voters) {
    Setup setup = default_setup();
    setup.initial_members = voters;
    setup.uses_leases = setup.has_imperfect_clocks = true;
    return setup;
}

/// Waits for a leader, and then adds the learners after the voters.
void start(ScriptedCluster& cluster, std::size_t voters, std::size_t learners) {
    cluster.run_for(5s);
    for (std::size_t id = voters + 1; id <= voters + learners; ++id) {
        cluster.add({id}, /*as_learner=*/true);
        const auto has_joined = [&] {
            return cluster.status({id}).membership.members.size() == id;
        };
        REQUIRE_MESSAGE(cluster.run_until(has_joined, 20s), cluster.story());
        cluster.run_for(2s);
    }
}

std::uint64_t reads_answered_by(ScriptedCluster& cluster, std::size_t replica) {
    cluster.begin_load({.kind = Load::reads, .calls = 1, .replicas = {replica}});
    cluster.run_for(100ms);
    return cluster.endings().answered;
}

void change_timeouts_under_load(std::uint64_t seed, std::size_t voters, std::size_t learners) {
    INFO("seed ", seed);
    ScriptedCluster cluster(with_leases(voters), seed);
    start(cluster, voters, learners);
    for (const Load::Kind kind : {Load::commands, Load::reads})
        cluster.begin_load({.kind = kind, .calls = 100, .duration = 15s});
    cluster.take({Step::change_leases, {}, 0, {}, 1, seed});
    cluster.run_for(5s);

    // The leases are back, so an isolated leader still answers.
    cluster.take({Step::isolate, {}, 0, 1s, 1, 0});
    const std::uint64_t answered = reads_answered_by(cluster, Load::leader);
    CHECK_MESSAGE(answered == 1, cluster.story());
}

/// Cuts the leader off from the other two voters, whose timeout is given.
void check_lease_ends_without_voters(ScriptedCluster& cluster, Duration timeout) {
    const ReplicaId leader = cluster.leader();
    const auto reader = static_cast<std::size_t>(leader.value);
    for (std::uint64_t voter = 1; voter <= 3; ++voter)
        if (voter != leader.value) cluster.cut(leader, {voter});
    const Time cut_at = cluster.now();
    REQUIRE(reads_answered_by(cluster, reader) == 1);
    cluster.run_for(cut_at + timeout - cluster.now());
    for (int read = 0; read < 30; ++read) {
        const std::uint64_t answered = reads_answered_by(cluster, reader);
        REQUIRE_MESSAGE(answered == 0, cluster.story());
    }
}

}  // namespace

TEST_CASE("leases_stay_safe_while_timeouts_change") {
    for (std::uint64_t seed = 1; seed <= 16; ++seed)
        change_timeouts_under_load(seed, seed % 4 == 0 ? 5 : 3, 0);
}

TEST_CASE("leases_stay_safe_with_learners_while_timeouts_change") {
    for (std::uint64_t seed = 1; seed <= 8; ++seed)
        change_timeouts_under_load(seed, 3, 1 + seed % 2);
}

// The leader keeps both learners, which would give it three of five if their promises counted.
TEST_CASE("learners_do_not_extend_a_lease") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        INFO("seed ", seed);
        const Setup setup = with_leases(3);
        ScriptedCluster cluster(setup, seed);
        start(cluster, 3, 2);
        check_lease_ends_without_voters(cluster, setup.election_timeout);
    }
}

// The Replica takes every voter's promise to be as long as its own lease. Here the voters promise
// less, so only the node's LeaseGuard can end the lease in time.
TEST_CASE("learners_with_longer_timeouts_do_not_extend_a_lease") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        INFO("seed ", seed);
        const Setup setup = with_leases(3);
        ScriptedCluster cluster(setup, seed);
        start(cluster, 3, 2);
        const ReplicaId patient = cluster.leader();
        for (const ReplicaId id : {ReplicaId{4}, ReplicaId{5}, patient})
            cluster.multiply_timeout(id, 8);
        cluster.run_for(16 * setup.election_timeout);
        cluster.transfer(patient);
        cluster.run_for(2 * setup.election_timeout);
        REQUIRE_MESSAGE(cluster.leader() == patient, cluster.story());
        check_lease_ends_without_voters(cluster, setup.election_timeout);
    }
}
