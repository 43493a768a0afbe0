// An operator's calls on their way to the leader: to whom they go and in which order, when they are
// repeated, which replies count, and what they say when they fail.
#include "little_raft/node/engine/admin/admin_requests.hpp"

#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;
using Requests = AdminRequests<SimulatedEnvironment>;

/// Replica 1, which follows replica 2. The election timeout is 1 s, and a call has 10 s.
struct Requesting {
    Requesting() {
        status.leader = ReplicaId{2};
        view.establish({three_voters});
    }

    bool ask(Call::Kind kind, const Member& member, Ending& ending) {
        requests.add({kind, {}, member, now + 10s, ending.of_call()});
        return advance();
    }
    bool advance(Duration later = {}) {
        requests.expire(now += later, "the timeout expired");
        return requests.advance(now);
    }
    /// Returns the number of requests that were sent so far.
    std::size_t sent_after(Duration later = {}) {
        advance(later);
        return sent.size();
    }
    const AdminRequest& request(std::size_t place) const {
        return std::get<AdminRequest>(sent.at(place));
    }
    void reply(std::size_t place, const Outcome& outcome) {
        requests.on(AdminReply{request(place).number, outcome});
        advance();
    }
    /// What this replica answers at once as the leader.
    std::string answer_to(Call::Kind kind, const Member& member) {
        sent.clear();
        requests.on({2}, {7, kind, member}, now);
        Ending ending;
        for (const PeerMessage& each : sent)
            ending.of_request()(std::get<AdminReply>(each).outcome);
        return ending.kind;
    }
    /// The ids that the requests name.
    std::string named() const {
        std::string ids;
        for (std::size_t place = 0; place < sent.size(); ++place)
            ids += std::to_string(request(place).member.id.value);
        return ids;
    }
    void enter_learner() { view.change_to({voter(1), voter(2), voter(3), learner(4)}); }
    void record(ReplicaId to, const PeerMessage& message) {
        receivers += std::to_string(to.value);
        sent.push_back(message);
    }

    SimulatedProcess process;
    DrivenMachine replica{process, "/data"};
    Status& status = replica.status;
    ScriptedView view;
    Time now = Time(1h);
    Ending first, second, third;
    std::vector<PeerMessage> sent;
    std::string receivers;
    ReplicaId chosen;  ///< The target of the last transfer.
    const TransferHooks hooks{.on_transfer = [this](ReplicaId id, Time) { chosen = id; }};
    Requests::Administration administration{view, replica.machine, status, 2s, 1s, {}, {}, hooks};
    Requests requests{view, replica.machine, status,
                      1s,   administration,  std::bind_front(&Requesting::record, this)};
};

}  // namespace

TEST_CASE("request_ends_at_its_deadline") {
    Requesting replica;
    std::string expected = "not_done";
    SUBCASE("without a leader") { replica.status.leader.reset(); }
    SUBCASE("without a connection") { replica.view.disconnected = {2}; }
    SUBCASE("without a reply") { expected = "unknown"; }
    replica.ask(Call::remove, {{3}}, replica.first);
    replica.ask(Call::transfer, {{3}}, replica.second);
    replica.advance(10s - 1ms);
    CHECK(replica.first.is_open());
    replica.advance(1ms);
    CHECK(replica.first.kind == expected);
    CHECK(replica.second.kind == "not_done");
    CHECK(replica.requests.is_idle());
}

TEST_CASE("request_passes_a_slow_addition_unless_it_depends_on_it") {
    for (const auto kind : {Call::add, Call::remove, Call::transfer})
        for (const std::uint64_t id : {3u, 4u}) {
            Requesting replica;
            replica.enter_learner();
            replica.ask(Call::add, voter(4), replica.first);
            replica.ask(kind, voter(id), replica.second);
            CHECK(replica.sent_after(Requests::attempt_time - 1ms) == 1);
            const bool passes = kind == Call::remove || (kind == Call::transfer && id == 3);
            CHECK(replica.sent_after(1ms) == (passes ? 3u : 2u));
            CHECK(replica.first.kind == (kind == Call::remove && id == 4 ? "unknown" : "open"));
        }
}

