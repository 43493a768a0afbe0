// How long this replica has lately needed to apply a command, of any replica.
#ifndef LITTLE_RAFT_NODE_APPLY_COST_HPP
#define LITTLE_RAFT_NODE_APPLY_COST_HPP

#include "little_raft.hpp"

namespace little_raft::node::detail {

/// It remembers only a few commands, and so notices within milliseconds that they became costlier.
class ApplyCost {
 public:
    void add(std::uint64_t commands, Duration took) {
        commands_ += commands;
        took_ += took;
        while (commands_ > commands_max || (commands_ > 1 && took_ > took_max)) {
            const std::uint64_t kept = commands_ / 2;
            took_ = time_for(kept);
            commands_ = kept;
        }
    }

    bool is_known() const { return commands_ > 0; }
    Duration time_for(std::uint64_t commands) const {
        LITTLE_RAFT_ASSERT(is_known(), "a command was measured");
        return took_ * static_cast<Duration::rep>(commands) / static_cast<Duration::rep>(commands_);
    }
    std::uint64_t commands_within(Duration time) const {
        return static_cast<std::uint64_t>(time / std::max(time_for(1), Duration{1}));
    }

 private:
    static constexpr std::uint64_t commands_max = 256;
    static constexpr std::chrono::milliseconds took_max{400};

    std::uint64_t commands_ = 0;
    Duration took_ = {};
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_APPLY_COST_HPP
