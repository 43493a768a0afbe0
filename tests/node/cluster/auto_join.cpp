// Both sides of --auto-join in virtual time: when a leader replaces a member, and for how long a
// replica asks.
#include "little_raft/node/cluster/membership/auto_join.hpp"

#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

struct ScriptedTransport : ScriptedView {
    using View = ClusterView<Address>;

    Address address() const { return address_of(1); }
    Logger logger() { return log.logger(); }
    std::optional<Address> announced_address(ReplicaId id) const {
        return address_of(100 + id.value);
    }
    void ask_to_join(const std::set<std::string>& addresses) { asked = addresses; }
    bool asks_to_join() const { return !asked.empty(); }

    std::set<std::string> asked;
    RecordedLog log;
};

/// A member counts as silent after three seconds.
struct Leader {
    Leader() { transport.establish({three_voters}); }

    std::string request(std::uint64_t id, std::uint64_t address, Duration later = {}) {
        return responder.on_request({id}, address_of(address), now += later);
    }
    /// The members that the leader wants after this request. Empty: it wants no change.
    std::string change_after(std::uint64_t id, std::uint64_t address, Duration later = {}) {
        request(id, address, later);
        const std::optional<Membership> wanted = transport.on_change_possible();
        if (!wanted) return "";
        transport.change_to(wanted->members);
        return describe_members(wanted->members);
    }

    ScriptedTransport transport;
    MemberIds ids;
    Status status = status_with_leader(1);
    Time now = Time(1h);
    MembershipChange<ScriptedTransport::View, MemberIds> changes{{1},    transport, ids,
                                                                 status, 2s,        {}};
    JoinResponder<ScriptedTransport, MemberIds> responder{transport, ids, status, changes, 1s};
};

struct Joiner {
    /// The ids of the replicas that it asks.
    std::string advance() {
        requester.advance();
        std::string ids;
        for (const std::string& address : transport.asked)
            ids += Address::parse(address).value().host.back();
        return ids;
    }
    void hear(std::uint64_t from, const std::string& reply) {
        requester.on_reply(address_of(from).text(), reply);
    }
    void hear_of_leader(std::uint64_t from, std::uint64_t leader) {
        hear(from, std::string(leader_hint) + address_of(leader).text());
    }

    ScriptedTransport transport;
    JoinRequester<ScriptedTransport, Address> requester{
        {1}, {address_of(1).text(), address_of(2).text()}, transport};
};

}  // namespace

TEST_CASE("join_replaces_a_member_only_after_its_silence") {
    Leader leader;
    CHECK(leader.change_after(9, 3) == "");
    std::uint64_t address = 3;
    SUBCASE("since the first request") {}
    SUBCASE("also at the address that it has announced") { address = 103; }
    SUBCASE("since its last response") { leader.status.progress[2].responded = leader.now += 2s; }
    SUBCASE("since the first request in this term") {
        leader.status.term.value += 2;
        CHECK(leader.change_after(9, address, 1h) == "");
    }
    CHECK(leader.change_after(9, address, 3s) == "");
    CHECK(leader.change_after(9, address, 1ms) == "1 2 9L");
    CHECK(leader.transport.log.count("replica 3 was removed") == 1);
}

TEST_CASE("join_removes_a_predecessor_that_has_outlasted_the_addition_of_the_learner") {
    Leader leader;
    leader.transport.change_to({voter(1), voter(2), voter(3), {{9}, address_of(3).text(), true}});
    CHECK(leader.change_after(9, 3) == "");
    CHECK(leader.change_after(9, 3, 4s) == "1 2 9L");
}

TEST_CASE("join_counts_the_silence_of_each_member_apart") {
    Leader leader;
    CHECK(leader.change_after(9, 3) == "");
    CHECK(leader.change_after(8, 2, 1h) == "");
}

TEST_CASE("join_never_replaces_the_leader_or_readmits_a_member") {
    Leader leader;
    for (int round = 0; round < 2; ++round) CHECK(leader.change_after(9, 1, 1h) == "");
    leader.transport.change_to({voter(1), voter(2)});
    CHECK(leader.request(3, 2) == refusal_of_removed(3));
}

TEST_CASE("join_gives_up_a_learner_that_never_responds") {
    Leader leader;
    leader.transport.change_to({voter(1), voter(2), voter(3), learner(4)});
    leader.status.progress.push_back({.id = {4}});
    CHECK(contains(leader.request(4, 4), "is being added"));
    leader.changes.advance(leader.now += 4s);
    CHECK(contains(leader.request(4, 4), "gets no response"));
    CHECK(leader.changes.is_idle());
}

TEST_CASE("join_requests_are_not_passed_on_by_a_follower") {
    Leader follower;
    follower.status.leader = ReplicaId{2};
    CHECK(follower.request(9, 9) == std::string(leader_hint) + address_of(2).text());
    follower.status.leader.reset();
    CHECK(contains(follower.request(9, 9), "no leader is known"));
    CHECK(follower.changes.is_idle());
}

