// The node's features and faults together. The nightly run requires all pairs; see soak.cpp.
#include "feature_pairs.hpp"
#include "locks.hpp"
#include "schedule_runs.hpp"

using namespace features;
using namespace schedule_runs;

TEST_CASE("most_pairs_of_features_meet") {
    Pairs pairs;
    run_schedules(
        locks_subject(), from_seed(1, draw_combined_schedule), 500,
        {"calls without a fault", "a checkup with full disks", "a checkup with wrong clocks",
         "a checkup of half of the voters", "kept entries that were owed"},
        [&](const RunResult& result) { pairs.add(result.exercises); });
    INFO(pairs.report());
    if (schedules_divisor == 1) CHECK(pairs.percent_met() >= 80);
    CHECK(!pairs.has_impossible_pair());
}

// Few combined schedules have this recovery, so the test skips the seeds that cannot reach it.
TEST_CASE("a_contradicted_replica_goes_on_alone") {
    auto next = [seed = std::uint64_t{0}]() mutable {
        while (++seed < 100'000) {
            const Names names = Combination(seed).names;
            if (names.contains("a contradicted replica") && names.contains("--alone"))
                return draw_combined_schedule(seed);
        }
        throw std::logic_error("too few seeds combine a contradicted replica with --alone");
    };
    run_schedules(locks_subject(), next, 20, {"a recovery from a contradicted replica"});
}

TEST_CASE("features_meet_only_in_one_run_and_at_one_time") {
    Pairs pairs;
    auto is_missing = [&] {
        return pairs.report().find("missing: leases with timers\n") != std::string::npos;
    };
    pairs.add({{"leases", {10}}});
    pairs.add({{"timers", {10}}});
    pairs.add({{"leases", {10}}, {"timers", {1, 20}}});
    CHECK(is_missing());
    pairs.add({{"leases", {10, 21}}, {"timers", {1, 20}}});
    CHECK(!is_missing());
    CHECK_THROWS(pairs.add({{"leases", {1}}, {"a feature without a row", {1}}}));
    pairs.add({{"leases", {1}}, {"reads without leases", {1}}});
    CHECK(pairs.has_impossible_pair());
}

TEST_CASE("each_kind_of_step_belongs_to_a_feature") {
    // Each schedule submits commands. The other four kinds need a schedule of their own.
    std::set<std::size_t> used{Step::submit, Step::long_save, Step::burst,
                               Step::burst_of_large_answers, Step::straggle};
    for (const Feature& feature : all) used.insert(feature.steps.begin(), feature.steps.end());
    for (std::size_t kind = 0; kind < std::size(step_kinds); ++kind)
        CHECK_MESSAGE(used.contains(kind), std::string(step_kinds[kind].name));
}
