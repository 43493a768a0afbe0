// The rule of priorities in virtual time: when it looks, whom it counts as healthy, how long it
// waits, what it remembers of transfers, and what it says on the wire.
#include "little_raft/node/cluster/leadership/leader_placement.hpp"

#include "little_raft/node/transport/handshake.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;
using Notice = PlacementNotice;

/// Replica 1 leads three voters in term 1. By default an attempt takes 2 s.
struct Placing {
    explicit Placing(std::uint64_t priority = 0, ElectionTimeoutRange timeouts = {})
        : rule(status, priority, timeouts, log.logger()) {}

    void hear(std::uint64_t id, std::uint64_t priority,
              Notice::Condition condition = Notice::ready) {
        rule.hear({id}, Notice{priority, condition}, now);
    }
    void elect(std::uint64_t id) {
        ++status.term.value;
        status.leader = ReplicaId{id};
    }
    /// Returns the target of a transfer, or 0.
    std::uint64_t check(Duration later = {}) {
        now += later;
        for (Progress& peer : status.progress) peer.responded = now - silence;
        return rule.check(facts, now).value_or(ReplicaId{}).value;
    }
    std::uint64_t check_when_steady() {
        CHECK(check() == 0);
        return check(5s);
    }
    /// Commits entries all the time. Ends at the first transfer, and returns its target or 0.
    std::uint64_t run_for(Duration time) {
        constexpr std::uint64_t entries_per_check = 1000;
        for (const Time end = now + time; now < end;) {
            const std::uint64_t committed = status.commit_index.value += entries_per_check;
            if (applies) status.last_applied = {committed - 1};
            for (Progress& peer : status.progress)
                peer.match_index = {committed -
                                    std::min(committed, checks_behind * entries_per_check)};
            if (const std::uint64_t target = check(LeaderPlacement::check_interval)) return target;
        }
        return 0;
    }
    Notice::Condition condition_after(Duration time) {
        run_for(time);
        return rule.notice().condition;
    }
    bool is_unfit_after(Duration later) {
        check(later);
        return rule.notice().condition == Notice::unfit;
    }
    std::uint64_t rank(std::uint64_t id) const { return rule.rank_as_successor({id}, now); }
    std::uint64_t announced_wait(std::uint64_t id) const {
        for (const Notice::Backoff& backoff : rule.notice().backoffs)
            if (backoff.id.value == id) return backoff.seconds_left;
        return 0;
    }

    Status status = status_with_leader(1);
    RecordedLog log;
    LeaderPlacement rule;
    PlacementFacts facts;
    Time now = Time(1h);
    Duration silence = {};            ///< Since the followers have responded.
    std::uint64_t checks_behind = 0;  ///< The followers' lag in run_for().
    bool applies = true;              ///< In run_for().
};

}  // namespace

// ----- Under a steady load -----------------------------------------------------------------------

TEST_CASE("placement_rests_without_priorities") {
    Placing leader;
    leader.rule.hear({2}, std::nullopt, leader.now);
    leader.hear(3, 0);
    leader.rule.on_manual_transfer({2}, leader.now);
    leader.rule.on_giving_way(leader.now);
    CHECK_FALSE(leader.rule.is_due(leader.now));
    leader.hear(3, 1);
    CHECK(leader.rule.is_due(leader.now));
}

TEST_CASE("placement_chooses_the_highest_steady_voter") {
    Placing leader(1);
    leader.hear(2, 1);
    CHECK(leader.run_for(60s) == 0);
    leader.hear(2, 2, Notice::unfit);
    leader.hear(2, 2);
    CHECK(leader.run_for(1s) == 0);
    leader.hear(3, 3);
    CHECK(leader.run_for(5s) == 0);
    SUBCASE("which it waits for") { CHECK(leader.run_for(1s) == 3); }
    SUBCASE("but not for long") {
        leader.hear(3, 3, Notice::unfit);
        leader.hear(3, 3);
        CHECK(leader.run_for(4s) == 2);
    }
}

