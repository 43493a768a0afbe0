// Applies the same log again to a fresh state machine, to find evidence of a clock or another
// source of nondeterminism in apply_transition.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "../util/threads.hpp"
#include "../values/apply_result.hpp"
#include "little_raft.hpp"
#include "subject.hpp"

namespace little_raft::testing::detail {

inline constexpr const char* not_deterministic =
    "apply_transition is not deterministic. Fresh state machines reach different states or results "
    "from the same transitions. Look for a clock, a random number, an address, a global variable "
    "or an uninitialized member.";

inline constexpr const char* clock_cause =
    "Likely cause: apply_transition reads a clock, such as time(nullptr), or a global variable. "
    "The same transitions produced a different state or result when they were applied later. Store "
    "the time in the transition instead.\n";

template <class S>
using PositionedLog = std::vector<std::pair<typename SubjectTraits<S>::T, LogPosition>>;

/// A fresh state machine that has applied a log, and the results that it has returned.
template <class S>
struct ReplayedLog {
    using Traits = SubjectTraits<S>;

    explicit ReplayedLog(const PositionedLog<S>& log)
        : machine(new typename Traits::M(Traits::machine())) {
        for (const auto& [transition, position] : log)
            results.push_back(Traits::apply_for_result(*machine, transition, position));
        Traits::await_state(*machine);
    }

    bool differs_from(const ReplayedLog& other) const {
        for (std::size_t i = 0; i < results.size(); ++i)
            if (results[i].difference_from(other.results[i])) return true;
        // A state with a NaN differs even from itself.
        return Traits::equal(*machine, *machine) && !Traits::equal(*machine, *other.machine);
    }

    std::shared_ptr<typename Traits::M> machine;
    std::vector<ApplyResult> results;
};

/// Keeps a log with the state and the results that it has produced.
class ReplayProbe {
 public:
    template <class S>
    void keep(const PositionedLog<S>& log) {
        differs_ = [log, earlier = ReplayedLog<S>(log)] {
            return earlier.differs_from(ReplayedLog<S>(log));
        };
    }

    /// Whether the log now produces another state or other results than when it was kept.
    bool differs_now() const { return differs_ && differs_(); }

    /// Whether one of several replays differs, which also finds a rare random choice.
    bool differs_sometimes() const {
        constexpr int attempts = 20;
        for (int attempt = 0; attempt < attempts; ++attempt)
            if (differs_now()) return true;
        return false;
    }

    /// Like differs_now(), but waits for a clock with a resolution of one second if need be.
    bool differs_within_a_second() const {
        if (differs_now()) return true;
        // time() may lag behind the real time by a tick of the kernel.
        threading::sleep_for(std::chrono::milliseconds(1020));
        return differs_now();
    }

 private:
    std::function<bool()> differs_;
};

/// The "Likely cause" line for a component check that failed with these transitions, or an empty
/// string if they are deterministic. A failure that repeats does not come from the rare tick of a
/// coarse clock, so only another failure is worth waiting for one.
template <class S>
std::string nondeterminism_line(const std::vector<typename SubjectTraits<S>::T>& transitions,
                                bool has_repeated) {
    PositionedLog<S> log;
    for (const auto& transition : transitions)
        log.emplace_back(transition, LogPosition{Term{1}, Index{log.size() + 1}});
    ReplayProbe probe;
    probe.keep<S>(log);
    if (probe.differs_sometimes()) return std::string("Likely cause: ") + not_deterministic + '\n';
    return !has_repeated && probe.differs_within_a_second() ? clock_cause : "";
}

}  // namespace little_raft::testing::detail
