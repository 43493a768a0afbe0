// A leader's changes of the members and its transfers at their limits: the steps of an addition,
// whom a change waits for, requests that overlap, and the times after which a transfer is refused.
#include "little_raft/node/cluster/administration.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Replica 1 leads three voters. A change has 10 s, and the target of a transfer has 1 s.
struct Administering {
    Administering() {
        view.establish({three_voters});
        status.commit_index = status.last_log_index = {10};
        for (std::uint64_t id = 1; id <= 3; ++id) respond(id);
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
    Progress& peer(std::uint64_t id) { return status.progress.at(testing::as_size(id - 1)); }
    void respond(std::uint64_t id, std::uint64_t match = 10) {
        peer(id).match_index = {match};
        peer(id).responded = peer(id).last_contact = now;
    }
    /// What a request is told about the change that is under way.
    std::string obstacle() {
        advance();
        std::string named = "no answer";
        admin.members.add({9}, address_of(9), true, now,
                          [&named](const Outcome& outcome) { named = outcome.obstacle; });
        return named;
    }

    ScriptedView view;
    MemberIds ids;
    RecordedLog log;
    Status status = status_with_leader(1);
    Time now = Time(1h);
    Ending first, second, third;
    Administration<ClusterView<Address>, MemberIds> admin{view, ids, status, 10s, 1s, log.logger()};
};

}  // namespace

TEST_CASE("change_adds_a_learner_in_one_step") {
    Administering leader;
    leader.add(learner(4), leader.first);
    CHECK(!leader.admin.is_idle());
    CHECK(!leader.advance());
    CHECK(leader.make_change() == "1 2 3 4L");
    CHECK(leader.view.find_member({4})->address == address_of(4).text());
    CHECK((leader.first.kind == "done" && leader.admin.is_idle()));
    CHECK(!leader.advance(1h));
}

TEST_CASE("change_is_done_only_when_its_last_membership_is_applied") {
    using enum TransitionState;
    Administering leader;
    leader.remove(3, leader.first);
    const Membership wanted = leader.view.on_change_possible().value();
    leader.view.establish({wanted.members, three_voters});
    for (const MembershipState state : {queued, committed, applied}) {
        CHECK(leader.first.is_open());
        leader.view.report(wanted, state);
    }
    CHECK(leader.first.kind == "done");
}

TEST_CASE("change_remembers_only_the_ids_of_applied_memberships") {
    using enum TransitionState;
    Administering leader;
    for (const MembershipState state : {queued, abandoned_not_leader, queued, committed, applied}) {
        CHECK(!leader.ids.was_member({4}));
        leader.view.report({{voter(1), learner(4)}, three_voters}, state);
    }
    CHECK(leader.ids.was_member({4}));
}

TEST_CASE("change_refuses_an_id_that_was_applied_after_the_request") {
    Administering leader;
    leader.add(learner(4), leader.first);
    leader.ids.note_members({{learner(4)}});
    CHECK(!leader.view.on_change_possible());
    CHECK((leader.first.is("refused", "a member's before") && leader.admin.is_idle()));
}

TEST_CASE("change_fills_the_last_place_among_the_members") {
    Administering leader;
    std::vector<Member> members = three_voters;
    while (members.size() + 1 < members_max) members.push_back(learner(members.size() + 1));
    leader.view.change_to(members);
    leader.add(learner(members_max), leader.first);
    leader.make_change();
    CHECK(leader.first.kind == "done");
}

TEST_CASE("change_is_not_refused_while_another_change_may_alter_the_reason") {
    Administering leader;
    leader.remove(3, leader.first);
    leader.add(voter(2), leader.second);
    leader.remove(9, leader.third);
    CHECK((leader.second.kind == "try_again" && leader.third.kind == "try_again"));
    CHECK(leader.make_change() == "1 2");
    CHECK(leader.first.kind == "done");
}

TEST_CASE("change_tells_of_each_step_of_an_addition_what_is_known_of_that_step") {
    const std::pair<const char*, const char*> ends[] = {{"try_again", "has not caught up"},
                                                        {"try_again", "could not begin"},
                                                        {"unknown", "whether the members change"}};
    for (std::size_t steps = 0; steps < std::size(ends); ++steps) {
        Administering leader;
        leader.begin_addition();
        if (steps > 0) leader.respond(4);
        CHECK(leader.advance(1s) == (steps > 0));
        if (steps > 1) leader.view.on_change_possible();
        leader.advance(9s - 1ms);
        CHECK(leader.first.is_open());
        leader.advance(1ms);
        CHECK(leader.first.is(ends[steps].first, ends[steps].second));
    }
}

