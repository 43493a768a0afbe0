// A leader's side of add, remove and transfer: how each request ends at each of its steps.
#include "little_raft/node/cluster/administration.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Replica 1 leads three voters. A change has 10 s, and the target of a transfer has 1 s.
struct Leader {
    Leader() {
        view.establish({three_voters});
        status.commit_index = status.last_log_index = {10};
        for (std::size_t place = 0; place < 3; ++place) respond(place);
    }

    void add(const Member& member, Ending& ending) {
        admin.members.add(member.id, Address::parse(member.address).value(), member.learner, now,
                          ending.of_request());
    }
    void remove(std::uint64_t id, Ending& ending) {
        admin.members.remove({id}, now, ending.of_request());
    }
    void transfer(std::uint64_t id, Ending& ending) {
        admin.transfer.begin({id}, now, ending.of_request());
    }
    bool advance(Duration later = {}) { return admin.advance(now += later); }

    /// Makes the change that is wanted, and returns its members.
    std::string make_change() {
        const std::optional<Membership> wanted = view.on_change_possible();
        if (!wanted) return "";
        view.change_to(wanted->members);
        return describe_members(wanted->members);
    }
    /// Afterwards `first` waits for learner 4 to catch up.
    void begin_addition() {
        add(voter(4), first);
        REQUIRE(make_change() == "1 2 3 4L");
        status.progress.push_back({.id = {4}});
    }
    void respond(std::size_t place, std::uint64_t match = 10) {
        Progress& peer = status.progress[place];
        peer.match_index = {match};
        peer.responded = peer.last_contact = now;
    }

    ScriptedView view;
    MemberIds ids;
    RecordedLog log;
    Status status = status_with_leader(1);
    Time now = Time(1h);
    Ending first, second;
    Administration<ClusterView<Address>, MemberIds> admin{view, ids, status, 10s, 1s, log.logger()};
};

}  // namespace

TEST_CASE("change_is_refused_with_its_reason") {
    const std::pair<Member, const char*> additions[] = {
        {voter(2), "a member already"},
        {learner(2), "a member already"},
        {learner(4), "a member already"},
        {{{4}, address_of(5).text()}, "at another address"},
        {{{5}, address_of(4).text()}, "has that address"},
        {voter(3), "a member's before"}};
    for (const auto& addition : additions) {
        Leader leader;
        leader.view.change_to({voter(1), voter(2), learner(4)});
        leader.add(addition.first, leader.first);
        CHECK(leader.make_change() == "");
        CHECK_MESSAGE(leader.first.is("refused", addition.second), leader.first.text);
    }
    Leader leader;
    leader.view.change_to({voter(1), learner(4)});
    leader.remove(1, leader.first);
    CHECK(leader.first.is("refused", "without a voter"));
    leader.remove(2, leader.second);
    CHECK(leader.second.is("refused", "no member"));
}

TEST_CASE("change_is_limited_to_the_most_members") {
    Leader leader;
    std::vector<Member> members{voter(1)};
    while (members.size() < members_max) members.push_back(learner(members.size() + 1));
    leader.view.change_to(members);
    leader.add(learner(members_max + 1), leader.first);
    CHECK(leader.first.is("refused", "as many members"));
    leader.add(voter(2), leader.second);
    CHECK(leader.second.is_open());
}

TEST_CASE("change_waits_for_no_other_change") {
    Leader leader;
    SUBCASE("of an earlier leader") { leader.view.establish({three_voters, {voter(1)}}); }
    SUBCASE("of this leader") { leader.remove(3, leader.first); }
    SUBCASE("that has only begun to catch up") { leader.begin_addition(); }
    leader.remove(2, leader.second);
    CHECK(leader.second.is("try_again", "another change"));
}

TEST_CASE("change_ends_as_the_replica_reports") {
    using enum TransitionState;
    const std::pair<TransitionState, const char*> ends[] = {
        {abandoned_overloaded, "try_again"},
        {abandoned_malformed, "refused"},
        {abandoned_not_leader, "try_again"},
        {abandoned_conflict_with_leader, "try_again"},
        {outcome_unknown, "unknown"},
        {applied, "open"}};  // That membership was committed before the request.
    for (const auto& end : ends) {
        Leader leader;
        leader.remove(3, leader.first);
        leader.view.report({three_voters}, end.first);
        CHECK(leader.first.is_open());
        CHECK(leader.view.on_change_possible());
        CHECK(!leader.view.on_change_possible());
        leader.view.report({three_voters}, end.first);
        CHECK(leader.first.kind == end.second);
    }
}

TEST_CASE("change_tells_at_its_deadline_how_far_it_has_come") {
    const std::pair<const char*, const char*> ends[] = {{"try_again", "nothing changed"},
                                                        {"unknown", "whether the members change"},
                                                        {"unknown", "it is certain"}};
    for (std::size_t steps = 0; steps < std::size(ends); ++steps) {
        Leader leader;
        leader.remove(3, leader.first);
        if (steps > 0) leader.view.on_change_possible();
        if (steps > 1) leader.view.establish({{voter(1), voter(2)}, three_voters});
        leader.advance(10s - 1ms);
        CHECK(leader.first.is_open());
        leader.advance(1ms);
        CHECK(leader.first.is(ends[steps].first, ends[steps].second));
        CHECK(leader.first.text.ends_with("; replica 2 does not respond"));
        CHECK(leader.admin.is_idle());
    }
}

