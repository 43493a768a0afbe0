// One process leads, loses its office, and leads again. What it had in memory as a leader must not
// count in its later term.
#include <doctest/doctest.h>

#include "accounts.hpp"
#include "runs/scripted_cluster.hpp"

namespace {

using namespace little_raft;
using namespace node::detail::simulation;
using node::detail::Call;

constexpr ReplicaId veteran{1}, second{2}, third{3};
constexpr std::size_t old_release = Rollout::old_release, new_release = Rollout::new_release;

/// The veteran leads at the beginning, and is never restarted afterwards.
struct Terms : ScriptedCluster {
    explicit Terms(const Setup& setup = default_setup()) : ScriptedCluster(setup, 1) {
        run_for(5s);
        hand_to(veteran);
        run_for(1s);
    }

    void disturb(Step::Kind kind, ReplicaId id, Duration duration, std::uint64_t seed = 0) {
        take({kind, {}, static_cast<std::size_t>(id.value), duration, 1, seed});
    }
    void await(const std::function<bool()>& holds, Duration within) {
        const bool has_held = run_until(holds, within);
        REQUIRE_MESSAGE(has_held, story());
    }
    void hand_to(ReplicaId id) {
        transfer(id);
        await([=, this] { return leader() == id; }, 5s);
    }
    /// For a veteran that is cut off for three seconds.
    void await_successor() {
        await([this] { return leader() != veteran && leader() != ReplicaId{}; }, 3s);
        await([this] { return status(veteran).raft.leader == leader(); }, 10s);
        run_for(1s);
    }
    /// No operator chooses the veteran.
    void elect_veteran() {
        for (int election = 0; leader() != veteran; ++election) {
            REQUIRE(election < 30);
            run_for(1s);
            const ReplicaId deposed = leader();
            disturb(Step::pause, deposed, 1500ms);
            await([=, this] { return leader() != deposed && leader() != ReplicaId{}; }, 30s);
        }
    }

    std::optional<Member> member(ReplicaId id) const {
        for (const Member& found : status(leader()).membership.members)
            if (found.id == id) return found;
        return std::nullopt;
    }
    /// As the veteran knows it. For a member that is down, it comes from the register of programs.
    std::uint64_t version_of(ReplicaId id) const {
        for (const NodeMemberVersion& found : status(veteran).member_versions)
            if (found.id == id) return found.node_version;
        return 0;
    }
};

/// All replicas begin with version 1, and the new release has version 2.
Setup setup_with_releases(std::size_t replicas) {
    using namespace accounts;
    Setup setup = default_setup();
    setup.initial_members = replicas;
    setup.uses_time = true;
    setup.rollout = {{release<OldTypes, 1, 1>(), release<NewTypes, 1, 2>()},
                     std::vector(replicas, old_release)};
    return setup;
}

/// The third replica is preferred.
Setup setup_with_priorities() {
    Setup setup = default_setup();
    setup.priorities = {0, 0, 1};
    return setup;
}

}  // namespace

TEST_CASE("later_term_records_no_program_that_was_reported_in_an_earlier_term") {
    Terms cluster(setup_with_releases(5));
    cluster.disturb(Step::partition, veteran, 3s, /*with these replicas:*/ 1 << second.value);
    cluster.deploy(second, new_release, {});
    cluster.await([&] { return cluster.version_of(second) == 2; }, 400ms);
    cluster.run_for(500ms);
    cluster.deploy(second, old_release, {});
    cluster.await_successor();
    cluster.disturb(Step::kill, second, 1h);
    cluster.hand_to(veteran);
    cluster.run_for(3s);
    CHECK(cluster.version_of(second) == 1);
}

TEST_CASE("later_term_knows_a_program_that_was_recorded_in_between") {
    Terms cluster(setup_with_releases(5));
    cluster.disturb(Step::isolate, veteran, 3s);
    cluster.deploy(second, new_release, {});
    cluster.run_for(2900ms);
    cluster.disturb(Step::kill, second, 1h);
    cluster.await_successor();
    cluster.hand_to(veteran);
    cluster.run_for(3s);
    CHECK(cluster.version_of(second) == 2);
}

