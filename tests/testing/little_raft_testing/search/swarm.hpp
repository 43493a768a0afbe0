// Runs the many schedules of a seed, on several threads if the settings allow, and has the first
// one that fails shrunk and reported.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../invariants/impossible_events.hpp"
#include "../model/case.hpp"
#include "../model/settings.hpp"
#include "../model/subject.hpp"
#include "../report/clock_probe.hpp"
#include "../report/confirmation.hpp"
#include "../report/simulation_result.hpp"
#include "../report/summary.hpp"
#include "../simulator/committed_machine.hpp"
#include "../simulator/simulator.hpp"
#include "../util/threads.hpp"
#include "../util/watch.hpp"
#include "generator.hpp"
#include "shrinker.hpp"
#include "side_checks.hpp"

namespace little_raft::testing {

namespace detail {

/// Shrinks a failed case, and reports it. The result is a failure even if the case passes now.
template <class S>
SimulationResult explain(const Case& found, const Failure& failure, const Settings& settings,
                         std::uint64_t index = 0) {
    Watch watch;
    Law law = failure.law;
    // No smaller case can be trusted if the failure does not even repeat.
    const bool shrinks =
        settings.shrinks &&
        !Simulator<S>(found.configuration, nullptr, found.transitions).run(found.schedule);
    Case shortest = shrinks ? Shrinker<S>(found, law).shrink() : found;
    if (auto simpler = shrinks ? find_simpler<S>(found, law, settings.seed) : std::nullopt) {
        Case other = Shrinker<S>(*simpler, law).shrink();
        auto cost = [](const Case& c) { return c.schedule.size() + 2 * c.configuration.replicas; };
        if (cost(other) < cost(shortest)) shortest = std::move(other);
    }
    SimulationResult result = detail::confirm<S>(shortest, found, failure, settings, index);
    if (shrinks && !result.record.invariant.empty())
        result.text += "Shrunk from " + detail::shrinking_text(found.schedule.size(), result);
    return result;
}

inline constexpr std::uint64_t block_size = 16;

/// Consecutive schedules, run by one thread up to the first that fails.
struct Block {
    SimulationCoverage coverage;
    std::uint64_t schedules = 0;
    std::optional<std::uint64_t> failed;
    Failure failure;
    detail::ChangeCounts changes;
    detail::ClockProbe probe;  ///< Only the first block uses its probe.
};

template <class S>
Block run_block(const Settings& settings, std::uint64_t first, std::uint64_t end) {
    Block block;
    for (std::uint64_t index = first; index < end && !block.failed; ++index) {
        Case drawn = case_of<S>(settings, index);
        ++block.schedules;
        Simulator<S> simulator(drawn.configuration);
        bool passed = simulator.run(drawn.schedule);
        block.coverage.add(simulator.coverage());
        if (passed) {
            if (first == settings.first) block.probe.offer(simulator);
            detail::count_changes<S>(simulator.ghost(),
                                     simulator.shared_state().clients.transitions(), block.changes);
            continue;
        }
        block.failed = index;
        block.failure = *simulator.failure();
    }
    return block;
}

template <class S>
SimulationResult run_blocks(const Settings& settings) {
    std::vector<Block> blocks(
        static_cast<std::size_t>((settings.schedules + block_size - 1) / block_size));
    std::atomic<std::size_t> next{0};
    std::atomic<std::size_t> last{blocks.size()};
    auto work = [&] {
        Watch watch;
        for (std::size_t k = next++; k < blocks.size() && k <= last; k = next++) {
            std::uint64_t first = settings.first + k * block_size;
            std::uint64_t end = settings.first + settings.schedules;
            blocks[k] = run_block<S>(settings, first, (std::min)(first + block_size, end));
            std::size_t before = last;
            while (blocks[k].failed && k < before && !last.compare_exchange_weak(before, k)) {
            }
        }
    };
    threading::run(settings.threads, work);

    SimulationResult result;
    detail::ChangeCounts changes;
    for (const Block& block : blocks) {
        changes.add(block.changes);
        result.coverage.add(block.coverage);
        result.schedules += block.schedules;
        if (!block.failed) continue;
        Case failed = case_of<S>(settings, *block.failed);
        SimulationResult told = explain<S>(failed, block.failure, settings, *block.failed);
        told.coverage = result.coverage;
        told.schedules = result.schedules;
        return told;
    }
    SimulationResult end =
        conclude<S>(result.schedules, result.coverage, changes,
                    blocks.empty() ? ClockProbe() : blocks.front().probe, settings);
    result.passed = end.passed;
    result.text = std::move(end.text);
    if (!settings.wants_all_events || settings.schedules < 1'000) return result;
    for (const std::string& name : result.coverage.missing(impossible_for<S>())) {
        result.passed = false;
        result.text += "Not covered by any schedule: " + name + ".\n";
    }
    return result;
}

}  // namespace detail

/// Runs the schedules of a seed on clusters of the subject's machine, up to the first that breaks a
/// law. Same settings, same result, however many threads.
template <class S>
SimulationResult check([[maybe_unused]] const Settings& settings = Settings::from_environment()) {
    static_assert(detail::SubjectCheck<S>::explain());
    if constexpr (detail::SubjectCheck<S>::passes) {
        return detail::run_after(detail::check_hand_over<S>(settings),
                                 [&] { return detail::run_blocks<S>(settings); });
    } else {
        return {};
    }
}

}  // namespace little_raft::testing
