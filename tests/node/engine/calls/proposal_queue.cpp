// Which of the proposals that arrive at a leader reach its log.
#include "little_raft/node/engine/calls/proposal_queue.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// The sequences of the proposals that reach the log, after these have arrived from one replica.
std::string taken_of(const std::vector<Proposal>& arrivals) {
    ProposalQueue queue;
    for (const Proposal& proposal : arrivals) queue.add({2}, proposal);
    std::string sequences;
    for (const Proposal& proposal : queue.take()) sequences += std::to_string(proposal.sequence);
    CHECK(queue.take().empty());
    return sequences;
}

}  // namespace

TEST_CASE("leadership_drops_only_obsolete_proposals") {
    const auto batch = [](std::uint64_t sequence, std::uint64_t first, std::uint64_t client = 1) {
        return Proposal{{client}, sequence, first, OrderedBatch{}};
    };
    const Proposal probe{{1}, 0, 1, Batch{}}, tick{{}, 8, 0, TimerTick{}};
    CHECK(taken_of({batch(1, 1), batch(2, 1), batch(3, 1)}) == "123");
    CHECK(taken_of({batch(1, 1), batch(2, 1), batch(3, 2)}) == "23");
    CHECK(taken_of({batch(1, 1), batch(2, 1), batch(3, 1), batch(2, 1)}) == "12");
    CHECK(taken_of({batch(1, 1), batch(2, 1, /*client=*/2)}) == "2");
    CHECK(taken_of({batch(1, 1), probe, probe}) == "10");
    CHECK(taken_of({tick, {{}, 9, 0, RaiseClusterVersion{}}, tick}) == "98");
}
