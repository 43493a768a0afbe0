// How much work logged scripts and transactions are for this replica, and what follows from that.
#ifndef KV_BATCH_WORK_HPP
#define KV_BATCH_WORK_HPP

#include "../store/commands.hpp"

namespace kv {

/// It differs between replicas, so no entry's result depends on it.
class BatchWork {
 public:
    void add(std::uint64_t steps, bool has_script) {
        steps_ += steps;
        if (has_script) recent_ = std::max(steps, recent_ - recent_ / 8);
    }

    /// Since the process started.
    std::uint64_t steps() const { return steps_; }

    /// Liveness: every write waits for the scripts before it in the log. So a leader logs only as
    /// many ahead as take steps_max together, if they are like the recent ones. Members of the
    /// first version may apply them all in one poll.
    std::size_t scripts_in_flight_max(std::uint64_t version) const {
        constexpr std::uint64_t least = 4, most = 64;
        if (version == first_version) return least;
        return std::clamp(steps_max / (recent_ + 1), least, most);
    }

 private:
    std::uint64_t steps_ = 0;
    std::uint64_t recent_ = steps_max;  // Of the longest recent script. It decays.
};

}  // namespace kv

#endif  // KV_BATCH_WORK_HPP
