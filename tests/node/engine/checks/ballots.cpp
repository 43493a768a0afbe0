// Which votes outvote a replica, and which clear it.
#include "little_raft/node/engine/checks/ballots.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Replica 1, whose digests are all 7.
struct Balloting {
    explicit Balloting(const Membership& membership = {three_voters}) {
        view.establish(membership);
    }

    /// Returns whether it is outvoted afterwards.
    bool hear(std::uint64_t from, std::uint64_t digest, const DigestScope& scope = {{1}, {5}},
              bool is_partial = false) {
        ballots.on({from}, {.scope = scope, .own = 7, .theirs = digest, .is_partial = is_partial});
        ballots.advance(now, view);
        return ballots.verdict().has_value();
    }
    std::string asks_after(Duration time) {
        ballots.advance(now += time, view);
        return std::exchange(asked, {});
    }

    ScriptedView view;
    Time now = Time(1h);
    std::string asked;
    Ballots ballots{{1}, {}, [this](ReplicaId to, auto&) { asked += std::to_string(to.value); }};
};

DigestScope state_at(std::uint64_t index) { return {.last = {index}, .of_state = true}; }

}  // namespace

TEST_CASE("ballots_need_equal_digests_of_one_scope") {
    Balloting site;
    CHECK(!site.hear(2, 8));
    CHECK(!site.hear(3, 8, {{2}, {5}}));
    CHECK(!site.hear(3, 8, {{1}, {5}, false, /*type=*/1}));
    CHECK(!site.hear(3, 9));
    CHECK(site.hear(3, 8));
    CHECK(site.ballots.verdict() == Outvoted{{{1}, {5}}, 8});
}

TEST_CASE("ballots_need_two_members_and_a_majority_of_the_voters") {
    Balloting beside_sole_voter({{learner(1), voter(2), learner(3)}});
    CHECK(!beside_sole_voter.hear(2, 8));
    CHECK(beside_sole_voter.hear(3, 8));

    Balloting beside_learners({{voter(1), voter(2), learner(3), learner(4)}});
    for (const std::uint64_t id : {2U, 3U, 4U}) CHECK(!beside_learners.hear(id, 8));
}

TEST_CASE("ballots_stay_won_when_the_winners_are_removed") {
    Balloting site({{voter(1), voter(2), voter(3), voter(4), voter(5)}});
    for (const std::uint64_t id : {2U, 3U}) CHECK(!site.hear(id, 8));
    for (const std::uint64_t id : {4U, 5U}) CHECK(!site.hear(id, 7));
    site.view.establish({three_voters});
    CHECK(!site.hear(2, 8));
    CHECK(!site.hear(2, 8, {{5}, {6}}));
    CHECK(site.hear(3, 8, {{5}, {6}}));
}

TEST_CASE("ballots_ask_for_missing_votes_ever_more_rarely") {
    Balloting site;
    site.hear(2, 7);
    CHECK(site.asks_after(1s) == "");
    site.hear(2, 8);
    CHECK(site.asks_after({}) == "23");
    CHECK(site.asks_after(500ms) == "3");
    CHECK(site.asks_after(500ms) == "");
    site.hear(3, 7);
    CHECK(site.asks_after(1h) == "");
}

TEST_CASE("ballots_clear_a_replica_only_for_a_later_whole_state") {
    Balloting site;
    site.hear(2, 8);
    REQUIRE(site.hear(3, 8));
    site.ballots.on_replay(7);
    CHECK(site.hear(2, 7, {{5}, {6}}));
    CHECK(site.hear(2, 7, state_at(4)));
    CHECK(site.hear(2, 7, state_at(6)));  // The results up to there are still stored.
    for (const std::uint64_t index : {7U, 8U, 9U}) site.ballots.on_results_discarded({index});
    CHECK(site.hear(2, 7, state_at(6)));
    CHECK(site.hear(2, 7, state_at(7), /*is_partial=*/true));
    CHECK(!site.hear(2, 7, state_at(8)));
    CHECK(!site.hear(3, 8));
    for (const std::uint64_t id : {2U, 3U}) CHECK(!site.hear(id, 8, {{7}, {9}}));
    site.hear(2, 8, {{8}, {9}});
    CHECK(site.hear(3, 8, {{8}, {9}}));
    CHECK(site.hear(2, 7, state_at(10)));  // The new verdict needs the results discarded again.
}

TEST_CASE("ballots_leave_a_replica_cleared_when_its_supporters_are_removed") {
    Balloting site({{voter(1), voter(2), voter(3), voter(4), voter(5)}});
    for (const std::uint64_t id : {2U, 3U, 4U}) site.hear(id, 8);
    site.ballots.on_results_discarded({8});
    REQUIRE(site.hear(4, 7, state_at(8)));
    REQUIRE(!site.hear(5, 7, state_at(8)));
    site.view.establish({three_voters});
    CHECK(!site.hear(2, 8));
}
