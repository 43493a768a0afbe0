// For which members a replica keeps its log, and for how long.
#include "little_raft/node/cluster/snapshots/log_claims.hpp"

#include "tests/node/fixtures/parts.hpp"

using namespace part_tests;

TEST_CASE("a_claim_ends_after_a_time_that_suits_the_snapshot_or_at_the_limit") {
    for (const auto& [snapshot_bytes, lasts] :
         {std::pair<std::uint64_t, Duration>{1'000'000, 10min}, {200'000'000'000, 20'000s}}) {
        Status status = status_with_leader(2);
        status.commit_index = status.snapshot.index = {900};
        LogClaims claims(status, 10min);
        CHECK(claims.update({10}, snapshot_bytes, {}) == Index{10});  // Nothing is known yet.
        claims.on_report({2}, {900}, {});
        claims.on_report({3}, {100}, Time(1s));
        claims.on_report({3}, {5}, Time(9s));  // It has restarted.
        CHECK(claims.update({100}, snapshot_bytes, Time(lasts)) == Index{100});
        CHECK(claims.update({101}, snapshot_bytes, Time(lasts)) == Index{900});
        CHECK(claims.update({100}, snapshot_bytes, Time(lasts + 1s)) == Index{900});
    }
}

TEST_CASE("a_transfer_claims_the_log_for_as_long_as_the_follower_responds") {
    Status status = status_with_leader(1);
    status.commit_index = status.snapshot.index = status.progress[1].match_index = {900};
    little_raft::detail::set_state(status.progress[2], Progress::snapshot, {101});
    LogClaims claims(status, 10min);
    CHECK(claims.update({10}, 1, {}) == Index{100});
    status.progress[2].responded = Time(5h);
    CHECK(claims.update({10}, 1, Time(5h)) == Index{100});
    status.progress.pop_back();
    CHECK(claims.update({10}, 1, Time(5h)) == Index{900});
}

TEST_CASE("a_member_that_was_absent_at_the_start_claims_all_that_is_kept") {
    for (const std::uint64_t leader : {1U, 2U}) {
        Status status = status_with_leader(leader);
        status.commit_index = status.snapshot.index = {900};
        status.progress[2].match_index = {};
        LogClaims claims(status, 10min);
        CHECK(claims.update({10}, 1, {}) == Index{10});
        claims.on_report({2}, {900}, {});
        claims.on_report({3}, {5}, {});  // It has restarted, and knows only its snapshot.
        CHECK(claims.update({50}, 1, Time(1min)) == Index{50});
        CHECK(claims.update({50}, 1, Time(11min)) == Index{900});
    }
}

// After a start, the base rises by one entry whose term is unknown.
TEST_CASE("a_report_of_the_base_does_not_end_the_claim_when_the_base_rises") {
    for (const std::uint64_t leader : {1U, 2U}) {
        Status status = status_with_leader(leader);
        status.commit_index = status.snapshot.index = status.progress[1].match_index = {900};
        status.progress[2].match_index = {};
        LogClaims claims(status, 10min);
        CHECK(claims.update({10}, 1, {}) == Index{10});
        claims.on_report({2}, {900}, {});
        claims.on_report({3}, {10},
                         {});  // It has restarted, and does not know of the commit of 11.
        CHECK(claims.update({11}, 1, Time(1s)) == Index{11});
    }
}

TEST_CASE("a_member_that_keeps_reporting_the_same_entry_loses_its_claim") {
    Status status = status_with_leader(2);
    status.commit_index = status.snapshot.index = {900};
    LogClaims claims(status, 10min);
    claims.update({10}, 1, {});
    claims.on_report({2}, {900}, {});
    claims.on_report({3}, {100}, {});
    claims.on_report({3}, {100}, Time(9min));
    CHECK(claims.update({10}, 1, Time(9min)) == Index{100});
    CHECK(claims.update({10}, 1, Time(11min)) == Index{900});
}
