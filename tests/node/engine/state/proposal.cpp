// The kinds of entries: the cluster versions that they need, their times, and which of them begin a
// cluster.
#include "little_raft/node/engine/state/proposal.hpp"

#include "tests/node/fixtures/parts.hpp"

using namespace part_tests;

TEST_CASE("proposal_names_the_cluster_version_that_its_kind_needs") {
    const std::vector<std::pair<Proposal, std::uint64_t>> kinds{
        {{.command = CloseSession{}}, 1},
        {{.command = OpenSession{}}, 1},
        {{.command = Batch{}}, 1},
        {{.command = RaiseClusterVersion{9}}, 9},
        {{.command = OrderedBatch{}}, 2},
        {{.command = StampedBatch{}}, 3},
        {{.command = TimerTick{}}, 3},
        {{.command = VerifyState{}}, 3},
        {{.command = RecordPrograms{}}, 4},
        {{.command = RaiseNodeVersion{}}, 4},
        {{.command = BeginAtNodeVersion{}}, 4},
        {{.command = SequencedBatch{}}, 5}};
    REQUIRE(kinds.size() == std::variant_size_v<decltype(Proposal::command)>);
    for (std::size_t kind = 0; kind < kinds.size(); ++kind) {
        CHECK(kinds[kind].first.get_id().kind == kind);  // The order is a stored format.
        CHECK(kinds[kind].first.get_cluster_version() == kinds[kind].second);
    }
}

TEST_CASE("proposal_takes_the_leaders_time_in_whole_microseconds") {
    Proposal batch{.command = StampedBatch{}}, tick{.command = TimerTick{}},
        raise{.command = RaiseNodeVersion{2}}, plain{.command = OrderedBatch{}};
    const auto fraction = std::chrono::floor<WallTime::duration>(999ns);
    for (Proposal* each : {&batch, &tick, &raise, &plain}) each->stamp(WallTime(5s) + fraction);
    CHECK((batch.time() == 5s));
    CHECK((plain.time() == 0s));
    CHECK((std::get<TimerTick>(tick.command).time == 5s));
    CHECK((std::get<RaiseNodeVersion>(raise.command).time == 5s));
}

TEST_CASE("proposal_begins_a_cluster_only_with_an_identity_and_without_a_session") {
    const std::string identity(identity_size, 'i');
    const auto beginning = Proposal{.command = Batch{{}, identity}}.beginning();
    REQUIRE(beginning);
    CHECK(beginning->version == 1);
    CHECK(std::string_view(beginning->identity) == identity);
    for (const Proposal& other :
         {Proposal{{1}, 1, 1, Batch{{}, identity}}, Proposal{.command = Batch{{}, "short"}},
          Proposal{.command = Batch{{}, identity + "long"}}, Proposal{.command = TimerTick{}}})
        CHECK(!other.beginning());
}