TEST_CASE("join_is_asked_for_until_the_promotion_is_settled") {
    Joiner joiner;
    CHECK(joiner.advance() == "2");
    joiner.hear_of_leader(2, 3);
    CHECK(joiner.advance() == "23");
    joiner.hear_of_leader(3, 5);
    joiner.hear_of_leader(2, 4);
    CHECK(joiner.advance() == "24");
    joiner.transport.establish({{learner(1), voter(2)}});
    CHECK(joiner.advance() == "24");
    joiner.transport.establish({{voter(1), voter(2)}, {learner(1), voter(2)}});
    CHECK(joiner.advance() == "24");
    joiner.transport.establish({{voter(1), voter(2)}});
    CHECK(joiner.advance() == "");
    joiner.transport.establish({three_voters, {voter(1), voter(2)}});
    CHECK(joiner.advance() == "");
}

TEST_CASE("join_tells_once_of_a_removal") {
    Joiner joiner;
    for (int round = 0; round < 2; ++round) {
        joiner.hear(2, "a reply");
        joiner.advance();
    }
    SUBCASE("by a reply") { joiner.hear(2, "it responded: " + refusal_of_removed(1)); }
    SUBCASE("by a member's refusal") { joiner.transport.is_refused_as_removed = true; }
    for (int round = 0; round < 2; ++round) joiner.advance();
    CHECK(joiner.transport.log.count("a reply") == 1);
    CHECK(joiner.transport.log.count("this replica was removed") == 1);
}

TEST_CASE("join_takes_the_id_of_the_directory_or_else_one_of_twelve_digits") {
    SimulatedProcess process;
    std::set<ReplicaId> ids;
    for (int draw = 0; draw < 100; ++draw) {
        const ReplicaId id = stored_or_random_id<SimulatedDisk>("/data");
        CHECK(std::to_string(id.value).size() == 12);
        CHECK(ids.insert(id).second);
    }
    const DrivenMachine first_run(process, "/data");
    CHECK(stored_or_random_id<SimulatedDisk>("/data").value == 1);
}

TEST_CASE("join_needs_the_same_address_in_the_membership_before_the_first_start") {
    const std::vector<std::string> only_itself{address_of(1).text()};
    const auto starts = [](const std::vector<std::string>& seeds, const Member& member,
                           bool has_log) {
        ScriptedTransport transport;
        transport.establish({{member}});
        try {
            JoinRequester<ScriptedTransport, Address>({1}, seeds, transport)
                .check_own_address(has_log);
            return true;
        } catch (const std::invalid_argument&) {
            return false;
        }
    };
    const Member elsewhere{{1}, address_of(7).text()};
    CHECK(!starts(only_itself, elsewhere, /*has_log=*/false));
    CHECK(starts(only_itself, elsewhere, /*has_log=*/true));
    CHECK(starts({}, elsewhere, /*has_log=*/false));
    CHECK(starts(only_itself, voter(1), /*has_log=*/false));
    CHECK(starts(only_itself, voter(2), /*has_log=*/false));
}

TEST_CASE("join_follows_only_valid_hints_and_only_its_own_removal") {
    Joiner joiner;
    joiner.hear(2, "it responded: " + std::string(leader_hint) + address_of(3).text());
    CHECK(joiner.advance() == "23");
    joiner.hear(2, std::string(leader_hint) + "no address");
    joiner.hear(2, refusal_of_removed(4));
    CHECK(joiner.advance() == "23");
    joiner.hear(3, refusal_of_removed(4));
    CHECK(joiner.transport.log.count(refusal_of_removed(4)) == 2);
    CHECK(joiner.transport.log.count("this replica was removed") == 0);
    joiner.hear(2, refusal_of_removed(1));
    CHECK(joiner.transport.log.count("this replica was removed") == 1);
}

TEST_CASE("join_gives_no_advice_to_a_replica_without_seeds") {
    ScriptedTransport transport;
    transport.is_refused_as_removed = true;
    JoinRequester<ScriptedTransport, Address>({1}, {}, transport).advance();
    CHECK(transport.log.lines.empty());
}

TEST_CASE("join_replies_why_a_change_cannot_begin") {
    Leader leader;
    CHECK(contains(leader.request(9, 3), "replica 3 has this address, and will not be replaced"));
    CHECK(contains(leader.request(3, 3, 4s), "it is a member already"));
    CHECK(contains(leader.request(8, 8), "is being added"));
    CHECK(contains(leader.request(7, 7), "another membership change is in progress"));
    CHECK(contains(leader.request(9, 3), "another membership change is in progress"));
    CHECK(leader.transport.log.count("was removed") == 0);
    leader.changes.give_up();
    CHECK(contains(leader.request(9, 3), "replica 3, which had this address, is being removed"));
}

TEST_CASE("join_removes_nobody_for_a_member_or_for_an_unknown_follower") {
    Leader leader;
    SUBCASE("a member asks from the address of another") {
        for (int round = 0; round < 2; ++round) CHECK(leader.change_after(2, 3, 1h) == "");
    }
    SUBCASE("the replica has no progress for that member") {
        leader.status.progress.pop_back();
        for (int round = 0; round < 2; ++round) CHECK(leader.change_after(9, 3, 1h) == "");
    }
}
