// The simulation takes the releases of a program through upgrades, rollbacks, restores and joins.
#include <doctest/doctest.h>

#include "little_raft/node/testing/counter_subject.hpp"
#include "little_raft/node/testing/search.hpp"
#include "upgrade_schedules.hpp"

namespace {

using namespace accounts;

using Situations = std::set<std::string>;

/// Runs `count` schedules, and then more until each situation has occurred. So a change of the node
/// that moves a rare situation to another seed does not fail the test.
void run_schedules(bool is_declared, bool is_on_disk, std::size_t count, Situations missing) {
    const Subject subject = counter_subject();
    std::size_t done = 0;
    for (std::uint64_t seed = 1; done < (missing.empty() ? count : 4 * count); ++seed) {
        const Schedule schedule = draw_upgrade_schedule(seed);
        if ((schedule.setup.rollout->releases.back().version > 1) != is_declared ||
            (schedule.setup.keeping == Keeping::database) != is_on_disk)
            continue;
        ++done;
        const RunResult result = run_schedule(subject, schedule);
        if (!result.law.empty()) FAIL(shrink_and_describe(subject, schedule, result, 10s));
        for (const auto& [what, times] : result.reached) missing.erase(what);
    }
    CHECK_MESSAGE(missing.empty(), "no schedule has had ", missing.empty() ? "" : *missing.begin());
}

void check_upgrades(bool is_declared, bool is_on_disk) {
    Situations situations{"an audit",
                          "a new command that was applied",
                          "a new command that was not done",
                          "a recovery by the old program",
                          "a refused recovery",
                          "a joined replica with the old program",
                          "a rollback that was accepted",
                          "a snapshot sent to the old program",
                          "a snapshot sent to a new program"};
    if (is_declared)
        situations.insert({"a raised version", "a version that is held back", "a released version",
                           "a stop outside the version in force", "a recovery of a raised version",
                           "a joined replica at a raised version",
                           "a program without the oldest rules", "old rules that were dropped"});
    else
        situations.insert("a stop for lack of new types");
    if (is_on_disk) situations.insert("a database ahead of its log");
    run_schedules(is_declared, is_on_disk, is_declared ? 80 : 60, situations);
}

}  // namespace

TEST_CASE("upgrades_with_versions_in_memory") { check_upgrades(true, false); }

TEST_CASE("upgrades_with_versions_on_disk") { check_upgrades(true, true); }

TEST_CASE("upgrades_without_versions_in_memory") { check_upgrades(false, false); }

TEST_CASE("upgrades_without_versions_on_disk") { check_upgrades(false, true); }
