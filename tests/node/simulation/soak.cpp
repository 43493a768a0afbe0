// Runs schedules of the node's simulation until one breaks a law.
//
//     node_soak [KIND] FIRST_SEED SCHEDULES [SECONDS]
//
// It ends after so many schedules or seconds. KIND is one of the flags in take_kind().
// The kind --load-shapes runs the scenarios of load_shapes.hpp instead of schedules.
// The kind --all-pairs is --combined, but ends when all possible pairs of features have met. It
// fails if they have not. It skips the seeds that draw no missing pair.
// Without a kind, each fourth seed has a second schedule, in which a disk goes back in time.
// After a failure, its last line is "law|schedules|", as tests/mutants/run expects.
#include <csignal>
#include <ctime>
#include <iostream>

#include "feature_pairs.hpp"
#include "little_raft/node/util/numbers.hpp"
#include "load_shapes.hpp"
#include "locks.hpp"
#include "runs/any_schedule.hpp"
#include "runs/further_schedules.hpp"

using namespace little_raft;
using namespace node::detail::simulation;

using Draw = Schedule (*)(std::uint64_t seed);

/// Takes the flag from the arguments, if there is one.
static Draw take_kind(int& argc, char**& argv) {
    const std::map<std::string_view, Draw> kinds{
        {"--combined", features::draw_combined_schedule},
        {"--all-pairs", features::draw_combined_schedule},
        {"--options", draw_option_schedule},
        {"--load", draw_loaded_schedule},
        {"--load-shapes", nullptr},
        {"--upgrades", accounts::draw_upgrade_schedule},
        {"--stragglers", accounts::draw_straggler_schedule},
        {"--timer-trials", accounts::draw_timer_trial_schedule},
        {"--paused-rollouts", accounts::draw_paused_rollout_schedule}};
    const auto kind = kinds.find(argc > 1 ? argv[1] : "");
    if (kind == kinds.end()) return draw_schedule;
    --argc;
    ++argv;
    return kind->second;
}

/// After a failure, the story is that of a shrunk schedule.
static RunResult run_and_shrink(const Subject& subject, const Schedule& schedule) {
    RunResult result = run_schedule(subject, schedule);
    const Duration shrink_time = std::getenv("PLANTED_BUG") ? 0s : 60s;
    if (!result.law.empty())
        result.story = shrink_and_describe(subject, schedule, result, shrink_time);
    return result;
}

/// The result that breaks a law, or else the first, with what both schedules have reached.
static RunResult run_seed(const Subject& subject, Draw draw, std::uint64_t seed) {
    RunResult result = run_and_shrink(subject, draw(seed));
    if (!result.law.empty() || draw != draw_schedule || seed % 4 != 1) return result;
    RunResult with_rollback = run_and_shrink(subject, draw_rollback_schedule(seed));
    if (!with_rollback.law.empty()) return with_rollback;
    result.reached.insert(with_rollback.reached.begin(), with_rollback.reached.end());
    return result;
}

static std::uint64_t schedules_begun = 0;

/// A failed assertion aborts the process. This names its schedule, as for a law.
static void report_abort(int) {
    std::cout << "an assertion fails|" << schedules_begun << '|' << std::endl;
    std::_Exit(1);
}

int main(int argc, char** argv) {
    const bool wants_all_pairs = argc > 1 && argv[1] == std::string_view("--all-pairs");
    const Draw draw = take_kind(argc, argv);
    auto argument = [&](int place) {
        return place < argc ? node::detail::to_positive(argv[place]) : std::nullopt;
    };
    if (!argument(1) || !argument(2) || (argc > 3 && !argument(3)) || argc > 4) {
        std::cerr << "Usage: node_soak [--combined | --all-pairs | --options | --load | "
                     "--load-shapes | --upgrades | "
                     "--stragglers | --timer-trials | --paused-rollouts] FIRST_SEED "
                     "SCHEDULES [SECONDS], with numbers from 1 on\n";
        return 2;
    }
    const Subject subject = locks_subject();
    // Processor time, so that a soak at low priority runs as many schedules.
    auto seconds = [] { return static_cast<std::uint64_t>(std::clock() / CLOCKS_PER_SEC); };
    std::uint64_t count = 0, skipped = 0, answers = 0, recoveries = 0, minutes = 0;
    std::map<std::string, std::uint64_t> reached;
    features::Pairs pairs;
    std::signal(SIGABRT, report_abort);
    while (count < *argument(2) && seconds() < argument(3).value_or(UINT64_MAX)) {
        schedules_begun = count + 1;
        const std::uint64_t seed = *argument(1) + count++;
        if (wants_all_pairs && !pairs.lacks_pair_among(features::Combination(seed).names)) {
            ++skipped;
            continue;
        }
        const RunResult result =
            draw ? run_seed(subject, draw, seed) : load_shapes::judge(load_shapes::draw(seed));
        if (!result.law.empty()) {
            std::cout << result.story << result.law << '|' << count << "|\n";
            return 1;
        }
        for (const auto& [what, times] : result.reached) ++reached[what];
        answers += result.answers;
        recoveries += result.has_recovered;
        pairs.add(result.exercises);
        if (wants_all_pairs && pairs.percent_met() == 100) break;
        if (std::exchange(minutes, seconds() / 60) < seconds() / 60)
            std::cout << count - skipped << " schedules so far" << std::endl;
    }
    std::cout << count - skipped << " schedules in " << seconds() << " s broke no law: " << answers
              << " commands were answered, and " << recoveries
              << " clusters had the disks to recover\n";
    for (const auto& [what, schedules] : reached) std::cout << schedules << " had " << what << '\n';
    if (draw == features::draw_combined_schedule) std::cout << pairs.report();
    return pairs.has_impossible_pair() || (wants_all_pairs && pairs.percent_met() < 100) ? 1 : 0;
}