TEST_CASE("placement_passes_over_unhealthy_voters") {
    Placing leader;
    leader.hear(2, 1);
    SUBCASE("unfit") { leader.hear(2, 1, Notice::unfit); }
    SUBCASE("loading") { leader.hear(2, 1, Notice::busy); }
    SUBCASE("of an earlier program") { leader.rule.hear({2}, std::nullopt, leader.now); }
    SUBCASE("silent") { leader.silence = 1min; }
    SUBCASE("a second behind") { leader.checks_behind = 10; }
    SUBCASE("a learner") { leader.status.progress[1].votes = false; }
    SUBCASE("without its disk") { leader.status.progress[1].lost = true; }
    SUBCASE("in a joint membership") { leader.facts.forbids_transfer = true; }
    CHECK(leader.run_for(60s) == 0);
}

TEST_CASE("placement_accepts_a_voter_that_keeps_pace") {
    Placing leader;
    leader.checks_behind = 4;
    leader.hear(2, 1);
    CHECK(leader.run_for(4s) == 0);
    leader.hear(2, 1, Notice::busy);
    CHECK(leader.run_for(2s) == 0);
    leader.hear(2, 1);
    CHECK(leader.run_for(LeaderPlacement::check_interval) == 2);
}

TEST_CASE("placement_counts_health_anew_in_each_term") {
    Placing leader;
    leader.hear(2, 1);
    CHECK(leader.run_for(4s) == 0);
    leader.elect(1);
    CHECK(leader.run_for(4s) == 0);
    CHECK(leader.run_for(2s) == 2);
}

TEST_CASE("placement_waits_briefly_for_an_operators_request") {
    Placing leader;
    leader.hear(2, 1);
    leader.facts.has_requests = true;
    CHECK(leader.run_for(9s) == 0);
    CHECK(leader.run_for(1s) == 2);
}

TEST_CASE("placement_backs_off_from_one_voter_only") {
    Placing leader;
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
    Placing earlier, later;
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
    Placing leader;
    leader.rule.hear({2}, Notice{1, Notice::ready, {1}, {1}}, leader.now);
    leader.elect(1);
    CHECK(leader.run_for(1h) == 0);
    leader.elect(1);
    CHECK(leader.run_for(6s) == 2);
}

TEST_CASE("placement_is_suspended_by_a_transfer_to_the_leader") {
    Placing leader;
    SUBCASE("that knows a priority") { leader.hear(2, 1); }
    SUBCASE("that knows no priority yet") {}
    leader.rule.on_manual_transfer({1}, leader.now);
    leader.hear(2, 1);
    CHECK(leader.run_for(60s) == 0);
    CHECK(leader.log.count("priorities are suspended") == 1);
    leader.elect(1);
    CHECK(leader.run_for(6s) == 2);
}

TEST_CASE("placement_is_suspended_before_any_priority_is_known") {
    Placing earlier, later;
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
    Placing leader;
    leader.rule.on_manual_transfer({3}, leader.now);
    CHECK(leader.rule.is_due(leader.now + 3s));
    leader.run_for(3s);
    CHECK(leader.rule.notice().chosen == ReplicaId{});
    CHECK_FALSE(leader.rule.is_due(leader.now + 1h));
}

TEST_CASE("placement_needs_a_target_with_as_many_connections") {
    Placing leader(1);
    leader.facts.connected_voters = 3;
    Notice notice{.priority = 2, .condition = Notice::ready, .connected_voters = 2};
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
    Placing leader;
    leader.hear(2, 1);
    REQUIRE(leader.run_for(6s) == 2);
    SUBCASE("in the same term") {}
    SUBCASE("because another replica has won") { leader.elect(3); }
    SUBCASE("but not if it has") { leader.elect(2); }
    leader.run_for(10s);
    CHECK(leader.log.count("did not take over") == (leader.status.leader == ReplicaId{2} ? 0 : 1));
}

