// How much work a replica may have in flight: proposed, and not yet applied.
//
// A proposed command can no longer be refused, and all later commands and reads wait behind it. So
// the window holds just enough to keep the slowest stage busy, be it apply, a disk or a link. The
// rest waits on the submitting replica, where a refusal is safe.
//
// The window follows the latency of one batch in each round trip. It grows while the latency is
// within a limit, and shrinks otherwise. The limit is the latency of an idle cluster and some time
// for queueing. All replicas queue in one log, so they see the same delay and share the bound.
#ifndef LITTLE_RAFT_NODE_FLIGHT_WINDOW_HPP
#define LITTLE_RAFT_NODE_FLIGHT_WINDOW_HPP

#include <algorithm>
#include <bit>
#include <cmath>

#include "little_raft.hpp"

namespace little_raft::node::detail {

/// The unit of work is a byte. A command also costs an apply, which counts as a kilobyte.
inline constexpr std::uint64_t work_of(std::uint64_t commands, std::uint64_t bytes) {
    return commands * 1024 + bytes;
}

class FlightWindow {
 public:
    /// A long election timeout says that the cluster is slow, so its batches may queue for longer.
    FlightWindow(std::size_t first_commands, Duration election_timeout)
        : delay_max_(std::max<Duration>(usual_delay_max, election_timeout / 2)),
          size_(work_of(first_commands, 0)) {}

    std::uint64_t size() const { return size_; }
    std::uint64_t room() const { return size_ - std::min(size_, in_flight_); }
    bool is_empty() const { return in_flight_ == 0; }
    /// The shorter of the last two measurements, so that a single stall does not count.
    Duration latency() const { return std::min(latency_, latency_before_); }

    /// A batch hardly takes longer, even after the window has grown.
    Duration latency_bound() const { return std::max(latency_, limit()) * 3 / 2; }

    /// Called before a batch is made. The commands after a pause may cost more than those before.
    void prepare(Time now) {
        if (is_empty() && now > confirmed_at_ + memory) size_ = std::min(size_, resting_size);
    }

    /// The batch that fills the window is measured: the last batch of the turn.
    void on_proposed(std::uint64_t sequence, std::uint64_t work, std::size_t commands, Time now) {
        const bool is_single = is_empty() && commands == 1;
        in_flight_ += work;
        if (!timed_ || timed_->sent == now) timed_ = {sequence, now, in_flight_, is_single};
    }
    /// The entry that opens a session gives the first measurement.
    void on_opening(Time now) { timed_ = {0, now, work_of(1, 0), true}; }

    /// A batch of any replica.
    void on_applied(std::uint64_t session, std::uint64_t work) {
        if (!timed_) return;
        timed_->applied += work;
        timed_->sessions |= std::uint64_t{1} << (session % 64);
    }
    /// An own batch was applied, or is known to be lost.
    void on_settled(std::uint64_t sequence, std::uint64_t work) {
        in_flight_ -= work;
        has_measurement_ |= timed_ && timed_->sequence <= sequence;
    }

    bool has_measurement() const { return has_measurement_; }
    /// Adjusts the window. `timeout` is that of the present calls. True: the cluster has turned out
    /// to be slower when idle than was assumed, so the window was too small.
    bool take_measurement(Time now, Duration timeout) {
        const Timed timed = *std::exchange(timed_, std::nullopt);
        has_measurement_ = false;
        latency_before_ = std::exchange(latency_, now - timed.sent);
        timeout_ = timeout;
        const std::uint64_t total = std::max(timed.applied, timed.in_flight);
        const bool was_late = latency_ > limit();
        const bool is_nearly_idle = timed.is_single && total <= few * timed.in_flight;
        const bool shows_idle_latency = is_nearly_idle || ignores_load(total);
        total_ = total;
        idle_latency_ = shows_idle_latency ? latency_ : std::min(idle_latency_, latency_);
        // Each step also moves halfway to an equal share. So a busy replica starves no
        // other replica.
        const auto replicas = static_cast<unsigned>(std::max(std::popcount(timed.sessions), 1));
        resize((timed.in_flight + total / replicas) / 2, now);
        return was_late && shows_idle_latency;
    }

