// How long writes have recently taken to apply on this replica, and how many may be in flight.
#ifndef KV_WRITE_COST_HPP
#define KV_WRITE_COST_HPP

#include <chrono>
#include <cstddef>

namespace kv {

/// Liveness: a logged write is applied even after its timeout, and all later writes wait for it. So
/// the writes in flight are bounded by the time that they will take.
///
/// It differs between replicas, so no entry's result depends on it.
class WriteCost {
 public:
    void add(std::chrono::nanoseconds took) { mean_ += (took - mean_) / recent_writes; }

    /// Whether so many writes in flight leave no room for another write.
    bool is_enough(std::size_t writes) const {
        return writes >= writes_min && mean_ * static_cast<double>(writes) >= time_in_flight_max;
    }

 private:
    static constexpr std::chrono::milliseconds time_in_flight_max{500};
    static constexpr std::size_t writes_min = 4;
    static constexpr double recent_writes = 32;

    std::chrono::duration<double, std::nano> mean_{};  // A moving average.
};

}  // namespace kv

#endif  // KV_WRITE_COST_HPP