TEST_CASE("placement_logs_each_backoff_that_holds_a_transfer_back") {
    Placing leader;
    leader.hear(2, 1);
    for (int round = 0; round < 2; ++round) {
        REQUIRE(leader.run_for(30s) == 2);
        leader.hear(2, 1, Notice::unfit);
        leader.run_for(10s);
        CHECK(leader.log.count("is delayed by its backoff") == round);
        leader.hear(2, 1);
        CHECK(leader.run_for(30s) == 0);
        CHECK(leader.log.count("is delayed by its backoff") == round + 1);
    }
}

TEST_CASE("placement_forgets_a_manual_transfer_that_failed") {
    Placing leader(1);
    leader.rule.on_manual_transfer({3}, leader.now);
    CHECK(leader.rule.notice().chosen == ReplicaId{3});
    leader.run_for(3s);
    CHECK(leader.rule.notice().chosen == ReplicaId{});
}

TEST_CASE("placement_announces_a_sick_replica_as_unfit") {
    Placing replica(1);
    CHECK(replica.rule.notice().condition == Notice::unfit);
    CHECK(replica.condition_after(1s) == Notice::ready);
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
    CHECK(replica.condition_after(1s) == Notice::unfit);
    replica.facts = {};
    replica.applies = true;
    CHECK((replica.condition_after(58s) == Notice::unfit) == has_given_way);
    CHECK(replica.rule.notice().backoffs.empty() != has_given_way);
    CHECK(replica.condition_after(2s) == Notice::ready);
}

