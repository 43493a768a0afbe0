// How a transfer or a change of the members ends when the cluster does not cooperate. The test
// plays the replica, and owns the time.
//
// Group: node
#include <doctest/doctest.h>

#include "little_raft/node/cluster/leader_transfer.hpp"
#include "little_raft/node/cluster/membership_change.hpp"
#include "little_raft/node/transport/cluster_view.hpp"
#include "little_raft/node/util/address.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;
using node::Outcome;

constexpr std::chrono::milliseconds patience = 1s;

/// Replica 1 leads, replica 2 votes, and replica 3 learns.
struct Leader : node::detail::ClusterView<node::Address> {
    Leader()
        : ClusterView({1}, {[this](ReplicaId) { return peers_connected; }, [] { return false; }}) {
        set_members({{{1}, "a:1"}, {{2}, "b:1"}, {{3}, "c:1", true}});
        status.leader = ReplicaId{1};
        status.last_log_index = status.commit_index = {10};
        status.progress = {{.id = {2}, .votes = true}, {.id = {3}}};
    }

    void set_members(const std::vector<Member>& members) { roster_.enter({members}); }
    void note_members(const Membership&) {}
    bool was_member(ReplicaId) const { return false; }

    node::OnOutcome remember() {
        return [this](const Outcome& ended) { outcomes.push_back(ended); };
    }
    void check_outcome(Outcome::Kind kind, const std::string& why) const {
        REQUIRE(outcomes.size() == 1);
        CHECK(outcomes[0].kind == kind);
        CHECK(outcomes[0].why == why);
    }

    bool peers_connected = true;
    Status status;
    Time now = Time(1h);
    std::vector<Outcome> outcomes;
};

struct ChangingLeader : Leader {
    void add(std::uint64_t id, const char* address) {
        change.add({id}, *node::Address::parse(address), false, now, remember());
    }
    void promote_learner() {
        add(3, "c:1");
        status.progress[1].match_index = status.commit_index;
        REQUIRE(change.advance(now));
    }
    /// The replica takes the change, and reports these states.
    void report(std::initializer_list<MembershipState> states) {
        const std::optional<Membership> wanted = on_change_possible();
        REQUIRE(wanted.has_value());
        for (const MembershipState state : states) on_membership(*wanted, state);
    }

    node::detail::MembershipChange<Leader, Leader> change{{1}, *this, *this, status, patience, {}};
};

}  // namespace

TEST_CASE("outcomes_of_a_transfer_that_cannot_begin") {
    Leader leader;
    node::detail::LeaderTransfer<Leader> transfer({1}, leader, leader.status, patience);
    transfer.begin({2}, leader.now, leader.remember());
    Progress& target = leader.status.progress[0];
    const auto check_refusal = [&](Duration later, const std::string& why) {
        CHECK(!transfer.advance(leader.now + later));
        leader.check_outcome(Outcome::refused, why);
    };
    const std::string goes_on = "; this one goes on leading";
    SUBCASE("the target has lost its disk") {
        target.lost = true;
        check_refusal(0s, "that replica has lost its disk; replace it");
    }
    SUBCASE("the target is not connected") {
        leader.peers_connected = false;
        check_refusal(0s, "that replica is not connected" + goes_on);
    }
    SUBCASE("the target was removed meanwhile") {
        leader.status.progress.erase(leader.status.progress.begin());
        check_refusal(0s, "that replica is not connected" + goes_on);
    }
    SUBCASE("the target responds, but lags") {
        target.last_contact = leader.now + 1ms;
        target.match_index = {9};
        transfer.advance(leader.now + patience - 1ms);
        CHECK(leader.outcomes.empty());
        check_refusal(patience, "that replica lacks too much of the log" + goes_on);
    }
    SUBCASE("the leader stops") {
        transfer.give_up();
        leader.check_outcome(Outcome::try_again, "this replica stops");
    }
    CHECK(transfer.is_idle());
    CHECK(!leader.get_pending_transfer());
}

TEST_CASE("outcomes_of_a_change_that_is_refused") {
    ChangingLeader leader;
    SUBCASE("a learner is promoted at another address") {
        leader.add(3, "d:1");
        leader.check_outcome(Outcome::refused, "it is a learner already, at another address");
    }
    SUBCASE("the last voter is removed") {
        leader.set_members({{{1}, "a:1"}, {{3}, "c:1", true}});
        leader.change.remove({1}, leader.now, leader.remember());
        leader.check_outcome(Outcome::refused, "the cluster would be left without a voter");
    }
    CHECK(!leader.on_change_possible());
}

TEST_CASE("outcomes_of_a_removal_that_the_replica_ends") {
    using enum TransitionState;
    const std::string unchanged = "the leader changed; the members did not";
    const std::vector<std::pair<MembershipState, Outcome>> expected = {
        {abandoned_overloaded, {Outcome::try_again, "too few of the new voters answer"}},
        {abandoned_malformed, {Outcome::refused, "the cluster would be left without a voter"}},
        {abandoned_not_leader, {Outcome::try_again, unchanged}},
        {abandoned_conflict_with_leader, {Outcome::try_again, unchanged}},
        {outcome_unknown, {Outcome::unknown, "whether the members change is unknown"}}};
    for (const auto& [state, outcome] : expected) {
        ChangingLeader leader;
        leader.change.remove({2}, leader.now, leader.remember());
        leader.report({state});
        leader.check_outcome(outcome.kind, outcome.why);
        CHECK(leader.change.is_idle());
    }
}

TEST_CASE("outcomes_of_an_addition_whose_leader_is_deposed") {
    ChangingLeader leader;
    SUBCASE("while the learner catches up") {
        leader.add(3, "c:1");
        leader.status.leader = ReplicaId{2};
        leader.change.advance(leader.now);
        leader.check_outcome(Outcome::try_again,
                             "the leader changed; the replica is a learner at most");
    }
    SUBCASE("while the learner is promoted") {
        leader.promote_learner();
        leader.report({MembershipState::queued, MembershipState::abandoned_conflict_with_leader});
        leader.check_outcome(Outcome::try_again,
                             "the leader changed; the replica is a learner so far");
    }
    CHECK(leader.change.is_idle());
}

TEST_CASE("outcomes_of_a_change_whose_time_is_over") {
    ChangingLeader leader;
    Outcome expected;
    SUBCASE("before the addition began") {
        leader.add(4, "d:1");
        expected = {Outcome::try_again, "the change could not begin; nothing changed"};
    }
    SUBCASE("before the promotion began") {
        leader.promote_learner();
        expected = {Outcome::try_again,
                    "the change could not begin; the replica is a learner so far"};
    }
    SUBCASE("after the commit") {
        leader.promote_learner();
        leader.report({MembershipState::queued, MembershipState::committed});
        expected = {Outcome::unknown,
                    "when the members change is unknown; it is certain that they will"};
    }
    leader.change.advance(leader.now + patience - 1ms);
    CHECK(leader.outcomes.empty());
    leader.change.advance(leader.now + patience);
    leader.check_outcome(expected.kind, expected.why);
    CHECK(!leader.on_change_possible());
}

TEST_CASE("outcomes_of_two_changes_when_the_leader_stops") {
    ChangingLeader leader;
    leader.add(3, "c:1");
    leader.change.remove({2}, leader.now + 2s, leader.remember());
    leader.report({MembershipState::queued});
    leader.change.give_up();
    REQUIRE(leader.outcomes.size() == 2);
    CHECK(leader.outcomes[0].kind == Outcome::unknown);
    CHECK(leader.outcomes[1].why == "the replica has not caught up; it is a learner so far");
}
