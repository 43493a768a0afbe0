// How much work logged scripts and transactions are for this replica, and what follows from that.
#ifndef KV_BATCH_WORK_HPP
#define KV_BATCH_WORK_HPP

#include <unordered_map>

#include "../store/commands.hpp"

namespace kv {

/// Liveness: every write waits for the scripts before it in the log. So each script has a weight,
/// and a leader logs only so much weight ahead: 64 short scripts, or 4 that may take all steps.
///
/// It differs between replicas, so no entry's result depends on it.
class BatchWork {
 public:
    static constexpr std::size_t weight_in_flight_max = 64;

    /// Of a command of Kind::script. A batch is known by its first one, or by 0 if it has none.
    static std::size_t hash_of_script(const Words& words) {
        return std::hash<std::string_view>()(words[1]) | 1;
    }

    void add(std::uint64_t steps, std::size_t script) {
        steps_ += steps;
        last_steps_ = steps;
        if (script == 0) return;
        if (recent_steps_.size() == scripts_max) recent_steps_.clear();
        std::uint64_t& most = recent_steps_[script];
        most = std::max(steps, most - most / 8);
    }

    /// Since the process started.
    std::uint64_t steps() const { return steps_; }
    bool was_last_long() const { return last_steps_ > steps_max / 16; }

    /// Only running a script shows how long it is, so a new one has the highest.
    std::size_t weight_of(std::size_t script) const {
        constexpr std::size_t highest = weight_in_flight_max / 4;
        if (script == 0) return 0;
        const auto known = recent_steps_.find(script);
        if (known == recent_steps_.end()) return highest;
        return std::min(1 + known->second * weight_in_flight_max / steps_max, highest);
    }

 private:
    static constexpr std::size_t scripts_max = 4096;

    std::uint64_t steps_ = 0, last_steps_ = 0;
    std::unordered_map<std::size_t, std::uint64_t> recent_steps_;  // The most, which decays.
};

}  // namespace kv

#endif  // KV_BATCH_WORK_HPP
