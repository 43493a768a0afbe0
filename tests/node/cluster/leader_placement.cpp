// The rule of priorities alone, in virtual time, and what it says on the wire.
//
// Group: node
#include "little_raft/node/cluster/leader_placement.hpp"

#include "little_raft/node/transport/handshake.hpp"
#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;
using node::detail::LeaderPlacement;
using node::detail::PlacementNotice;

/// Replica 1 leads two voters, and commits entries all the time.
struct PlacingLeader {
    explicit PlacingLeader(std::uint64_t priority = 0)
        : rule(status, priority, {},
               {[this](const auto& event) { log.emplace_back(event.text); }}) {
        status.id = {1};
        status.commit_index = {1'000'000};
        for (std::uint64_t id = 1; id <= 3; ++id)
            status.progress.push_back({.id = {id}, .votes = true});
        elect(1);
    }

    void hear(std::uint64_t id, std::uint64_t priority,
              PlacementNotice::Condition condition = PlacementNotice::ready) {
        rule.hear({id}, PlacementNotice{priority, condition}, now);
    }
    void elect(std::uint64_t id) {
        ++status.term.value;
        status.leader = ReplicaId{id};
    }

    /// Ends at the first transfer, and returns its target. 0: there was none.
    std::uint64_t run_for(Duration time) {
        for (const Time end = now + time; now < end;) {
            now += LeaderPlacement::check_interval;
            status.commit_index = status.commit_index + entries_per_check;
            if (applies) status.last_applied = {status.commit_index.value - 1};
            for (Progress& peer : status.progress) {
                peer.match_index = {status.commit_index.value - checks_behind * entries_per_check};
                if (followers_respond) peer.responded = now;
            }
            if (const auto target = rule.check(facts, now)) return target->value;
        }
        return 0;
    }
    PlacementNotice::Condition condition_after(Duration time) {
        run_for(time);
        return rule.notice().condition;
    }

    auto count_logged(std::string_view words) const {
        return std::count_if(log.begin(), log.end(), [words](const std::string& line) {
            return line.find(words) != line.npos;
        });
    }

    static constexpr std::uint64_t entries_per_check = 1000;
    std::vector<std::string> log;
    Status status;
    LeaderPlacement rule;
    node::detail::PlacementFacts facts;
    Time now = Time{} + 1h;
    std::uint64_t checks_behind = 0;
    bool followers_respond = true, applies = true;
};

TEST_CASE("placement_rests_without_priorities") {
    PlacingLeader leader;
    leader.rule.hear({2}, std::nullopt, leader.now);
    leader.hear(3, 0);
    leader.rule.on_manual_transfer({2}, leader.now);
    leader.rule.on_giving_way(leader.now);
    CHECK_FALSE(leader.rule.is_due(leader.now));
    leader.hear(3, 1);
    CHECK(leader.rule.is_due(leader.now));
}

TEST_CASE("placement_chooses_the_highest_steady_voter") {
    PlacingLeader leader(1);
    leader.hear(2, 1);
    CHECK(leader.run_for(60s) == 0);
    leader.hear(2, 2, PlacementNotice::unfit);
    leader.hear(2, 2);
    CHECK(leader.run_for(1s) == 0);
    leader.hear(3, 3);
    CHECK(leader.run_for(5s) == 0);
    SUBCASE("which it waits for") { CHECK(leader.run_for(1s) == 3); }
    SUBCASE("but not for long") {
        leader.hear(3, 3, PlacementNotice::unfit);
        leader.hear(3, 3);
        CHECK(leader.run_for(4s) == 2);
    }
}

TEST_CASE("placement_passes_over_unhealthy_voters") {
    PlacingLeader leader;
    leader.hear(2, 1);
    SUBCASE("unfit") { leader.hear(2, 1, PlacementNotice::unfit); }
    SUBCASE("loading") { leader.hear(2, 1, PlacementNotice::busy); }
    SUBCASE("of an earlier program") { leader.rule.hear({2}, std::nullopt, leader.now); }
    SUBCASE("silent") { leader.followers_respond = false; }
    SUBCASE("a second behind") { leader.checks_behind = 10; }
    SUBCASE("a learner") { leader.status.progress[1].votes = false; }
    SUBCASE("without its disk") { leader.status.progress[1].lost = true; }
    SUBCASE("in a joint membership") { leader.facts.forbids_transfer = true; }
    CHECK(leader.run_for(60s) == 0);
}

TEST_CASE("placement_accepts_a_voter_that_keeps_pace") {
    PlacingLeader leader;
    leader.checks_behind = 4;
    leader.hear(2, 1);
    CHECK(leader.run_for(4s) == 0);
    leader.hear(2, 1, PlacementNotice::busy);
    CHECK(leader.run_for(2s) == 0);
    leader.hear(2, 1);
    CHECK(leader.run_for(100ms) == 2);
}