TEST_CASE("placement_yields_one_campaign_to_a_preferred_voter") {
    Placing replica;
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

TEST_CASE("placement_notice_travels_in_the_introduction") {
    Notice notice{1000, Notice::busy, {3}, {7}, {{{2}, {6}, 61}}, 5};
    const std::string text = Introduction{.placement = notice}.text();
    CHECK(Introduction::parse(text).value().placement == notice);
    CHECK_FALSE(Introduction::parse(text).value().you_acknowledged);
    CHECK_FALSE(Introduction::parse(Introduction{}.text()).value().placement);
    CHECK_FALSE(Introduction::parse(text.substr(0, text.size() - 1)));
    notice.priority = 1001;
    CHECK_FALSE(Introduction::parse(Introduction{.placement = notice}.text()));
}

// ----- At the limits, look by look ---------------------------------------------------------------

TEST_CASE("placement_looks_at_intervals_and_after_each_decision") {
    Placing leader(1);
    CHECK(leader.rule.is_due(leader.now));
    leader.check();
    CHECK(!leader.rule.is_due(leader.now + LeaderPlacement::check_interval - 1ms));
    CHECK(leader.rule.is_due(leader.now + LeaderPlacement::check_interval));
    SUBCASE("on request") { leader.rule.check_soon(); }
    SUBCASE("a manual transfer") { leader.rule.on_manual_transfer({2}, leader.now); }
    SUBCASE("a manual transfer to itself") { leader.rule.on_manual_transfer({1}, leader.now); }
    SUBCASE("it gives way") { leader.rule.on_giving_way(leader.now); }
    CHECK(leader.rule.is_due(leader.now));
}

TEST_CASE("placement_without_priorities_looks_only_at_the_end_of_an_attempt") {
    Placing leader(0, {1s, 3s});
    leader.rule.on_manual_transfer({1}, leader.now);
    CHECK(!leader.rule.is_due(leader.now + 1h));
    CHECK(leader.rule.notice().chosen.value == 0);
    leader.rule.on_giving_way(leader.now);
    leader.rule.on_manual_transfer({2}, leader.now);
    CHECK(!leader.rule.is_due(leader.now + 5999ms));
    CHECK(leader.rule.is_due(leader.now + 6s));
    leader.facts.connected_voters = 3;
    leader.check(6s);
    CHECK((leader.rule.notice() == Notice{}));
    CHECK(leader.log.lines.empty());
}

TEST_CASE("placement_passes_on_a_backoff_without_knowing_a_priority") {
    Placing replica;
    replica.rule.hear({2}, Notice{.backoffs = {{{3}, {1}, 0}}}, replica.now);
    CHECK(!replica.rule.is_due(replica.now));
    replica.rule.hear({2}, Notice{.backoffs = {{{3}, {2}, 30}, {{2}, {1}, 0}}}, replica.now);
    replica.hear(2, 0);
    CHECK(replica.rule.is_due(replica.now));
    replica.check(10s);
    CHECK(replica.announced_wait(3) == 20);
}

TEST_CASE("placement_takes_backoffs_only_from_members") {
    Placing leader;
    const Notice notice{.backoffs = {{{2}, {1}, 60}}};
    leader.hear(2, 1);
    leader.rule.hear({4}, notice, leader.now);
    SUBCASE("a removed replica") { CHECK(leader.check_when_steady() == 2); }
    SUBCASE("a replica that has become a learner") {
        leader.status.progress.push_back({.id = {4}});
        leader.rule.hear({4}, notice, leader.now);
        CHECK(leader.check_when_steady() == 0);
    }
}

TEST_CASE("placement_needs_five_seconds_of_unbroken_health") {
    Placing leader;
    leader.hear(2, 1);
    leader.check();
    leader.check(1s);
    Duration left = 5s;
    SUBCASE("a busy state is no break") {
        leader.hear(2, 1, Notice::busy);
        left = 4s;
    }
    SUBCASE("unfit between two looks") { leader.hear(2, 1, Notice::unfit); }
    SUBCASE("an earlier program in between") { leader.rule.hear({2}, std::nullopt, leader.now); }
    SUBCASE("silent at one look") {
        leader.silence = 1s;
        leader.check();
        leader.silence = {};
    }
    leader.hear(2, 1);
    CHECK(leader.check() == 0);
    CHECK(leader.check(left - 1ms) == 0);
    CHECK(leader.check(1ms) == 2);
}

TEST_CASE("placement_tolerates_the_lag_of_an_election_timeout_or_half_a_second") {
    const std::pair<Duration, Duration> limits[] = {{100ms, 500ms}, {2s, 2s}};
    for (const auto& limit : limits) {
        for (const bool is_over : {false, true}) {
            const ElectionTimeoutRange timeouts{limit.first, 2 * limit.first};
            const Duration lag = limit.second + (is_over ? 1ms : 0ms);
            Placing syncing(1, timeouts), applying(1, timeouts);
            syncing.facts.sync_wait = lag;
            CHECK(syncing.is_unfit_after(0s) == is_over);
            syncing.elect(2);
            syncing.check();
            CHECK((syncing.announced_wait(1) > 0) == is_over);

            applying.status.commit_index = {10};
            applying.check();
            CHECK(applying.is_unfit_after(lag) == is_over);
            applying.status.last_applied = {10};
            CHECK(!applying.is_unfit_after(0s));

            Placing waiting(0, timeouts), replicating(0, timeouts);
            waiting.hear(2, 7);
            waiting.silence = lag;
            waiting.check();
            CHECK(waiting.rank(2) == (is_over ? 0u : 7u));

            replicating.hear(2, 7);
            replicating.status.commit_index = {10};
            replicating.status.progress[1].next_index = {11};
            replicating.check();
            replicating.check(lag);
            CHECK(replicating.rank(2) == (is_over ? 0u : 7u));
        }
    }
}

TEST_CASE("placement_announces_a_replica_as_fit_once_it_has_known_a_leader") {
    Placing replica(1);
    replica.status.leader.reset();
    CHECK(replica.is_unfit_after(1s));
    replica.elect(2);
    CHECK(!replica.is_unfit_after(1s));
    replica.status.leader.reset();
    replica.facts.is_state_busy = true;
    replica.check();
    CHECK(replica.rule.notice().condition == Notice::busy);
    replica.facts.can_lead = false;
    CHECK(replica.is_unfit_after(0s));
}

TEST_CASE("placement_blames_the_disk_only_for_a_leadership_that_ends_soon_after") {
    const auto wait_after = [](std::uint64_t first_leader, std::uint64_t next, Duration later) {
        Placing replica(1);
        replica.elect(first_leader);
        replica.facts.sync_wait = 1s;
        replica.check();
        replica.facts.sync_wait = {};
        if (next != first_leader) replica.elect(next);
        replica.check(later);
        return replica.announced_wait(1);
    };
    CHECK(wait_after(1, 2, 4999ms) == 62);
    CHECK(wait_after(1, 2, 5s) == 0);
    CHECK(wait_after(1, 1, 1s) == 0);
    CHECK(wait_after(2, 1, 1s) == 0);
    CHECK(wait_after(2, 3, 1s) == 0);
}

TEST_CASE("placement_keeps_a_leader_that_gave_way_unfit_for_a_minute") {
    Placing leader(1);
    leader.rule.on_giving_way(leader.now);
    CHECK(leader.is_unfit_after(1min - 1ms));
    CHECK(!leader.is_unfit_after(1ms));
}

TEST_CASE("placement_takes_the_highest_priority_above_its_own") {
    struct Row {
        std::uint64_t own, second, third, target;
    };
    for (const Row& row :
         {Row{1, 3, 2, 2}, {1, 2, 3, 3}, {1, 2, 2, 2}, {2, 2, 1, 0}, {3, 1, 2, 0}}) {
        Placing leader(row.own);
        leader.hear(2, row.second);
        leader.hear(3, row.third);
        CHECK(leader.check_when_steady() == row.target);
    }
}

TEST_CASE("placement_transfers_only_from_a_voting_leader_to_a_member") {
    Placing replica;
    replica.hear(2, 1);
    SUBCASE("a follower") {
        replica.elect(3);
        replica.check();
        CHECK(replica.rank(2) == 0);
    }
    SUBCASE("a leader that has no vote") { replica.status.progress[0].votes = false; }
    SUBCASE("a leader that was removed") {
        replica.status.progress.erase(replica.status.progress.begin());
    }
    SUBCASE("a target that was removed") {
        replica.status.progress.erase(replica.status.progress.begin() + 1);
    }
    CHECK(replica.check_when_steady() == 0);
    CHECK(replica.rank(9) == 0);
}

TEST_CASE("placement_defers_each_transfer_for_four_seconds") {
    Placing leader;
    leader.hear(2, 2);
    leader.facts.has_requests = true;
    CHECK(leader.check_when_steady() == 0);
    std::uint64_t target = 2;
    SUBCASE("the first") {}
    SUBCASE("after a time without a preferred voter") {
        leader.hear(2, 0);
        leader.check(10s);
        leader.hear(2, 2);
        CHECK(leader.check() == 0);
    }
    SUBCASE("in a later term") {
        leader.elect(1);
        CHECK(leader.check_when_steady() == 0);
    }
    SUBCASE("after an attempt") {
        leader.hear(3, 1);
        leader.check();
        CHECK(leader.check(5s) == 2);
        CHECK(leader.check(2s) == 0);
        target = 3;
    }
    leader.hear(target, 2, Notice::busy);  // That does not begin the time anew.
    CHECK(leader.check(1s) == 0);
    leader.hear(target, 2);
    CHECK(leader.check(2999ms) == 0);
    CHECK(leader.check(1ms) == target);
}

TEST_CASE("placement_waits_for_a_better_voter_only_if_that_is_healthy") {
    for (const Notice::Condition condition : {Notice::busy, Notice::unfit}) {
        Placing leader;
        leader.hear(2, 9, condition);
        leader.hear(3, 1);
        CHECK(leader.check_when_steady() == (condition == Notice::busy ? 0u : 3u));
        CHECK(leader.rank(2) == 0);
    }
}

TEST_CASE("placement_makes_one_attempt_at_a_time") {
    Placing leader;
    leader.hear(2, 2);
    leader.hear(3, 1);
    CHECK(leader.check_when_steady() == 2);
    CHECK(leader.announced_wait(2) == 62);
    CHECK(leader.rule.notice().backoffs.at(0).term.value == 1);
    CHECK(leader.rule.notice().chosen.value == 0);
    CHECK(leader.check(1999ms) == 0);
    CHECK(leader.check(1ms) == 3);
}

TEST_CASE("placement_does_not_disturb_or_punish_a_manual_transfer") {
    Placing leader;
    leader.hear(2, 1);
    leader.check();
    leader.now += 5s;
    leader.rule.on_manual_transfer({2}, leader.now);
    CHECK(leader.check(1999ms) == 0);
    CHECK(leader.rule.notice().chosen.value == 2);
    CHECK(leader.rule.notice().chosen_in.value == 1);
    CHECK(leader.check(1ms) == 2);
    CHECK(leader.rule.notice().chosen.value == 0);
    CHECK(leader.rule.notice().chosen_in.value == 0);
    CHECK(leader.log.count("did not take over") == 0);
}

TEST_CASE("placement_goes_on_naming_an_operators_choice_in_the_next_term") {
    Placing earlier;
    earlier.rule.on_manual_transfer({2}, earlier.now);
    earlier.elect(2);
    earlier.check();
    CHECK(!earlier.rule.is_due(earlier.now + 1h));
    CHECK(earlier.rule.notice().chosen.value == 2);
    CHECK(earlier.rule.notice().chosen_in.value == 1);
}

TEST_CASE("placement_is_suspended_only_for_the_chosen_leader_of_the_next_term") {
    struct Row {
        std::uint64_t chosen, chosen_in;
        bool suspends;
    };
    for (const Row& row : {Row{1, 4, true}, {3, 4, false}, {1, 3, false}, {1, 5, false}}) {
        Placing leader;
        leader.status.term = {5};
        leader.rule.hear({2}, Notice{1, Notice::ready, {row.chosen}, {row.chosen_in}}, leader.now);
        CHECK(leader.check_when_steady() == (row.suspends ? 0u : 2u));
        CHECK(leader.log.count("are suspended") == (row.suspends ? 1 : 0));
    }
    Placing loser(1);
    loser.rule.hear({2}, Notice{2, Notice::ready, {1}, {1}}, loser.now);
    loser.elect(3);
    loser.check();
    CHECK(loser.log.count("are suspended") == 0);
}

TEST_CASE("placement_ends_the_backoff_of_a_sound_leader_that_has_handed_over") {
    const auto own_wait = [](std::uint64_t priority, std::uint64_t winner, bool is_sick) {
        Placing leader(priority);
        leader.rule.hear({3}, Notice{.backoffs = {{{1}, {1}, 62}}}, leader.now);
        if (is_sick) leader.rule.on_giving_way(leader.now);
        leader.rule.on_manual_transfer({2}, leader.now);
        leader.elect(winner);
        leader.check(2s);
        return leader.announced_wait(1);
    };
    CHECK(own_wait(1, 2, /*is_sick=*/false) == 0);
    CHECK(own_wait(1, 2, /*is_sick=*/true) == 60);
    CHECK(own_wait(1, 3, /*is_sick=*/false) == 60);
    CHECK(own_wait(0, 2, /*is_sick=*/false) == 60);
}

TEST_CASE("placement_logs_no_backoff_of_a_voter_that_is_not_preferred") {
    Placing leader(1);
    leader.rule.hear({2}, Notice{1, Notice::ready, {}, {}, {{{2}, {1}, 60}}}, leader.now);
    CHECK(leader.check_when_steady() == 0);
    CHECK(leader.log.lines.empty());
}

TEST_CASE("placement_yields_a_campaign_only_to_a_fit_voter_with_a_higher_priority") {
    Placing replica(2);
    replica.elect(2);
    replica.hear(3, 3);
    bool yields = false;
    SUBCASE("a busy voter counts") {
        replica.hear(3, 3, Notice::busy);
        yields = true;
    }
    SUBCASE("the same priority") { replica.hear(3, 2); }
    SUBCASE("unfit") { replica.hear(3, 3, Notice::unfit); }
    SUBCASE("a learner") { replica.status.progress[2].votes = false; }
    SUBCASE("no member") { replica.status.progress.pop_back(); }
    SUBCASE("this replica leads") { replica.elect(1); }
    CHECK(replica.rule.yields_first_campaign([](ReplicaId id) { return id.value == 3; }) == yields);
}
