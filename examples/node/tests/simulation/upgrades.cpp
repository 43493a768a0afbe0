// The simulation takes the releases of a program through upgrades, rollbacks, restores and joins.
#include <doctest/doctest.h>

#include "little_raft/node/testing/counter_subject.hpp"
#include "little_raft/node/testing/search.hpp"
#include "upgrade_schedules.hpp"

namespace {

using namespace accounts;

/// For each situation, the number of schedules that have reached it.
using Coverage = std::map<std::string, std::size_t>;

Coverage run_schedules(bool is_declared, bool is_on_disk, std::size_t count) {
    const Subject subject = counter_subject();
    Coverage coverage;
    for (std::uint64_t seed = 1; count > 0; ++seed) {
        const Schedule schedule = draw_upgrade_schedule(seed);
        if ((schedule.setup.rollout->releases.back().version > 1) != is_declared ||
            (schedule.setup.keeping == Keeping::database) != is_on_disk)
            continue;
        --count;
        const RunResult result = run_schedule(subject, schedule);
        if (!result.law.empty()) FAIL(shrink_and_describe(subject, schedule, result, 10s));
        for (const auto& [what, times] : result.reached) ++coverage[what];
    }
    return coverage;
}

void check_reached(const Coverage& coverage, const std::vector<std::string>& situations) {
    for (const std::string& situation : situations)
        CHECK_MESSAGE(coverage.contains(situation), "no schedule has had ", situation);
}

Coverage check_upgrades(bool is_declared, bool is_on_disk) {
    const Coverage coverage = run_schedules(is_declared, is_on_disk, is_declared ? 80 : 60);
    check_reached(coverage,
                  {"an audit", "a new command that was applied", "a new command that was not done",
                   "a recovery by the old program", "a refused recovery",
                   "a joined replica with the old program", "a rollback that was accepted",
                   "a snapshot sent to the old program", "a snapshot sent to a new program"});
    if (is_declared)
        check_reached(coverage,
                      {"a raised version", "a version that is held back", "a released version",
                       "a stop outside the version in force", "a recovery of a raised version",
                       "a program without the oldest rules"});
    else
        check_reached(coverage, {"a stop for lack of new types"});
    return coverage;
}

}  // namespace

TEST_CASE("upgrades_with_versions_in_memory") { check_upgrades(true, false); }

TEST_CASE("upgrades_with_versions_on_disk") {
    check_reached(check_upgrades(true, true), {"a database ahead of its log"});
}

TEST_CASE("upgrades_without_versions_in_memory") { check_upgrades(false, false); }

TEST_CASE("upgrades_without_versions_on_disk") { check_upgrades(false, true); }
