#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "jobs.hpp"

#include <doctest/doctest.h>

#include <little_raft_node_testing.hpp>

using namespace little_raft::testing;

Jobs::Command draw_command(Random& random, const Jobs& jobs) {
    if (random.one_in(3)) return Take{};
    if (random.one_in(10)) return Finish{random.below(12)};  // Clients also send wrong ids.
    if (!jobs.taken.empty() && random.one_in(2)) return Finish{random.pick(jobs.taken).first};
    return Add{"task " + std::to_string(random.below(100))};
}

TEST_CASE("replicas agree, whatever fails") {
    const NodeCheck check = check_node<Jobs>(draw_command);
    CHECK_MESSAGE(check.passed, check.text);
}

TEST_CASE("this program can follow release 1") {
    const NodeCheck check = check_node_upgrade<Jobs>("release-1.golden");
    CHECK_MESSAGE(check.passed, check.text);
}

TEST_CASE("record" * doctest::skip()) {
    const NodeCheck check = record_node<Jobs>(draw_command, "release-1.golden", {.rounds = 12});
    CHECK_MESSAGE(check.passed, check.text);
}
