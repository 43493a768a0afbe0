// Who counts as a member, a stranger or removed, and what the view of a cluster remembers.
#include "little_raft/node/transport/roster.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

void establish(Roster<Address>& roster, const Membership& membership) {
    roster.enter(membership);
    roster.settle(membership);
}

const std::vector<Member> first_two{voter(1), voter(2)};

}  // namespace

TEST_CASE("roster_has_the_addresses_of_the_membership_in_force") {
    Roster<Address> roster;
    CHECK(!roster.is_stranger({9}));
    roster.enter({{voter(1), voter(9)}});
    roster.enter({{learner(1), {{2}, "moved:1"}, {{4}, "no port"}, learner(5)}, three_voters});
    std::string found;
    for (const auto& [id, address] : roster.members())
        found += fmt::format("{}={} ", id.value, address.host);
    CHECK(found == "1=127.0.0.1 2=moved 3=127.0.0.3 5=127.0.0.5 ");
    CHECK(roster.is_stranger({9}));
    CHECK(!roster.is_stranger({3}));
    CHECK(roster.find_member({1})->learner);
    CHECK(roster.find_member({2})->address == "moved:1");
    CHECK(roster.votes({1}));
    CHECK(roster.votes({4}));
    CHECK(!roster.votes({5}));
    CHECK(!roster.votes({9}));
}

TEST_CASE("roster_lets_only_a_sole_voter_vote_alone") {
    const std::pair<Membership, bool> cases[] = {{{}, false},
                                                 {{{voter(1)}}, true},
                                                 {{{learner(2), voter(1)}}, true},
                                                 {{{learner(1)}}, false},
                                                 {{{voter(2)}}, false},
                                                 {{first_two}, false},
                                                 {{{voter(1)}, {voter(1)}}, false}};
    for (const auto& [membership, votes_alone] : cases) {
        Roster<Address> roster;
        roster.enter(membership);
        CHECK(roster.votes_alone({1}) == votes_alone);
    }
}

TEST_CASE("roster_removes_nobody_by_a_change_that_came_to_nothing") {
    bool was_member = true;
    Roster<Address> roster([&](ReplicaId) { return was_member; });
    SUBCASE("a later membership without it may be overruled") {
        establish(roster, {three_voters, three_voters});
        roster.enter({first_two});
        roster.settle({three_voters});
    }
    SUBCASE("a later membership names it again") {
        establish(roster, {first_two, three_voters});
        roster.enter({three_voters, first_two});
        roster.settle({first_two});
        // That removal is not made up for later.
        was_member = false;
        establish(roster, {first_two});
    }
    SUBCASE("only the joint membership is applied") {
        roster.enter({first_two});
        roster.settle({first_two, three_voters});
    }
    CHECK(!roster.is_removed({3}));
    CHECK(roster.removed().empty());
}

TEST_CASE("roster_keeps_a_removal_until_the_replica_is_a_member_again") {
    Roster<Address> roster;
    establish(roster, {first_two, three_voters});
    establish(roster, {first_two});
    establish(roster, {{voter(1)}, first_two});
    CHECK(roster.is_removed({3}));
    CHECK(!roster.is_removed({2}));
    CHECK(!roster.is_removed({9}));
    establish(roster, {{voter(1)}});
    CHECK(roster.is_removed({3}));
    CHECK(roster.is_removed({2}));
    roster.enter({{voter(1), learner(3)}, {voter(1)}});
    CHECK(!roster.is_removed({3}));
    CHECK(roster.is_removed({2}));
}

TEST_CASE("roster_knows_former_members_after_a_snapshot") {
    Roster<Address> roster([](ReplicaId id) { return id.value <= 3; });
    roster.enter({first_two});
    CHECK(!roster.is_removed({3}));
    roster.settle({first_two});
    CHECK(roster.is_removed({3}));
    CHECK(!roster.is_removed({2}));
    CHECK(!roster.is_removed({4}));
}

TEST_CASE("cluster_view_remembers_the_last_leader_and_hands_a_transfer_over_once") {
    ScriptedView view;
    std::string seen;
    view.on_leader = [&] {
        seen += fmt::format("{}/{} ", view.leader().value_or(ReplicaId{}).value,
                            view.last_leader().value_or(ReplicaId{}).value);
    };
    for (const auto leader : {std::optional<ReplicaId>(), {ReplicaId{2}}, {}, {ReplicaId{3}}})
        view.register_leader(leader);
    CHECK(seen == "0/0 2/2 0/2 3/3 ");

    CHECK(!view.get_pending_transfer());
    view.transfer_to({2});
    view.transfer_to({3});
    CHECK(view.get_pending_transfer().value().value == 3);
    CHECK(!view.get_pending_transfer());
}
