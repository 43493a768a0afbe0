// The swarm of clusters whose members change, to any set and one at a time, beside all that
// swarm.cpp has: who is no member yet, learners, leaders that remove themselves, and who was
// removed.
//
// Labels: long_with_sanitizers
#include <doctest/doctest.h>

#include "../support/compiled/compiled.hpp"

using namespace little_raft::testing;
using little_raft::testing::detail::MembersTest;

TEST_CASE("random schedules of changes and faults break no law, and healed majorities converge") {
    Settings settings = Settings::from_environment({.schedules = 4'000, .title = "swarm_members"});
    MESSAGE("LITTLE_RAFT_SEED=" << settings.seed << ", " << settings.schedules << " schedules");
    SimulationResult result = check<MembersTest>(settings);
    INFO(result.text);
    CHECK(result.passed);
    CHECK(result.schedules == settings.schedules);
    MESSAGE(result.coverage.to_text());
}

TEST_CASE("programs that steer their replicas break no law") {
    Settings settings = Settings::from_environment({.schedules = 4'000,
                                                    .wants_all_events = false,
                                                    .title = "swarm_members_steered",
                                                    .steers = true});
    settings.schedules = (settings.schedules + 3) / 4;
    SimulationResult result = check<MembersTest>(settings);
    CHECK_MESSAGE(result.passed, result.text);
}

TEST_CASE("regression: a removed replica that came back with a later term deposed the leader") {
    SimulationResult result = replay<MembersTest>(
        "replicas=3 finale=11 async_disk=1 seed=872415837844917108",
        "time_out 2 0; deliver 0 0; deliver 0 0; deliver 0 0; time_out 0 0; deliver 0 0; "
        "time_out 0 0; deliver 0 0; deliver 0 0; deliver 0 0; deliver 0 0; deliver 0 0; "
        "deliver 0 0; deliver 0 0; time_out 0 7; end_sync 0 0; crash 2 0; deliver 0 0; "
        "time_out 1 0; deliver 0 0; deliver 0 0; restart 2 0; advance 0 11744; "
        "fail_sync 0 1; time_out 2 0; run 0 670; time_out 0 0; restart 0 0; deliver 5 0; "
        "time_out 2 2; deliver 32 1095463; deliver 0 0; change 1 3; deliver 2 0; ");
    CHECK_MESSAGE(result.passed, result.text);
}

TEST_CASE("regression: a replica that campaigned while it was removed deposed the leader") {
    SimulationResult result = replay<MembersTest>(
        "replicas=5 newcomers=2 flying_max=6 async_disk=1 seed=4392456766171812882",
        "fail_sync 0 0; time_out 1 0; run 0 57054; advance 0 8232; time_out 0 0; "
        "advance 0 36231; time_out 0 0; deliver 0 0; time_out 1 0; deliver 16 0; "
        "restart 0 0; deliver 0 0; deliver 0 0; deliver 0 0; deliver 0 0; advance 0 57226; "
        "deliver 0 0; time_out 1 0; deliver 0 0; deliver 0 0; deliver 0 0; run 0 26; "
        "deliver 0 0; time_out 0 0; deliver 0 0; deliver 0 0; deliver 0 0; deliver 0 0; "
        "deliver 0 0; time_out 0 0; deliver 0 0; deliver 0 0; deliver 0 0; deliver 0 0; "
        "change 1 10; deliver 0 0; propose 1 0; deliver 2 0; time_out 0 0; deliver 0 0; "
        "deliver 0 0; deliver 0 0; deliver 0 0; deliver 0 0; ");
    CHECK_MESSAGE(result.passed, result.text);
}