TEST_CASE("placement_counts_health_anew_in_each_term") {
    PlacingLeader leader;
    leader.hear(2, 1);
    CHECK(leader.run_for(4s) == 0);
    leader.elect(1);
    CHECK(leader.run_for(4s) == 0);
    CHECK(leader.run_for(2s) == 2);
}

TEST_CASE("placement_waits_briefly_for_an_operators_request") {
    PlacingLeader leader;
    leader.hear(2, 1);
    leader.facts.has_requests = true;
    CHECK(leader.run_for(9s) == 0);
    CHECK(leader.run_for(1s) == 2);
}

TEST_CASE("placement_backs_off_from_one_voter_only") {
    PlacingLeader leader;
    leader.hear(2, 2);
    leader.hear(3, 1);
    CHECK(leader.run_for(6s) == 2);
    CHECK(leader.rule.rank_as_successor({2}, leader.now) == 0);
    CHECK(leader.rule.rank_as_successor({3}, leader.now) == 1);
    CHECK(leader.run_for(3s) == 3);
    CHECK(leader.run_for(58s) == 0);
    CHECK(leader.run_for(3s) == 2);
}

TEST_CASE("placement_backoff_reaches_the_next_leader_and_ends") {
    PlacingLeader earlier, later;
    earlier.hear(2, 1);
    REQUIRE(earlier.run_for(6s) == 2);
    earlier.elect(3);
    later.hear(2, 1);
    int seconds = 0;
    for (; seconds < 100; ++seconds) {
        later.rule.hear({3}, earlier.rule.notice(), later.now + 300ms);
        if (later.run_for(1s) != 0) break;
        earlier.run_for(1s);
        earlier.rule.hear({3}, later.rule.notice(), earlier.now + 300ms);
    }
    CHECK(seconds >= 60);
    CHECK(seconds <= 63);
}

TEST_CASE("placement_is_suspended_for_the_term_of_a_manual_transfer") {
    PlacingLeader leader;
    leader.rule.hear({2}, PlacementNotice{1, PlacementNotice::ready, {1}, {1}}, leader.now);
    leader.elect(1);
    CHECK(leader.run_for(1h) == 0);
    leader.elect(1);
    CHECK(leader.run_for(6s) == 2);
}

TEST_CASE("placement_is_suspended_by_a_transfer_to_the_leader") {
    PlacingLeader leader;
    SUBCASE("that knows a priority") { leader.hear(2, 1); }
    SUBCASE("that knows no priority yet") {}
    leader.rule.on_manual_transfer({1}, leader.now);
    leader.hear(2, 1);
    CHECK(leader.run_for(60s) == 0);
    CHECK(leader.count_logged("priorities are suspended") == 1);
    leader.elect(1);
    CHECK(leader.run_for(6s) == 2);
}

TEST_CASE("placement_is_suspended_before_any_priority_is_known") {
    PlacingLeader earlier, later;
    earlier.rule.on_manual_transfer({2}, earlier.now);
    later.status.id = {2};
    later.rule.hear({1}, earlier.rule.notice(), later.now);
    later.elect(2);
    CHECK_FALSE(later.rule.is_due(later.now));
    later.rule.hear({1}, std::nullopt, later.now);  // The earlier leader has restarted.
    later.hear(3, 1);
    CHECK(later.run_for(60s) == 0);
}

TEST_CASE("placement_rests_again_after_a_manual_transfer_that_failed") {
    PlacingLeader leader;
    leader.rule.on_manual_transfer({3}, leader.now);
    CHECK(leader.rule.is_due(leader.now + 3s));
    leader.run_for(3s);
    CHECK(leader.rule.notice().chosen == ReplicaId{});
    CHECK_FALSE(leader.rule.is_due(leader.now + 1h));
}

TEST_CASE("placement_needs_a_target_with_as_many_connections") {
    PlacingLeader leader(1);
    leader.facts.connected_voters = 3;
    PlacementNotice notice{
        .priority = 2, .condition = PlacementNotice::ready, .connected_voters = 2};
    leader.rule.hear({2}, notice, leader.now);
    CHECK(leader.run_for(120s) == 0);
    CHECK(leader.rule.rank_as_successor({2}, leader.now) == 0);
    CHECK(leader.rule.notice().connected_voters == 3);
    SUBCASE("the target gains a connection") { notice.connected_voters = 3; }
    SUBCASE("the leader loses a connection") { leader.facts.connected_voters = 2; }
    leader.rule.hear({2}, notice, leader.now);
    CHECK(leader.run_for(1s) == 2);
}