 private:
    /// After a pause, the window has this size at most.
    static constexpr std::uint64_t resting_size = work_of(256, 0);
    /// The time that a batch may queue. Calls with short timeouts lower it.
    static constexpr std::chrono::milliseconds delay_min{30}, usual_delay_max{300};
    /// A window above resting_size lasts this long without a load that confirms it.
    static constexpr std::chrono::seconds memory{1};
    /// Each step is at least this large, which shows whether the latency follows the load.
    static constexpr double step_min = 1.25, growth_max = 8;
    /// So many single commands, of all replicas together, count as an idle cluster.
    static constexpr std::uint64_t few = 8;

    struct Timed {
        std::uint64_t sequence;
        Time sent;
        std::uint64_t in_flight;  // With this batch.
        bool is_single;           // It has one command, and nothing else was in flight.
        // The work of all replicas that was applied since then, and a bit for each of its sessions.
        std::uint64_t applied = 0, sessions = 0;
    };

    static double divide(Duration time, Duration by) {
        return static_cast<double>(time.count()) /
               static_cast<double>(std::max(by, Duration{1}).count());
    }
    static std::uint64_t scale(std::uint64_t work, double factor) {
        return static_cast<std::uint64_t>(factor * static_cast<double>(work)) + 1;
    }

    /// A batch that just misses a sync takes twice the idle latency. Short timeouts allow less.
    Duration limit() const {
        const Duration delay = std::clamp<Duration>(timeout_ / 4, delay_min, delay_max_);
        return std::clamp(timeout_ / 3, idle_latency_ + delay, idle_latency_ * 2 + delay);
    }

    /// Liveness: if the latency stays while the load doubles or halves, that time is not spent in a
    /// queue. A disk or a link has become slower, and a small window would waste its bandwidth.
    /// Noise can look the same, so the idle latency sinks slowly while the latency follows the
    /// load.
    bool ignores_load(std::uint64_t total) {
        const std::uint64_t before = std::max<std::uint64_t>(total_, 1);
        const double change = std::log2(static_cast<double>(total) / static_cast<double>(before));
        if (std::abs(change) < 0.125) return false;
        const double response = std::log2(divide(std::max(latency_, Duration{1}), latency_before_));
        if (std::abs(response) > std::abs(change) / 3) {
            idle_latency_ -= idle_latency_ / 32;
            ignored_doublings_ = 0;
            return false;
        }
        ignored_doublings_ += std::abs(change);
        if (ignored_doublings_ < 1) return false;
        ignored_doublings_ = 0;
        return true;
    }

    void resize(std::uint64_t load, Time now) {
        const bool is_late = latency_ > limit();
        const double ratio = divide(limit(), latency_);
        std::uint64_t fitting = scale(load, is_late ? std::min(ratio, 1 / step_min)
                                                    : std::clamp(ratio, step_min, growth_max));
        // Far from the leader the ratio is always small. There a small window grows by the time
        // that the load has added, or it would need many round trips.
        if (!is_late && fitting < resting_size) {
            const double by_queue = divide(limit() - idle_latency_, latency_ - idle_latency_);
            const std::uint64_t bolder = scale(load, std::min(by_queue, growth_max));
            fitting = std::clamp(bolder, fitting, resting_size);
        }
        if (!is_late && fitting < size_ && now <= confirmed_at_ + memory) return;
        size_ = is_late ? fitting : std::max(fitting, std::min(size_, resting_size));
        confirmed_at_ = now;
    }

    Duration delay_max_;
    std::uint64_t size_, in_flight_ = 0;
    Time confirmed_at_ = {};
    std::optional<Timed> timed_;
    bool has_measurement_ = false;
    Duration latency_ = {}, latency_before_ = {}, idle_latency_ = {};
    Duration timeout_ = Duration::max();
    std::uint64_t total_ = 0;  // The load of the last measurement.
    double ignored_doublings_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_FLIGHT_WINDOW_HPP