TEST_CASE("later_term_keeps_a_hold_that_an_earlier_term_failed_to_release") {
    Terms cluster(setup_with_releases(3));
    for (const ReplicaId id : {veteran, second, third}) cluster.deploy(id, new_release, 1);
    cluster.run_for(5s);
    cluster.hand_to(veteran);
    cluster.run_for(1s);
    cluster.disturb(Step::isolate, veteran, 3s);
    cluster.disturb(Step::release_version, veteran, 300ms);
    cluster.await_successor();
    cluster.hand_to(veteran);
    cluster.run_for(3s);
    CHECK(cluster.status(veteran).node_version == 1);
    // The lost entry must not block the same entry in this term.
    cluster.disturb(Step::release_version, veteran, 1s);
    cluster.await([&] { return cluster.status(veteran).node_version == 2; }, 1s);
}

TEST_CASE("later_term_resumes_no_request_that_has_timed_out") {
    for (const Call::Kind kind : {Call::remove, Call::transfer}) {
        Terms cluster;
        cluster.disturb(Step::isolate, veteran, 3s);
        cluster.administer(veteran, kind, third, 300ms);
        cluster.await_successor();
        cluster.hand_to(veteran);
        cluster.run_for(3s);
        CHECK(cluster.leader() == veteran);
        CHECK(cluster.member(third));
        // Nor is the earlier request in the way.
        cluster.administer(veteran, kind, second, 1s);
        cluster.await(
            [&] {
                return kind == Call::remove ? !cluster.member(second) : cluster.leader() == second;
            },
            1s);
    }
}

TEST_CASE("later_term_resumes_no_promotion_of_a_learner") {
    Terms cluster;
    const ReplicaId learner{4};
    cluster.add(learner, /*as_learner=*/true);
    cluster.run_for(3s);
    cluster.disturb(Step::isolate, learner, 1s);
    cluster.disturb(Step::submit, veteran, 1s);
    cluster.run_for(50ms);
    cluster.administer(veteran, Call::add, learner, 100ms);
    cluster.run_for(150ms);
    cluster.administer(second, Call::transfer, second, 1s);
    cluster.await([&] { return cluster.leader() == second; }, 1s);
    REQUIRE(cluster.member(learner).value().learner);
    bool is_removed = false;
    SUBCASE("removed") { is_removed = true; }
    SUBCASE("still a learner") { is_removed = false; }
    if (is_removed) cluster.administer(second, Call::remove, learner, 1s);
    cluster.run_for(300ms);
    cluster.hand_to(veteran);
    cluster.run_for(5s);
    CHECK((is_removed ? !cluster.member(learner) : cluster.member(learner).value().learner));
}

TEST_CASE("later_term_counts_the_silence_of_a_member_anew") {
    Setup setup = default_setup();
    setup.uses_auto_join = setup.uses_init = true;
    Terms cluster(setup);
    cluster.claim_address_of(third);
    cluster.run_for(10s);
    cluster.hand_to(second);
    cluster.disturb(Step::pause, third, 2500ms);
    cluster.run_for(100ms);
    cluster.hand_to(veteran);
    cluster.run_for(5s);
    CHECK(cluster.member(third));
}

TEST_CASE("later_term_is_not_chosen_by_the_operator_of_an_earlier_term") {
    Terms cluster(setup_with_priorities());
    cluster.run_for(70s);
    REQUIRE(cluster.leader() == veteran);
    cluster.disturb(Step::isolate, veteran, 3s);
    cluster.await_successor();
    cluster.elect_veteran();
    // The health that the veteran saw in its earlier term does not count either.
    const Time elected = cluster.now();
    cluster.await([&] { return cluster.leader() == third; }, 80s);
    CHECK(cluster.now() - elected >= 5s);
}

TEST_CASE("later_term_watches_the_health_of_a_preferred_replica_anew") {
    Terms cluster(setup_with_priorities());
    cluster.run_for(70s);
    // The veteran alone has the last entry, and so it wins the next election.
    cluster.disturb(Step::kill, second, 1h);
    cluster.disturb(Step::isolate, veteran, 2s);
    cluster.disturb(Step::submit, veteran, 10s);
    cluster.await([&] { return cluster.leader() == ReplicaId{}; }, 2s);
    cluster.await([&] { return cluster.leader() == veteran; }, 10s);
    const Time elected = cluster.now();
    cluster.await([&] { return cluster.leader() == third; }, 15s);
    CHECK(cluster.now() - elected >= 5s);
}
