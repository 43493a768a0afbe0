// A leader's side of add, remove and transfer: how each request ends at each of its steps, whom it
// waits for, and requests that overlap. The test plays the replica, and owns the time.
#include "little_raft/node/cluster/administration.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Replica 1 leads three voters. A change has 10 s, and the target of a transfer has 1 s.
struct Leader {
    Leader() {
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
    /// The replica takes the change that is wanted, and reports these states.
    void take_change(std::initializer_list<MembershipState> states) {
        const Membership wanted = view.on_change_possible().value();
        for (const MembershipState state : states) view.report(wanted, state);
    }
    /// Afterwards `first` waits for learner 4 to catch up.
    void begin_addition() {
        add(voter(4), first);
        REQUIRE(make_change() == "1 2 3 4L");
        status.progress.push_back({.id = {4}});
    }
    Progress& peer(std::uint64_t id) {
        return status.progress.at(testing::detail::as_size(id - 1));
    }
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
    std::vector<std::pair<ReplicaId, Time>> transfers;  ///< The calls of on_transfer.
    std::optional<ReplicaId> automatic_target;
    const TransferHooks hooks{
        .on_transfer = [this](ReplicaId to, Time at) { transfers.emplace_back(to, at); },
        .current_target = [this](Time) { return automatic_target; }};
    Administration<ClusterView<Address>, MemberIds> admin{view, ids,          status, 10s,
                                                          1s,   log.logger(), {},     hooks};
};

void check_end(const Ending& ending, const std::string& kind, const std::string& text) {
    CHECK(ending.kind == kind);
    CHECK(ending.text == text);
}

}  // namespace

// ----- Changes of the members --------------------------------------------------------------------

TEST_CASE("change_is_refused_with_its_reason") {
    const std::pair<Member, const char*> additions[] = {
        {voter(2), "a member already"},
        {learner(2), "a member already"},
        {learner(4), "a member already"},
        {{{4}, address_of(5).text()}, "it is already a learner, with a different address"},
        {{{5}, address_of(4).text()}, "has that address"},
        {voter(3), "a former member"}};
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
    check_end(leader.first, "refused", "the cluster would be left without a voter");
    CHECK(leader.make_change() == "");
    leader.remove(2, leader.second);
    CHECK(leader.second.is("refused", "no member"));
}

TEST_CASE("change_is_limited_to_the_most_members") {
    Leader leader;
    std::vector<Member> members{voter(1)};
    while (members.size() < members_max) members.push_back(learner(members.size() + 1));
    leader.view.change_to(members);
    leader.add(learner(members_max + 1), leader.first);
    CHECK(leader.first.is("refused", "maximum number of members"));
    leader.add(voter(2), leader.second);
    CHECK(leader.second.is_open());
}

TEST_CASE("change_waits_for_no_other_change") {
    Leader leader;
    SUBCASE("of an earlier leader") { leader.view.establish({three_voters, {voter(1)}}); }
    SUBCASE("of this leader") { leader.remove(3, leader.first); }
    SUBCASE("that has only begun to catch up") { leader.begin_addition(); }
    leader.remove(2, leader.second);
    CHECK(leader.second.is("try_again", "another membership change"));
}

TEST_CASE("change_ends_as_the_replica_reports") {
    using enum TransitionState;
    const char* unchanged = "the leader changed; the membership is unchanged";
    const struct {
        TransitionState state;
        const char *kind, *text;
    } ends[] = {{abandoned_overloaded, "try_again", "too few of the new voters are responding"},
                {abandoned_malformed, "refused", "the cluster would be left without a voter"},
                {abandoned_not_leader, "try_again", unchanged},
                {abandoned_conflict_with_leader, "try_again", unchanged},
                {outcome_unknown, "unknown", "the membership change may or may not take effect"},
                {applied, "open", ""}};  // That membership was committed before the request.
    for (const auto& end : ends) {
        Leader leader;
        leader.remove(3, leader.first);
        leader.view.report({three_voters}, end.state);
        CHECK(leader.first.is_open());
        CHECK(leader.view.on_change_possible());
        CHECK(!leader.view.on_change_possible());
        leader.view.report({three_voters}, end.state);
        check_end(leader.first, end.kind, end.text);
        CHECK(leader.admin.is_idle() != leader.first.is_open());
    }
}