TEST_CASE("request_is_repeated_when_no_reply_can_be_expected") {
    Requesting replica;
    replica.ask(Call::remove, {{3}}, replica.first);
    CHECK(replica.sent_after(1s) == 1);
    CHECK(replica.sent_after(4s) == 2);
    replica.reply(1, {Outcome::try_again});
    CHECK(replica.sent_after() == 2);
    CHECK(replica.sent_after(1s) == 3);
    CHECK(replica.sent_after(100ms) == 3);
    ++replica.status.term.value;
    CHECK(replica.sent_after() == 4);
    CHECK(replica.sent_after(100ms) == 4);
}

TEST_CASE("request_is_refused_only_by_its_last_attempt") {
    Requesting replica;
    replica.ask(Call::add, voter(4), replica.first);
    replica.advance(2s);
    replica.reply(0, {Outcome::refused});
    replica.requests.on(AdminReply{replica.request(1).number + 1, {Outcome::done}});
    replica.advance();
    CHECK(replica.first.is_open());
    replica.reply(1, {Outcome::refused, "a reason"});
    CHECK(replica.first.is("refused", "a reason"));
}

TEST_CASE("request_succeeds_by_any_attempt_or_by_the_log") {
    Requesting replica;
    replica.ask(Call::remove, {{3}}, replica.first);
    replica.advance(2s);
    replica.view.establish({{voter(1), voter(2)}, three_voters});
    replica.view.report({{voter(1), voter(2)}}, MembershipState::queued);
    replica.advance();
    CHECK(replica.first.is_open());
    SUBCASE("a late reply") { replica.reply(0, {Outcome::done}); }
    SUBCASE("the log") { replica.view.establish({{voter(1), voter(2)}}); }
    replica.advance();
    CHECK(replica.first.kind == "done");
}

TEST_CASE("request_for_a_transfer_is_refused_only_if_no_attempt_has_begun") {
    Requesting replica;
    replica.ask(Call::transfer, {{3}}, replica.first);
    replica.advance(2s);
    replica.reply(1, {Outcome::refused});
    CHECK(replica.first.is_open());
    SUBCASE("the first attempt has failed") {
        replica.reply(0, {Outcome::try_again});
        CHECK(replica.first.kind == "refused");
    }
    SUBCASE("the first attempt has begun") {
        replica.reply(0, {Outcome::done});
        CHECK(replica.first.is_open());
        replica.status.leader = ReplicaId{3};
        replica.advance();
        CHECK(replica.first.kind == "done");
    }
}

TEST_CASE("request_for_a_transfer_to_the_leader_reaches_the_leader") {
    Requesting replica;
    replica.ask(Call::transfer, {{2}}, replica.first);
    CHECK(replica.sent.size() == 1);
    replica.reply(0, {Outcome::try_again});  // It is handing over.
    CHECK(replica.first.is_open());
    replica.advance(100ms);
    replica.reply(1, {});
    CHECK(replica.first.kind == "done");
    replica.status.leader = ReplicaId{1};
    CHECK(replica.answer_to(Call::transfer, {{1}}) == "done");
    CHECK(replica.chosen.value == 1);
}

TEST_CASE("request_is_answered_only_from_a_settled_membership") {
    Requesting replica;
    CHECK(replica.answer_to(Call::add, voter(3)) == "open");
    replica.status.leader = ReplicaId{1};
    const std::vector<Member> next{voter(1), voter(2), learner(4)};
    replica.view.establish({next, three_voters});
    CHECK(replica.answer_to(Call::add, learner(4)) == "try_again");
    replica.view.report({next}, MembershipState::queued);
    CHECK(replica.answer_to(Call::add, learner(4)) == "try_again");
    replica.view.report({next}, MembershipState::applied);
    CHECK(replica.answer_to(Call::add, learner(4)) == "done");
    CHECK(replica.answer_to(Call::remove, {{3}}) == "done");
    CHECK(replica.answer_to(Call::remove, {{9}}) == "refused");
    CHECK(replica.answer_to(Call::add, {{4}, address_of(5).text(), true}) == "refused");
    CHECK(replica.answer_to(Call::add, voter(0)) == "refused");
    CHECK(replica.answer_to(Call::add, {{5}, "no address"}) == "refused");
    CHECK(replica.answer_to(Call::add, voter(4)) == "open");
}