TEST_CASE("change_stops_waiting_for_a_learner_that_is_no_learner_any_more") {
    Administering leader;
    leader.begin_addition();
    leader.respond(4);
    const char* reason = "the leader changed";
    SUBCASE("it votes") { leader.view.change_to({voter(1), voter(2), voter(3), voter(4)}); }
    SUBCASE("it was removed") {
        leader.view.change_to(three_voters);
        reason = "was removed";
    }
    SUBCASE("another leader has dropped it") {
        leader.view.change_to(three_voters);
        leader.status.leader = ReplicaId{2};
    }
    CHECK(!leader.advance());
    CHECK(leader.first.is("try_again", reason));
}

TEST_CASE("change_promotes_a_learner_after_a_round_of_half_a_second") {
    for (const Duration round : {500ms, 501ms}) {
        Administering leader;
        leader.begin_addition();
        leader.respond(4, /*match=*/1);
        leader.status.last_log_index = {50};
        CHECK(!leader.advance());
        leader.status.commit_index = {20};
        leader.respond(4, /*match=*/9);
        CHECK(!leader.advance(100ms));
        leader.respond(4, /*match=*/10);
        CHECK(leader.advance(round - 100ms) == (round == 500ms));
        leader.status.commit_index = {30};
        leader.respond(4, /*match=*/20);
        CHECK(leader.advance(500ms) == (round != 500ms));
        CHECK(leader.make_change() == "1 2 3 4");
        CHECK(leader.first.kind == "done");
    }
}

TEST_CASE("change_promotes_no_learner_that_has_never_answered") {
    Administering leader;
    leader.begin_addition();
    SUBCASE("nothing is known to be committed") { leader.status.commit_index = {}; }
    SUBCASE("the leader does not follow it yet") { leader.status.progress.pop_back(); }
    CHECK((!leader.advance() && !leader.advance(1ms) && leader.make_change() == ""));
}

TEST_CASE("change_names_the_future_voters_that_hold_it_up") {
    Administering leader;
    leader.status.progress.push_back({.id = {4}});
    leader.status.last_log_index = {20};
    leader.remove(3, leader.first);
    leader.respond(1, /*match=*/0);
    leader.respond(3, /*match=*/0);
    leader.now += 500ms;
    CHECK(leader.obstacle() == "");
    leader.now += 1ms;
    CHECK(leader.obstacle() == "; replica 2 does not respond");
    leader.respond(2, /*match=*/9);
    CHECK(leader.obstacle() == "; replica 2 lags");
    leader.status.leader.reset();  // A follower knows nothing of the others.
    leader.now += 1s;
    CHECK(leader.obstacle() == "; replica 2 lags");
}

TEST_CASE("change_names_a_new_replica_only_when_it_is_to_vote") {
    Administering leader;
    leader.status.progress.push_back({.id = {4}});
    leader.respond(2, /*match=*/9);
    leader.add(voter(4), leader.first);
    CHECK(leader.obstacle() == "; replica 2 lags");
    leader.make_change();
    CHECK(leader.obstacle() == "");
    leader.respond(4);
    CHECK(leader.advance());
    leader.respond(4, /*match=*/9);
    CHECK(leader.obstacle() == "; replica 2 lags; replica 4 lags");
}

TEST_CASE("change_that_is_decided_names_no_obstacle") {
    Administering leader;
    leader.remove(3, leader.first);
    leader.advance(1s);
    SUBCASE("done") { leader.make_change(); }
    SUBCASE("refused") {
        leader.view.report(leader.view.on_change_possible().value(),
                           MembershipState::abandoned_malformed);
    }
    CHECK((!leader.first.is_open() && !contains(leader.first.text, "replica 2")));
}

TEST_CASE("change_resumes_an_addition_after_the_one_removal_that_has_passed_it") {
    Administering leader;
    leader.begin_addition();
    Ending early, addition;
    leader.now += 1499ms;
    leader.remove(3, early);
    leader.now += 1ms;
    leader.add(learner(5), addition);
    leader.remove(3, leader.second);
    leader.remove(2, leader.third);
    for (const Ending* each : {&early, &addition, &leader.third}) CHECK(each->kind == "try_again");
    leader.respond(4);
    CHECK(!leader.advance());
    CHECK(leader.make_change() == "1 2 4L");
    CHECK((leader.second.kind == "done" && leader.first.is_open()));
    CHECK(leader.advance());
    CHECK(leader.make_change() == "1 2 4");
    CHECK((leader.first.kind == "done" && leader.admin.is_idle()));
}

TEST_CASE("change_that_the_replica_may_have_is_passed_by_no_removal") {
    Administering leader;
    SUBCASE("the addition of a learner") { leader.add(voter(4), leader.first); }
    SUBCASE("a removal") { leader.remove(2, leader.first); }
    SUBCASE("a promotion") {
        leader.begin_addition();
        leader.respond(4);
    }
    leader.advance(5s);
    leader.remove(3, leader.second);
    CHECK((leader.second.kind == "try_again" && leader.first.is_open()));
}

