// Finds a coarse clock, such as time(nullptr), in apply_transition. A schedule takes far less than
// a second, so its machines nearly always read the same time.
#pragma once

#include <cstddef>
#include <cstdint>

#include "../model/replay_probe.hpp"
#include "../simulator/simulator.hpp"

namespace little_raft::testing::detail {

/// Keeps a committed log and what it produced, to apply the log again later.
class ClockProbe {
 public:
    /// Keeps the log of this run, if it is the longest so far. The probe ignores all further runs
    /// once it has a long log, because time must pass before the comparison.
    template <class S>
    void offer(const Simulator<S>& simulator) {
        if (length_ >= length_wanted || ++offers_ > offers_max) return;
        PositionedLog<S> log;
        const Ghost& ghost = simulator.ghost();
        for (Index index{1}; index.value <= ghost.committed().size(); ++index) {
            const std::uint64_t number = ghost.committed_at(index).mark.number;
            if (!is_hidden(number))
                log.emplace_back(simulator.transition(number), ghost.position_of(index));
        }
        if (log.size() <= length_) return;
        length_ = log.size();
        replay_.keep<S>(log);
    }

    const ReplayProbe& replay() const { return replay_; }

 private:
    static constexpr std::size_t length_wanted = 30;
    static constexpr std::size_t offers_max = 100;

    std::size_t length_ = 0;
    std::size_t offers_ = 0;
    ReplayProbe replay_;
};

}  // namespace little_raft::testing::detail
