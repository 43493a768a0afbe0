// Which wait for apply counts as a lag, when it is reported, and which reports slow a submitter.
#include "little_raft/node/engine/calls/apply_lags.hpp"

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

/// Replica 1, of voters 1 to 3 and the learner 4.
struct Lagging {
    Lagging() {
        status.id = {1};
        for (std::uint64_t id = 1; id <= 4; ++id) status.progress.push_back({{id}, id <= 3});
    }

    std::optional<LagReport> commit(std::uint64_t index) {
        status.commit_index = {index};
        return lags.advance(now, worked, 5ms);
    }
    std::optional<LagReport> apply(std::uint64_t index, Duration takes) {
        status.last_applied = {index};
        return lags.advance(now += takes, worked += takes, 5ms);
    }

    Time now = Time(1h);
    Duration worked = {};
    Status status;
    ApplyLags lags{status, 1s};
};

}  // namespace

TEST_CASE("lag_begins_when_further_entries_are_committed") {
    Lagging replica;
    CHECK(!replica.commit(100));
    CHECK(!replica.apply(1, 100ms));
    CHECK(!replica.commit(101));
    const LagReport report = replica.apply(2, 100ms).value();
    CHECK(report.lag == 100ms);
    CHECK(report.cost == 5ms);
    CHECK(!replica.apply(3, 1ms));
    CHECK(replica.lags.own() == 101ms);
    CHECK(replica.apply(100, 1ms).value().lag == 0ms);
    CHECK(!replica.apply(101, 1s));  // An idle replica sends nothing.
}

TEST_CASE("lag_leaves_out_a_stall") {
    Lagging replica;
    replica.commit(100);
    replica.commit(101);
    replica.now += 1min;
    CHECK(replica.apply(1, 100ms).value().lag == 100ms);
}

TEST_CASE("lag_of_the_fastest_majority_of_voters_counts") {
    Lagging replica;
    ApplyLags& lags = replica.lags;
    lags.on({4}, {9s}, replica.now);
    lags.on({2}, {5s}, replica.now);
    CHECK(lags.of_majority(replica.now).lag == 0s);
    lags.on({3}, {2s}, replica.now + 500ms);
    CHECK(lags.of_majority(replica.now + 1s).lag == 2s);
    CHECK(lags.of_majority(replica.now + 1001ms).lag == 0s);  // The first report is old.
}

TEST_CASE("lag_counts_unless_more_than_half_of_the_voters_have_none") {
    for (std::uint64_t voters = 2; voters <= 4; ++voters) {
        Lagging replica;
        for (Progress& member : replica.status.progress) member.votes = member.id.value <= voters;
        for (std::uint64_t lagging = 1; lagging < voters; ++lagging) {
            replica.lags.on({1 + lagging}, {5s}, replica.now);
            CHECK(replica.lags.of_majority(replica.now).lag == (2 * lagging < voters ? 0s : 5s));
        }
    }
}

TEST_CASE("speed_of_the_majority_outlasts_its_lag") {
    Lagging replica;
    replica.commit(0);
    for (const std::uint64_t id : {2U, 3U}) replica.lags.on({id}, {0s, 15ms}, replica.now);
    CHECK(replica.lags.of_majority(replica.now + 1s).cost == 15ms);
    replica.lags.advance(replica.now, replica.worked, 5us);
    CHECK(replica.lags.of_majority(replica.now + 1s).cost <= 15us);
    CHECK(replica.lags.of_majority(replica.now + 1min).cost <= 5us);
}
