// The test kit of little_raft: property tests for your own state machine, network format and disk.
//
//     struct BankTest : little_raft::testing::Subject<Bank> {
//         static Transfer transition(little_raft::testing::Random& random, std::uint64_t number);
//         static bool equal(const Bank& a, const Bank& b) { return a.balances == b.balances; }
//     };
//     TEST_CASE("bank") {
//         auto result = little_raft::testing::check<BankTest>();
//         CHECK_MESSAGE(result.passed, result.text);
//     }
//
// It needs no test framework and no library but the standard one. Where you have rapidcheck,
// include <little_raft_testing/rapidcheck.hpp> for check_with_rapidcheck.
#pragma once

#include "little_raft_testing/components/contracts.hpp"
#include "little_raft_testing/components/memory_disk.hpp"
#include "little_raft_testing/handler/check_handler.hpp"
#include "little_raft_testing/invariants/history.hpp"
#include "little_raft_testing/invariants/invariants.hpp"
#include "little_raft_testing/invariants/linearizability.hpp"
#include "little_raft_testing/model/record.hpp"
#include "little_raft_testing/model/schedule.hpp"
#include "little_raft_testing/model/subject.hpp"
#include "little_raft_testing/report/replay.hpp"
#include "little_raft_testing/report/report.hpp"
#include "little_raft_testing/report/timeline.hpp"
#include "little_raft_testing/search/explore.hpp"
#include "little_raft_testing/search/swarm.hpp"
#include "little_raft_testing/simulator/costs.hpp"
#include "little_raft_testing/simulator/simulated_disk.hpp"
#include "little_raft_testing/simulator/simulator.hpp"
#include "little_raft_testing/util/random.hpp"
#include "little_raft_testing/util/watch.hpp"
