// Raft stays safe, and recovers, when messages are dropped, duplicated and reordered.
//
// rapidcheck generates a list of steps, and the test kit's simulator runs it on three or five real
// replicas in virtual time. If a property fails, rapidcheck shrinks the list and prints its seed.
//
//     tests/run properties
//     RC_PARAMS="max_success=10000 seed=7" tests/run properties
//     tests/mutants/run properties    # Plants a bug for each test, which the test must catch.
#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <cstdint>
#include <cstdlib>
#include <map>

#include "../testing/little_raft_testing/rapidcheck.hpp"

using namespace little_raft::testing;

namespace {

// ----- The generator -----------------------------------------------------------------------------

/// A step has a kind and two numbers. The first number selects a message in flight or a replica.
/// The second number selects a detail, such as a duration or the writes that a crash loses.
rc::Gen<ScheduleStep> any_step(InjectedFaults faults) {
    const auto kind = rc::gen::weightedElement<Step>({
        {60, Step::deliver},  // With faults.reorder any message, otherwise the oldest of its link.
        {5, Step::time_out},  // A timer fires. If that is frequent, few elections can finish.
        {5, Step::advance},   // Time passes.
        {12, Step::propose},  // A client submits transitions.
        {4, Step::read},      // A client asks for linearizable reads.
        {faults.drop ? 12U : 0U, Step::drop},
        {faults.duplicate ? 12U : 0U, Step::duplicate},
        {faults.crash ? 4U : 0U, Step::crash},
        {faults.crash ? 8U : 0U, Step::restart},
    });
    const auto number = rc::gen::inRange<std::uint32_t>(0, 1 << 16);
    return rc::gen::resize(rc::kNominalSize,
                           rc::gen::construct<ScheduleStep>(kind, number, number));
}

rc::Gen<Schedule> any_schedule(InjectedFaults faults) {
    constexpr int steps_max = 800;
    return rc::gen::resize(steps_max, rc::gen::container<Schedule>(any_step(faults)));
}

// ----- The properties ----------------------------------------------------------------------------

/// The state of each machine is a digest of all transitions that it has applied, in their order.
using Replicas = Simulator<DigestTest>;

void check_properties(Replicas& cluster, const Schedule& schedule) {
    std::map<little_raft::Term, std::size_t> leader_of;
    std::map<little_raft::Index, std::uint64_t> state_at;
    for (const ScheduleStep& step : schedule) {
        cluster.apply(step);
        for (std::size_t replica = 0; replica < cluster.replicas(); ++replica) {
            if (!cluster.is_alive(replica)) continue;
            const little_raft::Status& status = cluster.status(replica);

            // Election Safety: a term has at most one leader.
            if (status.role == little_raft::Role::leader)
                RC_ASSERT(leader_of.try_emplace(status.term, replica).first->second == replica);

            // State Machine Safety: all replicas have the same state at the same index.
            const std::uint64_t state = cluster.machine(replica).digest;
            RC_ASSERT(state_at.try_emplace(status.last_applied, state).first->second == state);
        }
        // The simulator checks Log Matching, Leader Completeness, Leader Append-Only and the other
        // invariants of ../testing/invariants.md.
        if (cluster.failure()) RC_FAIL(cluster.failure()->detail);
    }

    // Liveness: after the faults, a majority elects a leader, commits a transition, and agrees.
    cluster.converge();
    if (cluster.failure()) RC_FAIL(cluster.failure()->detail);
}

/// Checks the properties with only these faults. Returns how often each kind of event happened.
SimulationCoverage check_clusters_with(InjectedFaults faults) {
    setenv("RC_PARAMS", "max_success=500", 0);  // The number of cases, unless you set the variable.
    SimulationCoverage seen;
    REQUIRE(rc::check(faults.to_text(), [&](std::uint32_t seed) {
        const auto replicas = *rc::gen::element<std::uint64_t>(3, 5);
        // The simulator causes none of the faults that are spared.
        Replicas cluster({.replicas = replicas, .seed = seed, .spared = faults.spared()});
        check_properties(cluster, *any_schedule(faults));
        seen.add(cluster.coverage());
    }));
    CHECK(seen[Event::commit] > 0);
    CHECK(seen[Event::snapshot_installed] > 0);
    return seen;
}

}  // namespace

// ----- The tests ---------------------------------------------------------------------------------

TEST_CASE("dropped messages") {
    const SimulationCoverage seen = check_clusters_with({.drop = true});
    CHECK(seen[Event::drop] > 0);
    CHECK(seen[Event::duplicate] + seen[Event::overtaken] == 0);
}

TEST_CASE("duplicated messages") {
    const SimulationCoverage seen = check_clusters_with({.duplicate = true});
    CHECK(seen[Event::duplicate] > 0);
    CHECK(seen[Event::drop] + seen[Event::overtaken] == 0);
}

TEST_CASE("reordered messages") {
    const SimulationCoverage seen = check_clusters_with({.reorder = true});
    CHECK(seen[Event::overtaken] > 0);  // A later message has arrived first.
    CHECK(seen[Event::drop] + seen[Event::duplicate] == 0);
}

TEST_CASE("crashes while messages are dropped, duplicated and reordered") {
    const SimulationCoverage seen =
        check_clusters_with({.drop = true, .duplicate = true, .reorder = true, .crash = true});
    CHECK(seen[Event::drop] > 0);
    CHECK(seen[Event::duplicate] > 0);
    CHECK(seen[Event::overtaken] > 0);
    CHECK(seen[Event::crash_inside_poll] > 0);
    CHECK(seen[Event::unsynced_write_lost] > 0);
}