TEST_CASE("placement_warns_of_a_target_that_has_not_taken_over") {
    PlacingLeader leader;
    leader.hear(2, 1);
    REQUIRE(leader.run_for(6s) == 2);
    SUBCASE("in the same term") {}
    SUBCASE("because another replica has won") { leader.elect(3); }
    SUBCASE("but not if it has") { leader.elect(2); }
    leader.run_for(10s);
    CHECK(leader.count_logged("has not taken over") ==
          (leader.status.leader == ReplicaId{2} ? 0 : 1));
}

TEST_CASE("placement_logs_each_backoff_that_holds_a_transfer_back") {
    PlacingLeader leader;
    leader.hear(2, 1);
    for (int round = 0; round < 2; ++round) {
        REQUIRE(leader.run_for(30s) == 2);
        leader.hear(2, 1, PlacementNotice::unfit);
        leader.run_for(10s);
        CHECK(leader.count_logged("waits for its backoff") == round);
        leader.hear(2, 1);
        CHECK(leader.run_for(30s) == 0);
        CHECK(leader.count_logged("waits for its backoff") == round + 1);
    }
}

TEST_CASE("placement_forgets_a_manual_transfer_that_failed") {
    PlacingLeader leader(1);
    leader.rule.on_manual_transfer({3}, leader.now);
    CHECK(leader.rule.notice().chosen == ReplicaId{3});
    leader.run_for(3s);
    CHECK(leader.rule.notice().chosen == ReplicaId{});
}

TEST_CASE("placement_announces_a_sick_replica_as_unfit") {
    PlacingLeader replica(1);
    CHECK(replica.rule.notice().condition == PlacementNotice::unfit);
    CHECK(replica.condition_after(1s) == PlacementNotice::ready);
    bool has_given_way = false;
    SUBCASE("that stops") { replica.facts.can_lead = false; }
    SUBCASE("whose machine lags") { replica.applies = false; }
    SUBCASE("whose disk is slow") { replica.facts.sync_wait = 1s; }
    SUBCASE("that has stepped down for its disk") {
        replica.facts.sync_wait = 2s;
        replica.run_for(1s);
        replica.status.leader.reset();
        has_given_way = true;
    }
    SUBCASE("that has handed over for its snapshots") {
        replica.rule.on_giving_way(replica.now);
        has_given_way = true;
    }
    CHECK(replica.condition_after(1s) == PlacementNotice::unfit);
    replica.facts = {};
    replica.applies = true;
    CHECK((replica.condition_after(58s) == PlacementNotice::unfit) == has_given_way);
    CHECK(replica.rule.notice().backoffs.empty() != has_given_way);
    CHECK(replica.condition_after(2s) == PlacementNotice::ready);
}

TEST_CASE("placement_yields_one_campaign_to_a_preferred_voter") {
    PlacingLeader replica;
    auto yields = [&](bool is_connected = true) {
        return replica.rule.yields_first_campaign([=](ReplicaId) { return is_connected; });
    };
    replica.elect(2);
    replica.hear(2, 1);
    CHECK_FALSE(yields());
    replica.hear(3, 1);
    CHECK(yields());
    CHECK_FALSE(yields(/*is_connected=*/false));
    replica.status.leader.reset();
    CHECK_FALSE(yields());
}

TEST_CASE("placement_notice_follows_the_fields_of_earlier_versions") {
    using node::Introduction;
    PlacementNotice notice{1000, PlacementNotice::busy, {3}, {7}, {{{2}, {6}, 61}}, 5};
    const std::string text = Introduction{.placement = notice}.text();
    CHECK(text.starts_with(Introduction{}.text()));
    CHECK(Introduction::parse(text).value().placement == notice);
    CHECK_FALSE(Introduction::parse(text).value().you_acknowledged);
    CHECK_FALSE(Introduction::parse(Introduction{}.text()).value().placement);
    CHECK_FALSE(Introduction::parse(text.substr(0, text.size() - 1)));
    notice.priority = 1001;
    CHECK_FALSE(Introduction::parse(Introduction{.placement = notice}.text()));
}

TEST_CASE("placement_of_real_nodes") {
    using node_tests::Length;
    NodeTestCluster<Length> cluster(node_tests::cluster_of(
        3, [](std::size_t index, NodeOptions& options) { options.priority = index == 0 ? 7 : 0; }));
    cluster.delay(2, 75ms);
    cluster.kill(0);
    CHECK(cluster[cluster.leader()].submit("word").get() == 4);
    cluster.restart(0);
    // On a busy machine the first transfer may fail, and the next comes a minute later.
    auto leads = [&] { return cluster[0].status().raft.role == Role::leader; };
    CHECK((node_tests::eventually(leads) || node_tests::eventually(leads)));
    CHECK(cluster[0].submit("more").get() == 8);
}

}  // namespace