TEST_CASE("change_that_is_given_up_ends_once") {
    Administering leader;
    leader.admin.members.give_up();
    leader.admin.transfer.give_up();
    leader.remove(3, leader.first);
    leader.admin.members.give_up();
    leader.admin.members.give_up();
    CHECK((leader.first.is("try_again", "nothing changed") && leader.make_change() == ""));
}

TEST_CASE("change_and_transfer_may_be_followed_by_another_from_their_callbacks") {
    Administering leader;
    leader.admin.members.remove({3}, leader.now,
                                [&](const Outcome&) { leader.add(learner(4), leader.first); });
    CHECK(leader.make_change() == "1 2");
    CHECK(leader.make_change() == "1 2 4L");
    leader.admin.transfer.begin({2}, leader.now,
                                [&](const Outcome&) { leader.transfer(2, leader.second); });
    leader.admin.transfer.give_up();
    CHECK((leader.second.is_open() && !leader.admin.is_idle()));
}

TEST_CASE("change_logs_each_membership_once_and_no_removal_before_the_addition") {
    Administering replica;
    CHECK(replica.log.count("members: none known; this replica is no member") == 1);
    replica.view.establish({three_voters});
    CHECK(replica.log.count("members: 1 2 3") == 1);
    replica.view.change_to({voter(1), learner(2)});
    CHECK(replica.log.count("members: 1 2 (learner)") == 2);
    CHECK(replica.log.count("not settled yet") == 1);
    CHECK(replica.log.count("waits to be added") == 1);
    CHECK(replica.log.count("was removed") == 0);

    ScriptedView view;
    RecordedLog log;
    MembershipChange<ClusterView<Address>, MemberIds> joining({1}, view, replica.ids,
                                                              replica.status, 1s, log.logger());
    view.establish({{voter(2)}});
    view.change_to({voter(2), learner(1)});
    view.establish({{voter(2)}, view.membership().members});
    view.report({{voter(2)}}, MembershipState::queued);
    view.report({{voter(2)}}, MembershipState::committed);
    CHECK(log.count("was removed") == 0);
    view.report({{voter(2)}}, MembershipState::applied);
    CHECK(log.count("was removed") == 1);
}

TEST_CASE("transfer_and_change_advance_in_the_same_turn") {
    Administering leader;
    leader.begin_addition();
    std::pair<ReplicaId, Time> told;
    leader.admin.transfer.on_transfer = [&](ReplicaId to, Time at) { told = {to, at}; };
    leader.transfer(3, leader.second);
    leader.now += 1ms;
    leader.respond(3);
    leader.respond(4);
    CHECK(leader.advance());
    CHECK((leader.second.kind == "done" && told == std::pair(ReplicaId{3}, leader.now)));
    CHECK(leader.make_change() == "1 2 3 4");
}

TEST_CASE("transfer_waits_for_entries_that_are_not_committed_yet") {
    Administering leader;
    leader.status.last_log_index = {12};
    leader.transfer(2, leader.first);
    leader.now += 1ms;
    leader.respond(2, /*match=*/11);
    CHECK(!leader.advance());
    leader.respond(2, /*match=*/12);
    CHECK(leader.advance(999ms));
    CHECK(leader.first.kind == "done");
}

TEST_CASE("transfer_needs_an_answer_to_a_message_after_the_request") {
    Administering leader;
    leader.transfer(2, leader.first);
    leader.peer(2).responded = leader.now + 1ms;
    CHECK(!leader.advance(999ms));
    CHECK(leader.first.is_open());
    CHECK(!leader.advance(1ms));
    CHECK(leader.first.is("refused", "does not answer"));
}

TEST_CASE("transfer_to_a_silent_replica_is_refused_early") {
    Administering leader;
    leader.now += 600ms;
    Duration open_for = 400ms;
    SUBCASE("its silence counts from its last answer") {}
    SUBCASE("unless it has not answered in this term yet") {
        leader.peer(2).last_contact = {};
        open_for = 999ms;
    }
    leader.transfer(2, leader.first);
    leader.advance(open_for);
    CHECK(leader.first.is_open());
    leader.advance(1ms);
    CHECK(leader.first.is("refused", "does not answer"));
    CHECK(!leader.view.get_pending_transfer());
}

TEST_CASE("transfer_at_a_stop_prefers_the_longer_log_to_the_later_answer") {
    Administering leader;
    const auto best = [&] {
        return leader.admin.transfer.best_target(leader.now).value_or(ReplicaId{}).value;
    };
    for (const std::uint64_t id : {3u, 2u}) {
        leader.now += 1ms;
        leader.respond(id);
        CHECK(best() == id);
    }
    leader.peer(3).match_index = {11};
    CHECK(best() == 3);
    leader.now += 1h;
    leader.respond(1, /*match=*/12);
    CHECK(best() == 3);
    leader.view.disconnected = {2, 3};
    CHECK(best() == 0);
}
