// The kit's checks on state machines whose SnapshotData is AllMembers.
//
// Labels: slow nightly_only
#include <doctest/doctest.h>

#include "../../examples/addons/little_raft_exactly_once.hpp"
#include "../testing/little_raft_testing.hpp"

namespace {

using namespace little_raft::testing;
namespace lr = little_raft;

struct Tickets {
    using Transition = std::string;
    using SnapshotData = lr::AllMembers;
    int apply_transition(const std::string& name) { return holders[name] = ++last; }
    std::map<std::string, int> holders;
    int last = 0;
};

/// Takes its counter for a local member.
struct ForgetfulTickets : Tickets {};
void fields(auto& bytes, ForgetfulTickets& tickets) {
    bytes(tickets.holders, bytes.omit(tickets.last));
}

template <class M>
struct AnsweringTest : Subject<lr::AnsweringMachine<M>> {
    static lr::RaftCall<std::string> transition(Random& random, std::uint64_t id) {
        return {id, std::to_string(random.below(5))};
    }
    static auto state(const M& tickets) { return tickets.holders; }
};

struct SessionsTest : Subject<lr::ExactlyOnceMachine<Tickets>> {
    static constexpr bool members_change = true;
    static Machine::Transition transition(Random& random, std::uint64_t id) {
        if (random.one_in(5)) return {id, {.opens = lr::OpenSession{}}};
        return {id, {std::to_string(random.below(5)), lr::RaftRequestId{{1}, random.below(20)}}};
    }
    static auto state(const Tickets& tickets) { return tickets.holders; }
};

}  // namespace

TEST_CASE("derived snapshots pass, with fixed members and with changing ones") {
    for (const Check& result :
         {check_snapshots<AnsweringTest<Tickets>>(), check_snapshots<SessionsTest>()})
        CHECK_MESSAGE(result.passed, result.text);
    const auto result = check<SessionsTest>({.schedules = 50});
    CHECK_MESSAGE(result.passed, result.text);
}

TEST_CASE("a member that fields() should not omit is found") {
    const Check result = check_snapshots<AnsweringTest<ForgetfulTickets>>();
    CHECK_FALSE(result.passed);
    CHECK(result.text.find("the snapshot is missing something") != std::string::npos);
}