TEST_CASE("change_tells_at_its_deadline_how_far_it_has_come") {
    const std::pair<const char*, const char*> ends[] = {{"try_again", "nothing changed"},
                                                        {"unknown", "may or may not take effect"},
                                                        {"unknown", "will take effect"}};
    for (std::size_t steps = 0; steps < std::size(ends); ++steps) {
        Leader leader;
        leader.remove(3, leader.first);
        if (steps > 0) leader.view.on_change_possible();
        if (steps > 1) leader.view.establish({{voter(1), voter(2)}, three_voters});
        leader.advance(10s - 1ms);
        CHECK(leader.first.is_open());
        leader.advance(1ms);
        CHECK(leader.first.is(ends[steps].first, ends[steps].second));
        CHECK(leader.first.text.ends_with("; replica 2 is not responding"));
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
        CHECK(leader.second.is("try_again", "an earlier change is still pending") != has_ended);
    }
}

TEST_CASE("change_promotes_only_a_learner_that_has_caught_up") {
    Leader leader;
    leader.begin_addition();
    CHECK(!leader.advance());
    CHECK(leader.make_change() == "");
    leader.respond(4);
    leader.peer(4).lost = true;
    CHECK(!leader.advance());
    leader.peer(4).lost = false;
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

TEST_CASE("change_adds_a_learner_in_one_step") {
    Leader leader;
    leader.add(learner(4), leader.first);
    CHECK(!leader.admin.is_idle());
    CHECK(!leader.advance());
    CHECK(leader.make_change() == "1 2 3 4L");
    CHECK(leader.view.find_member({4})->address == address_of(4).text());
    CHECK(leader.first.kind == "done");
    CHECK(leader.admin.is_idle());
    CHECK(!leader.advance(1h));
}

TEST_CASE("change_is_done_only_when_its_last_membership_is_applied") {
    using enum TransitionState;
    Leader leader;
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
    Leader leader;
    for (const MembershipState state : {queued, abandoned_not_leader, queued, committed, applied}) {
        CHECK(!leader.ids.was_member({4}));
        leader.view.report({{voter(1), learner(4)}, three_voters}, state);
    }
    CHECK(leader.ids.was_member({4}));
}

TEST_CASE("change_refuses_an_id_that_was_applied_after_the_request") {
    Leader leader;
    leader.add(learner(4), leader.first);
    leader.ids.note_members({{learner(4)}});
    CHECK(!leader.view.on_change_possible());
    CHECK(leader.first.is("refused", "a former member"));
    CHECK(leader.admin.is_idle());
}

TEST_CASE("change_fills_the_last_place_among_the_members") {
    Leader leader;
    std::vector<Member> members = three_voters;
    while (members.size() + 1 < members_max) members.push_back(learner(members.size() + 1));
    leader.view.change_to(members);
    leader.add(learner(members_max), leader.first);
    leader.make_change();
    CHECK(leader.first.kind == "done");
}

TEST_CASE("change_is_not_refused_while_another_change_may_alter_the_reason") {
    Leader leader;
    leader.remove(3, leader.first);
    leader.add(voter(2), leader.second);
    leader.remove(9, leader.third);
    CHECK(leader.second.kind == "try_again");
    CHECK(leader.third.kind == "try_again");
    CHECK(leader.make_change() == "1 2");
    CHECK(leader.first.kind == "done");
}

TEST_CASE("change_tells_of_each_step_of_an_addition_what_is_known_of_that_step") {
    const std::pair<const char*, const char*> ends[] = {{"try_again", "has not caught up"},
                                                        {"try_again", "could not be started"},
                                                        {"unknown", "may or may not take effect"}};
    for (std::size_t steps = 0; steps < std::size(ends); ++steps) {
        Leader leader;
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
    Leader leader;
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
        Leader leader;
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
    Leader leader;
    leader.begin_addition();
    SUBCASE("nothing is known to be committed") { leader.status.commit_index = {}; }
    SUBCASE("the leader does not follow it yet") { leader.status.progress.pop_back(); }
    CHECK(!leader.advance());
    CHECK(!leader.advance(1ms));
    CHECK(leader.make_change() == "");
}

TEST_CASE("change_names_the_future_voters_that_hold_it_up") {
    Leader leader;
    leader.status.progress.push_back({.id = {4}});
    leader.status.last_log_index = {20};
    leader.remove(3, leader.first);
    leader.respond(1, /*match=*/0);
    leader.respond(3, /*match=*/0);
    leader.now += 500ms;
    CHECK(leader.obstacle() == "");
    leader.now += 1ms;
    CHECK(leader.obstacle() == "; replica 2 is not responding");
    leader.respond(2, /*match=*/9);
    CHECK(leader.obstacle() == "; replica 2 lags");
    leader.status.leader.reset();  // A follower knows nothing of the others.
    leader.now += 1s;
    CHECK(leader.obstacle() == "; replica 2 lags");
}

TEST_CASE("change_names_a_new_replica_only_when_it_is_to_vote") {
    Leader leader;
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
    Leader leader;
    leader.remove(3, leader.first);
    leader.advance(1s);
    SUBCASE("done") { leader.make_change(); }
    SUBCASE("refused") {
        leader.view.report(leader.view.on_change_possible().value(),
                           MembershipState::abandoned_malformed);
    }
    CHECK(!leader.first.is_open());
    CHECK(!contains(leader.first.text, "replica 2"));
}

TEST_CASE("change_resumes_an_addition_after_the_one_removal_that_has_passed_it") {
    Leader leader;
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
    CHECK(leader.second.kind == "done");
    CHECK(leader.first.is_open());
    CHECK(leader.advance());
    CHECK(leader.make_change() == "1 2 4");
    CHECK(leader.first.kind == "done");
    CHECK(leader.admin.is_idle());
}

TEST_CASE("change_that_the_replica_may_have_is_passed_by_no_removal") {
    Leader leader;
    SUBCASE("the addition of a learner") { leader.add(voter(4), leader.first); }
    SUBCASE("a removal") { leader.remove(2, leader.first); }
    SUBCASE("a promotion") {
        leader.begin_addition();
        leader.respond(4);
    }
    leader.advance(5s);
    leader.remove(3, leader.second);
    CHECK(leader.second.kind == "try_again");
    CHECK(leader.first.is_open());
}

TEST_CASE("change_that_is_given_up_ends_once") {
    Leader leader;
    leader.admin.members.give_up();
    leader.admin.transfer.give_up();
    leader.remove(3, leader.first);
    leader.admin.members.give_up();
    leader.admin.members.give_up();
    CHECK(leader.first.is("try_again", "nothing changed"));
    CHECK(leader.make_change() == "");
}

TEST_CASE("change_and_transfer_may_be_followed_by_another_from_their_callbacks") {
    Leader leader;
    leader.admin.members.remove({3}, leader.now,
                                [&](const Outcome&) { leader.add(learner(4), leader.first); });
    CHECK(leader.make_change() == "1 2");
    CHECK(leader.make_change() == "1 2 4L");
    leader.admin.transfer.begin({2}, leader.now,
                                [&](const Outcome&) { leader.transfer(2, leader.second); });
    leader.admin.transfer.give_up();
    CHECK(leader.second.is_open());
    CHECK(!leader.admin.is_idle());
}

TEST_CASE("change_logs_each_membership_once_and_no_removal_before_the_addition") {
    Leader replica;
    CHECK(replica.log.count("members: none known; this replica is not a member") == 1);
    replica.view.establish({three_voters});
    CHECK(replica.log.count("members: 1 2 3") == 1);
    replica.view.change_to({voter(1), learner(2)});
    CHECK(replica.log.count("members: 1 2 (learner)") == 2);
    CHECK(replica.log.count("change in progress") == 1);
    CHECK(replica.log.count("waiting to be added") == 1);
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

TEST_CASE("admin_learner_catches_up_in_rounds") {
    Leader leader;
    leader.begin_addition();
    const auto is_promoted = [&](Duration later, std::uint64_t has, std::uint64_t committed) {
        leader.peer(4).match_index = {has};
        leader.status.last_log_index = leader.status.commit_index = {committed};
        return leader.advance(later);
    };
    CHECK(!is_promoted(1ms, 1, 100));
    CHECK(!is_promoted(5s, 99, 110));
    CHECK(!is_promoted(1ms, 100, 110));
    CHECK(is_promoted(100ms, 110, 5000));
}

TEST_CASE("outcomes_of_an_addition_whose_leader_is_deposed") {
    Leader leader;
    leader.begin_addition();
    SUBCASE("while the learner catches up") {
        leader.status.leader = ReplicaId{2};
        leader.advance();
        check_end(
            leader.first, "try_again",
            "the leader changed; the replica may have been added as a learner, but is not a voter");
    }
    SUBCASE("while the learner is promoted") {
        leader.respond(4);
        REQUIRE(leader.advance());
        leader.take_change(
            {MembershipState::queued, MembershipState::abandoned_conflict_with_leader});
        check_end(leader.first, "try_again", "the leader changed; the replica is still a learner");
    }
    CHECK(leader.admin.is_idle());
}

TEST_CASE("outcomes_of_a_change_whose_time_is_over") {
    Leader leader;
    const auto begin_promotion = [&] {
        leader.begin_addition();
        leader.respond(4);
        REQUIRE(leader.advance());
    };
    std::string kind = "try_again", text;
    SUBCASE("before the addition began") {
        leader.add(voter(4), leader.first);
        text = "the change could not be started; nothing changed";
    }
    SUBCASE("before the promotion began") {
        begin_promotion();
        text = "the change could not be started; the replica is still a learner";
    }
    SUBCASE("after the commit") {
        begin_promotion();
        leader.take_change({MembershipState::queued, MembershipState::committed});
        kind = "unknown";
        text = "the membership change will take effect, but it is not known when";
    }
    leader.advance(10s - 1ms);
    CHECK(leader.first.is_open());
    for (const Progress& peer : leader.status.progress) leader.respond(peer.id.value);
    leader.advance(1ms);
    check_end(leader.first, kind, text);
    CHECK(!leader.view.on_change_possible());
}

TEST_CASE("outcomes_of_two_changes_when_the_leader_stops") {
    Leader leader;
    leader.begin_addition();
    leader.now += 2s;
    leader.remove(2, leader.second);
    leader.take_change({MembershipState::queued});
    leader.admin.members.give_up();
    check_end(leader.first, "try_again", "the replica has not caught up; it is still a learner");
    CHECK(leader.second.kind == "unknown");
}

// ----- Transfers ---------------------------------------------------------------------------------

TEST_CASE("transfer_begins_when_the_target_has_answered_with_the_whole_log") {
    Leader leader;
    leader.transfer(2, leader.first);
    leader.transfer(3, leader.second);
    CHECK(leader.second.is("try_again", "another transfer"));
    CHECK(!leader.advance(1ms));
    leader.respond(2, /*match=*/9);
    CHECK(!leader.advance());
    CHECK(!leader.view.get_pending_transfer());
    leader.status.last_log_index = {20};
    leader.respond(2, /*match=*/10);
    CHECK(leader.advance());
    CHECK(leader.view.get_pending_transfer() == ReplicaId{2});
    CHECK(leader.transfers.size() == 1);
    CHECK(leader.first.kind == "done");
    CHECK(leader.admin.is_idle());
}

TEST_CASE("transfer_fails_with_its_reason") {
    for (const std::string reason :
         {"no member", "a learner", "leader changed", "lost its disk", "not connected",
          "is not responding", "too far behind", "is stopping"}) {
        Leader leader;
        if (reason == "no member") leader.view.establish({{voter(1), voter(3)}, three_voters});
        if (reason == "a learner") leader.view.change_to({voter(1), learner(2)});
        leader.transfer(2, leader.first);
        leader.now += 1s;
        if (reason != "is not responding") leader.respond(2, reason == "too far behind" ? 9 : 10);
        if (reason == "leader changed") leader.status.leader.reset();
        if (reason == "lost its disk") leader.peer(2).lost = true;
        if (reason == "not connected") leader.view.disconnected = {2};
        if (reason == "is stopping") leader.admin.transfer.give_up();
        CHECK(!leader.advance());
        const bool may_pass = reason == "leader changed" || reason == "is stopping";
        CHECK_MESSAGE(leader.first.is(may_pass ? "try_again" : "refused", reason), reason);
        CHECK(!leader.view.get_pending_transfer());
    }
}

TEST_CASE("transfer_at_a_stop_goes_to_the_best_voter") {
    Leader leader;
    leader.respond(2, /*match=*/9);
    Progress& longest = leader.peer(3);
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

TEST_CASE("transfer_and_change_advance_in_the_same_turn") {
    Leader leader;
    leader.begin_addition();
    leader.transfer(3, leader.second);
    leader.now += 1ms;
    leader.respond(3);
    leader.respond(4);
    CHECK(leader.advance());
    CHECK(leader.second.kind == "done");
    CHECK((leader.transfers == std::vector{std::pair(ReplicaId{3}, leader.now)}));
    CHECK(leader.make_change() == "1 2 3 4");
}

TEST_CASE("transfer_waits_for_entries_that_are_not_committed_yet") {
    Leader leader;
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
    Leader leader;
    leader.transfer(2, leader.first);
    leader.peer(2).responded = leader.now + 1ms;
    CHECK(!leader.advance(999ms));
    CHECK(leader.first.is_open());
    CHECK(!leader.advance(1ms));
    CHECK(leader.first.is("refused", "is not responding"));
}

TEST_CASE("transfer_to_a_silent_replica_is_refused_early") {
    Leader leader;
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
    CHECK(leader.first.is("refused", "is not responding"));
    CHECK(!leader.view.get_pending_transfer());
}

TEST_CASE("transfer_at_a_stop_prefers_the_longer_log_to_the_later_answer") {
    Leader leader;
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

TEST_CASE("outcomes_of_a_transfer_that_cannot_begin") {
    Leader leader;
    leader.transfer(2, leader.first);
    const auto check_refusal = [&](Duration later, const std::string& why) {
        CHECK(!leader.advance(later));
        check_end(leader.first, "refused", why);
    };
    const std::string goes_on = "; this replica remains the leader";
    SUBCASE("the target has lost its disk") {
        leader.peer(2).lost = true;
        check_refusal(0s, "that replica has lost its disk; replace it");
    }
    SUBCASE("the target is not connected") {
        leader.view.disconnected = {2};
        check_refusal(0s, "that replica is not connected" + goes_on);
    }
    SUBCASE("the target was removed meanwhile") {
        leader.status.progress.erase(leader.status.progress.begin() + 1);
        check_refusal(0s, "that replica is not connected" + goes_on);
    }
    SUBCASE("the target responds, but lags") {
        leader.now += 1ms;
        leader.respond(2, /*match=*/9);
        leader.advance(998ms);
        CHECK(leader.first.is_open());
        check_refusal(1ms, "that replica is too far behind" + goes_on);
    }
    SUBCASE("the leader stops") {
        leader.admin.transfer.give_up();
        check_end(leader.first, "try_again", "this replica is stopping");
    }
    CHECK(leader.admin.is_idle());
    CHECK(!leader.view.get_pending_transfer());
}

TEST_CASE("addition_of_a_wildcard_address_is_refused") {
    Leader leader;
    leader.add({{4}, "0.0.0.0:7000"}, leader.first);
    CHECK(leader.first.is("refused", "--bind"));
}

TEST_CASE("transfer_is_not_done_during_an_automatic_one_to_another_replica") {
    Leader leader;
    leader.automatic_target = ReplicaId{3};
    SUBCASE("the leader is to stay") { leader.transfer(1, leader.first); }
    SUBCASE("it is asked for later") { leader.transfer(2, leader.first); }
    SUBCASE("it was asked for earlier") {
        leader.automatic_target.reset();
        leader.transfer(2, leader.first);
        leader.automatic_target = ReplicaId{3};
    }
    leader.now += 1ms;
    leader.respond(2);
    CHECK(!leader.advance());
    CHECK(leader.first.is("try_again", "in progress"));
    CHECK(!leader.view.get_pending_transfer());
    leader.transfer(3, leader.second);
    leader.now += 1ms;
    leader.respond(3);
    CHECK(leader.advance());
    CHECK(leader.second.kind == "done");
}
