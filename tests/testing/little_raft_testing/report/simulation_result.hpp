// What a simulation returns to the user.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "../invariants/coverage.hpp"
#include "../invariants/laws.hpp"
#include "../model/case.hpp"
#include "../model/record.hpp"

namespace little_raft::testing {

/// The result of check, check_with_rapidcheck or replay.
struct SimulationResult {
    bool passed = true;           ///< Whether the check found no mistake.
    std::string text;             ///< For people: what was done and seen, or what went wrong.
    SimulationCoverage coverage;  ///< How often each kind of event happened.
    std::uint64_t schedules = 0;  ///< How many schedules were run.

    // These fields describe the first schedule that failed, if any did.
    std::optional<std::uint64_t> failed = std::nullopt;  ///< The number of the failed schedule.
    std::optional<Failure> failure = std::nullopt;       ///< The invariant that broke.
    Case shortest = {};                                  ///< The failed case after shrinking.
    detail::Record record = {};                          ///< The events of the case `shortest`.
    std::string timeline = {};                           ///< The path of the failure's timeline.
};

namespace detail {

inline SimulationResult failed_with(std::string text) {
    SimulationResult result;
    result.passed = false;
    result.text = std::move(text);
    return result;
}

}  // namespace detail

}  // namespace little_raft::testing
