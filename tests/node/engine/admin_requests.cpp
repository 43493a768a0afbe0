// An operator's calls on their way to the leader: when they are repeated, and which replies count.
#include "little_raft/node/engine/admin_requests.hpp"

#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;
using Requests = AdminRequests<SimulatedEnvironment>;

/// Replica 1, which follows replica 2. The election timeout is 1 s.
struct Asking {
    Asking() {
        status.leader = ReplicaId{2};
        view.establish({three_voters});
    }

    void ask(Call::Kind kind, const Member& member, Ending& ending) {
        requests.add({kind, {}, member, now + 10s, ending.of_call()});
        advance();
    }
    /// Returns the number of requests that were sent so far.
    std::size_t advance(Duration later = {}) {
        requests.expire(now += later, "the time is over");
        requests.advance(now);
        return sent.size();
    }
    void reply(std::size_t attempt, Outcome::Kind kind) {
        requests.on(
            AdminReply{std::get<AdminRequest>(sent.at(attempt)).number, {kind, "a reason"}});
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

    SimulatedProcess process;
    DrivenMachine replica{process, "/data"};
    Status& status = replica.status;
    ScriptedView view;
    Time now = Time(1h);
    Ending first, second;
    std::vector<PeerMessage> sent;
    Requests::Administration administration{view, replica.machine, status, 2s, 1s, {}};
    Requests requests{
        view,           replica.machine,
        status,         1s,
        administration, [this](ReplicaId, const PeerMessage& message) {
                          sent.push_back(message); }};
};

}  // namespace

TEST_CASE("request_ends_at_its_deadline") {
    Asking replica;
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
            Asking replica;
            replica.view.change_to({voter(1), voter(2), voter(3), learner(4)});
            replica.ask(Call::add, voter(4), replica.first);
            replica.ask(kind, voter(id), replica.second);
            CHECK(replica.advance(1999ms) == 1);
            const bool passes = kind == Call::remove || (kind == Call::transfer && id == 3);
            CHECK(replica.advance(1ms) == (passes ? 3u : 2u));
            CHECK(replica.first.kind == (kind == Call::remove && id == 4 ? "unknown" : "open"));
        }
}

TEST_CASE("request_is_repeated_when_no_reply_can_be_expected") {
    Asking replica;
    replica.ask(Call::remove, {{3}}, replica.first);
    CHECK(replica.advance(1999ms) == 1);
    CHECK(replica.advance(1ms) == 2);
    replica.reply(1, Outcome::try_again);
    CHECK(replica.advance(99ms) == 2);
    CHECK(replica.advance(1ms) == 3);
    CHECK(replica.advance(100ms) == 3);
    ++replica.status.term.value;
    CHECK(replica.advance() == 4);
    CHECK(replica.advance(100ms) == 4);
}

TEST_CASE("request_is_refused_only_by_its_last_attempt") {
    Asking replica;
    replica.ask(Call::add, voter(4), replica.first);
    replica.advance(2s);
    replica.reply(0, Outcome::refused);
    replica.requests.on(
        AdminReply{std::get<AdminRequest>(replica.sent[1]).number + 1, {Outcome::done}});
    replica.advance();
    CHECK(replica.first.is_open());
    replica.reply(1, Outcome::refused);
    CHECK(replica.first.is("refused", "a reason"));
}

TEST_CASE("request_succeeds_by_any_attempt_or_by_the_log") {
    Asking replica;
    replica.ask(Call::remove, {{3}}, replica.first);
    replica.advance(2s);
    replica.view.establish({{voter(1), voter(2)}, three_voters});
    replica.view.report({{voter(1), voter(2)}}, MembershipState::queued);
    replica.advance();
    CHECK(replica.first.is_open());
    SUBCASE("a late reply") { replica.reply(0, Outcome::done); }
    SUBCASE("the log") { replica.view.establish({{voter(1), voter(2)}}); }
    replica.advance();
    CHECK(replica.first.kind == "done");
}

TEST_CASE("request_for_a_transfer_is_refused_only_if_no_attempt_has_begun") {
    Asking replica;
    replica.ask(Call::transfer, {{3}}, replica.first);
    replica.advance(2s);
    replica.reply(1, Outcome::refused);
    CHECK(replica.first.is_open());
    SUBCASE("the first attempt has failed") {
        replica.reply(0, Outcome::try_again);
        CHECK(replica.first.kind == "refused");
    }
    SUBCASE("the first attempt has begun") {
        replica.reply(0, Outcome::done);
        CHECK(replica.first.is_open());
        replica.status.leader = ReplicaId{3};
        replica.advance();
        CHECK(replica.first.kind == "done");
    }
}

TEST_CASE("request_for_a_transfer_to_the_leader_reaches_the_leader") {
    Asking replica;
    replica.ask(Call::transfer, {{2}}, replica.first);
    CHECK((replica.first.kind == "done" && replica.sent.size() == 1));
    replica.status.leader = ReplicaId{1};
    ReplicaId chosen;
    replica.administration.transfer.on_transfer = [&](ReplicaId id, Time) { chosen = id; };
    CHECK(replica.answer_to(Call::transfer, {{1}}) == "done");
    CHECK(chosen.value == 1);
}

TEST_CASE("request_is_answered_only_from_a_settled_membership") {
    Asking replica;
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