TEST_CASE("request_goes_to_each_new_leader_under_a_new_number") {
    Requesting replica;
    replica.status.leader.reset();
    replica.ask(Call::add, learner(4), replica.first);
    CHECK(replica.sent.empty());
    CHECK(!replica.requests.is_idle());
    for (const std::uint64_t leader : {2u, 3u}) {
        ++replica.status.term.value;
        replica.status.leader = ReplicaId{leader};
        CHECK(!replica.advance(100ms));
    }
    REQUIRE(replica.receivers == "23");
    CHECK(replica.request(0).number != replica.request(1).number);
    CHECK(replica.request(1).kind == Call::add);
    CHECK(to_bytes(replica.request(1).member) == to_bytes(learner(4)));
}

TEST_CASE("request_waits_for_the_one_before_it_and_takes_none_of_its_replies") {
    Requesting replica;
    replica.ask(Call::add, voter(4), replica.first);
    replica.ask(Call::add, voter(5), replica.second);
    replica.ask(Call::transfer, {{2}}, replica.third);
    CHECK(replica.named() == "4");
    CHECK(replica.third.is_open());
    replica.reply(0, {});
    CHECK(replica.first.kind == "done");
    CHECK(replica.named() == "45");
    replica.reply(0, {});
    replica.reply(0, {Outcome::refused});
    CHECK(replica.second.is_open());
    replica.reply(1, {Outcome::refused});
    CHECK(replica.second.kind == "refused");
    replica.reply(2, {});
    CHECK(replica.third.kind == "done");
    CHECK(replica.requests.is_idle());
}

TEST_CASE("request_that_has_expired_is_not_sent_again_and_frees_the_next") {
    Requesting replica;
    replica.ask(Call::add, voter(4), replica.first);
    replica.now += 1s;
    replica.ask(Call::remove, {{3}}, replica.second);
    replica.advance(9s);
    CHECK(replica.first.kind == "unknown");
    CHECK(replica.second.is_open());
    CHECK(replica.named() == "43");
}

TEST_CASE("request_stays_done_whatever_other_attempts_say") {
    Requesting replica;
    replica.ask(Call::add, voter(4), replica.first);
    replica.advance(2s);
    replica.requests.on(AdminReply{replica.request(0).number, {}});
    replica.reply(1, {Outcome::refused});
    CHECK(replica.first.kind == "done");
}

TEST_CASE("request_is_not_done_by_a_log_that_only_looks_right") {
    Requesting replica;
    replica.view.change_to({voter(1), voter(2)});
    SUBCASE("the removal of a stranger") { replica.ask(Call::remove, {{9}}, replica.first); }
    SUBCASE("the addition of a former member") { replica.ask(Call::add, voter(3), replica.first); }
    SUBCASE("the addition of the leader") { replica.ask(Call::add, learner(2), replica.first); }
    SUBCASE("the removal of the leader") { replica.ask(Call::remove, {{2}}, replica.first); }
    CHECK(replica.first.is_open());
    replica.reply(0, {Outcome::refused, "a reason"});
    CHECK(replica.first.is("refused", "a reason"));
}

TEST_CASE("request_that_times_out_names_the_last_obstacle_and_its_learner") {
    for (const bool is_learner : {false, true}) {
        Requesting replica;
        replica.ask(Call::add, voter(is_learner ? 4 : 3), replica.first);
        replica.enter_learner();
        const Outcome replies[] = {{Outcome::try_again, "why", "; an old obstacle"},
                                   {Outcome::unknown, "why", "; an obstacle"},
                                   {Outcome::try_again, "why"}};
        for (std::size_t place = 0; place < std::size(replies); ++place) {
            replica.reply(place, replies[place]);
            replica.advance(100ms);
        }
        CHECK(replica.first.is_open());
        replica.advance(10s);
        CHECK(replica.first.is("unknown", "the timeout expired"));
        CHECK(replica.first.text.ends_with("; an obstacle"));
        CHECK(!contains(replica.first.text, "old"));
        CHECK(contains(replica.first.text, "still a learner") == is_learner);
    }
}