TEST_CASE("change_names_an_earlier_change_only_while_that_waits") {
    for (const bool has_ended : {false, true}) {
        Leader leader;
        leader.remove(3, leader.first);
        leader.view.on_change_possible();
        leader.advance(10s);
        if (has_ended) leader.view.on_change_possible();
        leader.remove(2, leader.second);
        leader.advance(10s);
        CHECK(leader.second.is("try_again", "an earlier change still waits") != has_ended);
    }
}

TEST_CASE("change_promotes_only_a_learner_that_has_caught_up") {
    Leader leader;
    leader.begin_addition();
    CHECK((!leader.advance() && leader.make_change() == ""));
    leader.respond(3);
    leader.status.progress[3].lost = true;
    CHECK(!leader.advance());
    leader.status.progress[3].lost = false;
    CHECK(leader.advance());
    const Membership wanted = leader.view.on_change_possible().value();
    CHECK(describe_members(wanted.members) == "1 2 3 4");
    leader.view.report(leader.view.membership(), MembershipState::applied);
    leader.view.establish({wanted.members, leader.view.membership().members});
    CHECK(leader.first.is_open());
    leader.view.establish(wanted);
    CHECK(leader.first.kind == "done");
}

TEST_CASE("change_lets_a_removal_pass_a_slow_addition") {
    Leader leader;
    leader.begin_addition();
    leader.advance(1500ms);
    SUBCASE("of another member") {
        leader.remove(3, leader.second);
        CHECK(leader.make_change() == "1 2 4L");
        CHECK(leader.second.kind == "done");
        leader.advance(9s);
    }
    SUBCASE("that is refused") {
        leader.remove(9, leader.second);
        leader.advance(9s);
    }
    SUBCASE("of that learner") {
        leader.remove(4, leader.second);
        CHECK(leader.make_change() == "1 2 3");
        leader.advance();
    }
    SUBCASE("and both are given up") {
        leader.remove(3, leader.second);
        leader.admin.members.give_up();
    }
    SUBCASE("but not in another leader's term") {
        leader.status.leader = ReplicaId{2};
        leader.advance();
    }
    CHECK(leader.first.kind == "try_again");
    CHECK(leader.admin.is_idle());
}

TEST_CASE("change_that_removes_this_replica_is_logged_once") {
    Leader leader;
    leader.view.establish({{voter(2), voter(3)}, three_voters});
    CHECK(leader.log.count("was removed") == 0);
    for (int round = 0; round < 2; ++round) leader.view.establish({{voter(2), voter(3)}});
    CHECK(leader.log.count("was removed") == 1);
}

TEST_CASE("transfer_begins_when_the_target_has_answered_with_the_whole_log") {
    Leader leader;
    int told = 0;
    leader.admin.transfer.on_transfer = [&](ReplicaId, Time) { ++told; };
    leader.transfer(2, leader.first);
    leader.transfer(3, leader.second);
    CHECK(leader.second.is("try_again", "another transfer"));
    CHECK(!leader.advance(1ms));
    leader.respond(1, /*match=*/9);
    CHECK((!leader.advance() && !leader.view.get_pending_transfer()));
    leader.status.last_log_index = {20};
    leader.respond(1, /*match=*/10);
    CHECK(leader.advance());
    CHECK((leader.view.get_pending_transfer() == ReplicaId{2} && told == 1));
    CHECK((leader.first.kind == "done" && leader.admin.is_idle()));
}

TEST_CASE("transfer_fails_with_its_reason") {
    for (const std::string reason :
         {"no member", "leads already", "a learner", "leader changed", "lost its disk",
          "not connected", "does not answer", "lacks too much", "stops"}) {
        Leader leader;
        if (reason == "no member") leader.view.establish({{voter(1), voter(3)}, three_voters});
        if (reason == "a learner") leader.view.change_to({voter(1), learner(2)});
        leader.transfer(reason == "leads already" ? 1 : 2, leader.first);
        leader.now += 1s;
        if (reason != "does not answer") leader.respond(1, reason == "lacks too much" ? 9 : 10);
        if (reason == "leader changed") leader.status.leader.reset();
        if (reason == "lost its disk") leader.status.progress[1].lost = true;
        if (reason == "not connected") leader.view.disconnected = {2};
        if (reason == "stops") leader.admin.transfer.give_up();
        CHECK(!leader.advance());
        const bool may_pass = reason == "leader changed" || reason == "stops";
        CHECK_MESSAGE(leader.first.is(may_pass ? "try_again" : "refused", reason), reason);
        CHECK(!leader.view.get_pending_transfer());
    }
}

TEST_CASE("transfer_at_a_stop_goes_to_the_best_voter") {
    Leader leader;
    leader.respond(1, /*match=*/9);
    Progress& longest = leader.status.progress[2];
    std::uint64_t preferred = 0, expected = 2;
    SUBCASE("the longest log") { expected = 3; }
    SUBCASE("unless another voter is preferred") { preferred = 2; }
    SUBCASE("or it is a learner") { longest.votes = false; }
    SUBCASE("or has lost its disk") { longest.lost = true; }
    SUBCASE("or is not connected") { leader.view.disconnected = {3}; }
    SUBCASE("or is silent") {
        longest.last_contact -= 2s;
        preferred = 3;
    }
    const auto target = leader.admin.transfer.best_target(
        leader.now, [=](const Progress& peer) { return peer.id.value == preferred ? 1u : 0u; });
    CHECK(target.value().value == expected);
}