TEST_CASE("request_is_not_refused_if_it_may_have_added_a_learner_that_is_gone") {
    const auto end_of = [](Call::Kind kind, bool was_learner, bool stays) {
        Requesting replica;
        replica.ask(kind, voter(4), replica.first);
        if (was_learner) replica.enter_learner();
        replica.advance();
        if (!stays) replica.view.report({three_voters}, MembershipState::queued);
        replica.advance();
        replica.reply(0, {Outcome::refused});
        return replica.first.kind;
    };
    CHECK(end_of(Call::add, /*was_learner=*/true, /*stays=*/false) == "unknown");
    CHECK(end_of(Call::add, /*was_learner=*/true, /*stays=*/true) == "refused");
    CHECK(end_of(Call::add, /*was_learner=*/false, /*stays=*/false) == "refused");
    CHECK(end_of(Call::transfer, /*was_learner=*/true, /*stays=*/false) == "refused");

    Requesting replica;  // Its learner is gone before anything is sent.
    replica.enter_learner();
    replica.view.disconnected = {2};
    replica.ask(Call::add, voter(4), replica.first);
    replica.view.change_to(three_voters);
    replica.view.disconnected = {};
    replica.advance();
    replica.reply(0, {Outcome::refused});
    CHECK(replica.first.kind == "refused");
}

TEST_CASE("request_passes_nothing_but_an_addition_whose_learner_is_there") {
    Requesting replica;
    SUBCASE("an addition that has not begun") { replica.ask(Call::add, voter(4), replica.first); }
    SUBCASE("the removal of a learner") {
        replica.enter_learner();
        replica.ask(Call::remove, {{4}}, replica.first);
    }
    replica.ask(Call::remove, {{3}}, replica.second);
    replica.advance(5s);
    CHECK(replica.named() == "44");
}

TEST_CASE("request_gives_an_addition_two_seconds_from_its_first_attempt") {
    Requesting replica;
    replica.enter_learner();
    replica.view.disconnected = {2};
    replica.ask(Call::add, voter(4), replica.first);
    replica.ask(Call::transfer, {{2}}, replica.second);
    replica.advance(3s);
    replica.view.disconnected = {};
    replica.advance();
    replica.reply(0, {Outcome::try_again});
    replica.advance(Requests::attempt_time - 1ms);
    CHECK(replica.named() == "44");
    CHECK(replica.second.is_open());
    replica.advance(1ms);
    CHECK(replica.named() == "442");
    replica.reply(2, {});
    CHECK(replica.second.kind == "done");
    CHECK(replica.first.is_open());
}

TEST_CASE("request_that_needs_an_earlier_addition_holds_back_those_behind_it") {
    Requesting replica;
    replica.view.change_to({voter(2), learner(1), learner(4)});
    replica.ask(Call::add, voter(4), replica.first);
    Ending last;
    std::string expected = "44";
    SUBCASE("it removes the only voter") { replica.ask(Call::remove, {{2}}, replica.second); }
    SUBCASE("it names a replica whose addition waits") {
        replica.ask(Call::add, voter(5), replica.second);
        replica.ask(Call::remove, {{5}}, replica.third);
    }
    SUBCASE("but a transfer to the only voter needs none") {
        replica.ask(Call::add, voter(5), replica.second);
        replica.ask(Call::transfer, {{2}}, replica.third);
        expected = "4421";
    }
    replica.ask(Call::remove, {{1}}, last);
    replica.advance(2s);
    if (replica.named() == "442") replica.reply(2, {});  // The leader confirms the transfer.
    CHECK(replica.named() == expected);
    CHECK(replica.first.is_open());
    CHECK(replica.second.is_open());
    replica.advance(10s);
}

TEST_CASE("request_for_a_transfer_is_not_repeated_to_its_target") {
    Requesting replica;
    replica.ask(Call::transfer, {{3}}, replica.first);
    replica.reply(0, {});
    replica.advance(100ms);
    replica.reply(1, {Outcome::refused});
    CHECK(replica.first.is_open());
    ++replica.status.term.value;
    replica.status.leader = ReplicaId{3};
    replica.advance(1s);
    CHECK(replica.first.kind == "done");
    CHECK(replica.receivers == "22");
}

TEST_CASE("request_of_the_leader_itself_needs_no_connection") {
    Requesting leader;
    leader.status.leader = ReplicaId{1};
    leader.view.disconnected = {1};
    CHECK(leader.ask(Call::add, learner(4), leader.first));
    CHECK(!leader.advance());
    leader.view.change_to(leader.view.on_change_possible().value().members);
    leader.advance();
    CHECK(leader.first.kind == "done");
    CHECK(describe_members(leader.view.membership().members) == "1 2 3 4L");
    leader.ask(Call::remove, {{9}}, leader.second);
    leader.advance();
    CHECK(leader.second.is("refused", "no member"));
    CHECK(leader.sent.empty());
}

TEST_CASE("request_of_another_replica_is_answered_to_it_by_the_leader_alone") {
    Requesting replica;
    const AdminRequest removal{77, Call::remove, {{2}}};
    replica.requests.on({3}, removal, replica.now);
    CHECK(!replica.advance());
    CHECK(replica.administration.is_idle());
    replica.status.leader = ReplicaId{1};
    replica.requests.on({3}, removal, replica.now);
    CHECK(replica.advance());
    CHECK(replica.sent.empty());
    replica.view.change_to(replica.view.on_change_possible().value().members);
    CHECK(describe_members(replica.view.membership().members) == "1 3");
    REQUIRE(replica.receivers == "3");
    const AdminReply reply = std::get<AdminReply>(replica.sent[0]);
    CHECK(reply.number == 77);
    CHECK(reply.outcome.kind == Outcome::done);
}

TEST_CASE("request_that_holds_already_must_hold_in_each_detail") {
    const std::tuple<Call::Kind, Member, Outcome::Kind> rows[] = {
        {Call::add, voter(3), Outcome::done},
        {Call::add, learner(3), Outcome::refused},
        {Call::add, {{3}, address_of(4).text()}, Outcome::refused},
        {Call::backup, voter(3), Outcome::refused}};
    for (const auto& row : rows) {
        Requesting leader;
        leader.status.leader = ReplicaId{1};
        leader.requests.on({2}, {7, std::get<0>(row), std::get<1>(row)}, leader.now);
        CHECK(std::get<AdminReply>(leader.sent.at(0)).outcome.kind == std::get<2>(row));
    }
}

TEST_CASE("request_for_a_transfer_does_not_wait_for_a_settled_membership") {
    Requesting leader;
    leader.status.leader = ReplicaId{1};
    leader.view.report({{voter(1), voter(3)}}, MembershipState::queued);
    leader.view.report({{voter(1), voter(3)}}, MembershipState::committed);
    leader.requests.on({2}, {7, Call::remove, {{2}}}, leader.now);
    CHECK(std::get<AdminReply>(leader.sent.at(0)).outcome.kind == Outcome::try_again);
    leader.requests.on({2}, {8, Call::transfer, {{3}}}, leader.now);
    leader.status.progress[2].last_contact = leader.now + 1ms;
    CHECK(leader.administration.advance(leader.now + 1ms));
    CHECK((leader.view.get_pending_transfer() == ReplicaId{3}));
    CHECK(std::get<AdminReply>(leader.sent.at(1)).outcome.kind == Outcome::done);
}

TEST_CASE("request_for_a_change_is_refused_without_waiting_for_earlier_replies") {
    Requesting replica;
    replica.ask(Call::remove, {{9}}, replica.first);
    replica.advance(2s);
    replica.reply(1, {Outcome::refused});
    CHECK(replica.first.kind == "refused");
}
