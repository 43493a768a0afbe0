// How much work a replica may have in flight: proposed, and not yet applied.
//
// A proposed command can no longer be refused, and all later commands and reads wait behind it. So
// the window holds just enough to keep the slowest stage busy, be it apply, a disk or a link. The
// rest waits on the submitting replica, where a refusal is safe.
//
// The window follows the latency of one batch in each round trip. It grows while the latency is
// within a limit, and shrinks otherwise. The limit is the latency of an idle cluster and some time
// for queueing. All replicas queue in one log, so they see the same delay and share the bound.
//
// A latency is known only afterwards. The cost of apply is known at once, so that also bounds the
// commands in flight.
#ifndef LITTLE_RAFT_NODE_FLIGHT_WINDOW_HPP
#define LITTLE_RAFT_NODE_FLIGHT_WINDOW_HPP

#include <algorithm>
#include <bit>
#include <cmath>

#include "apply_cost.hpp"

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
          first_commands_(first_commands),
          size_(work_of(first_commands, 0)) {}

    /// The resting size and bold growth go far beyond the measured load. Large commands could fill
    /// that room with more bytes than a slow disk or link takes, so they get only a part of it.
    std::uint64_t size() const {
        constexpr std::uint64_t untried_bytes_max = 64 << 10;
        const std::uint64_t tried = scale(confirmed_load_, growth_max);
        return std::min(size_, std::max(tried, work_of_commands_with(untried_bytes_max)));
    }
    std::uint64_t room() const { return std::max(size(), in_flight_) - in_flight_; }
    bool is_empty() const { return in_flight_ == 0; }
    /// The shorter of the last two measurements, so that a single stall does not count.
    Duration latency() const { return std::min(latency_, latency_before_); }
    /// A batch hardly takes longer, even after the window has grown.
    Duration latency_bound() const { return std::max(latency_, limit_) * 3 / 2; }

    /// Called before a batch is made. The commands after a pause may cost more than those before.
    void prepare(Time now) {
        if (!is_empty()) return;
        if (now > measured_at_ + memory)
            rest();
        else if (now > confirmed_at_ + memory)  // No pause, but no recent load confirms the size.
            size_ = std::min(size_, resting_size());
    }

    /// The way to another leader may be longer. The next measurement tells, with a small window.
    void on_new_leader() {
        timed_.reset();
        has_measurement_ = knows_idle_latency_ = false;
        rest();
    }

    /// The batch that fills the window is measured: the last batch of the turn.
    void on_proposed(std::uint64_t sequence, std::uint64_t work, std::size_t commands, Time now) {
        const bool is_single = is_empty() && commands == 1;
        in_flight_ += work;
        work_per_command_ = work / commands;
        if (!timed_ || timed_->sent == now) timed_ = {sequence, now, in_flight_, is_single};
    }
    /// The entry that opens a session gives the first measurement.
    void on_opening(Time now) { timed_ = {0, now, work_of(1, 0), true}; }

    /// After each part of a batch of any replica.
    void on_apply_step(std::uint64_t commands, Duration took) {
        cost_.add(commands, took);
        if (timed_) timed_->apply_time += took;
        if (took >= long_step)
            size_ = std::min(size_, own_share_of(what_apply_does_within(limit_ * 5 / 4)));
    }
    /// After a whole batch of any replica.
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
        measured_at_ = now;
        latency_before_ = std::exchange(latency_, now - timed.sent);
        const std::uint64_t total = std::max(timed.applied, timed.in_flight);
        share_ = static_cast<double>(timed.in_flight) / static_cast<double>(total);
        const bool was_late = latency_ > limit_;
        const Duration idle_before = idle_latency_;
        estimate_idle_latency(timed, total, timeout);
        set_limit(timeout);
        if (timed.sequence == 0) return false;  // That entry was no load.
        // Each step also moves halfway to an equal share. So a busy replica starves no other
        // replica.
        resize((timed.in_flight + total / timed.replicas()) / 2, timed.replicas(), now);
        return was_late && idle_latency_ > idle_before;
    }

 private:
    /// The time that a batch may queue. Calls with short timeouts lower it.
    static constexpr std::chrono::milliseconds delay_min{50}, usual_delay_max{300};
    /// A window above its resting size lasts this long without a load that confirms it.
    static constexpr std::chrono::seconds memory{1};
    /// Shorter steps of apply need no quick reaction.
    static constexpr std::chrono::milliseconds long_step{1};
    /// Each change is at least this large, which shows whether the latency follows the load.
    static constexpr double change_min = 1.25, growth_max = 8, bold_growth_max = 32;

    struct Timed {
        std::uint64_t sequence;
        Time sent;
        std::uint64_t in_flight;  // With this batch.
        bool is_single;           // It has one command, and nothing else was in flight.
        // What was applied since then, of all replicas: the work, a bit for each session, the time.
        std::uint64_t applied = 0, sessions = 0;
        Duration apply_time = {};

        /// The replicas that submit.
        unsigned replicas() const {
            return static_cast<unsigned>(std::max(std::popcount(sessions), 1));
        }
    };

    static double divide(Duration time, Duration by) {
        return static_cast<double>(time.count()) /
               static_cast<double>(std::max(by, Duration{1}).count());
    }
    static std::uint64_t scale(std::uint64_t work, double factor) {
        return static_cast<std::uint64_t>(factor * static_cast<double>(work)) + 1;
    }

    std::uint64_t what_apply_does_within(Duration time) const {
        return (cost_.commands_within(time) + 1) * work_per_command_;
    }

    /// This replica keeps the share of the load that it had, and may always have an equal share.
    std::uint64_t own_share_of(std::uint64_t work) const {
        const std::uint64_t equal_share = work / (timed_ ? timed_->replicas() : 1);
        return std::max(equal_share, scale(work, share_) - 1);
    }

    /// A batch that just misses a sync takes twice the idle latency. Short timeouts allow less.
    void set_limit(Duration timeout) {
        const Duration delay = std::clamp<Duration>(timeout / 4, delay_min, delay_max_);
        limit_ = std::clamp(timeout / 3, idle_latency_ + delay, idle_latency_ * 2 + delay);
    }

    /// For commands of which nothing is known. A distant replica gets more, because each round trip
    /// of growth costs it dearly.
    std::uint64_t resting_size() const {
        constexpr std::chrono::microseconds per_command{300};
        return work_of(first_commands_ + static_cast<std::uint64_t>(idle_latency_ / per_command),
                       0);
    }

    void rest() {
        size_ = std::min(size_, resting_size());
        confirmed_load_ = 0;
        share_ = 0;
    }

    /// Of commands like the last ones that have so many bytes together.
    std::uint64_t work_of_commands_with(std::uint64_t bytes) const {
        return bytes / (work_per_command_ - work_of(1, 0) + 1) * work_per_command_;
    }

    /// So many commands like the last ones hold up no machine and no usual disk or link for long.
    std::uint64_t harmless_size() const {
        constexpr std::uint64_t bytes_max = 256 << 10;
        if (!cost_.is_known()) return 0;  // The batch was within a snapshot.
        return std::min(work_of_commands_with(bytes_max), what_apply_does_within(limit_ / 2));
    }

    void estimate_idle_latency(const Timed& timed, std::uint64_t total, Duration timeout) {
        const bool is_first = !std::exchange(knows_idle_latency_, true);
        if (is_nearly_idle(timed, total))
            idle_latency_ = latency_;
        else if (is_first)
            idle_latency_ = std::max(idle_latency_, first_idle_latency_max(timeout));
        else if (ignores_load(total))
            idle_latency_ = std::min(latency(), plausible_idle_latency(timed, timeout));
        idle_latency_ = std::min(idle_latency_, latency_);
        total_ = total;
    }

    /// The first batch may have queued behind the backlog of an election or a restart.
    Duration first_idle_latency_max(Duration timeout) const {
        return std::clamp(timeout / 4, delay_max_, 2 * delay_max_);
    }

    /// The measured load of several replicas varies with the timing of their batches, so their
    /// queue often seems to ignore the load. Each such error would lengthen the queue. So the
    /// estimate of the idle latency rises to at most half of the timeout. A smaller limit would
    /// starve a slow disk, where each batch waits for two syncs.
    Duration plausible_idle_latency(const Timed& timed, Duration timeout) const {
        return timed.replicas() > 1 ? std::max(idle_latency_, timeout / 2) : Duration::max();
    }

    /// A single command that was alone. A few cheap commands of other replicas may have been beside
    /// it, if its latency is nothing new.
    bool is_nearly_idle(const Timed& timed, std::uint64_t total) const {
        const std::uint64_t others = total - timed.in_flight;
        const bool has_few_others = others <= work_of(16, 0) && timed.apply_time < latency_ / 4;
        return timed.is_single &&
               (others == 0 || (has_few_others && latency_ < 2 * latency_before_));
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
        if (std::abs(response) > std::min(std::abs(change), 1.0) / 3) {
            idle_latency_ -= idle_latency_ / 64;
            ignored_doublings_ = 0;
            return false;
        }
        ignored_doublings_ += std::abs(change);
        if (ignored_doublings_ < 1) return false;
        ignored_doublings_ = 0;
        return true;
    }

    /// Far from the leader, the latency is always near its limit. So up to a harmless size, the
    /// window grows by how little time the load has added. The replicas that submit share that
    /// size.
    std::uint64_t bold_size(std::uint64_t load, unsigned replicas) const {
        const double factor = divide(limit_ - idle_latency_, latency_ - idle_latency_);
        const std::uint64_t size = scale(load, std::min(factor, bold_growth_max));
        return std::min(factor > bold_growth_max ? std::max(size, resting_size()) : size,
                        harmless_size() / replicas);
    }

    void resize(std::uint64_t load, unsigned replicas, Time now) {
        const double ratio = divide(limit_, latency_);
        if (latency_ > limit_) {
            size_ = scale(load, std::min(ratio, 1 / change_min));
            // Liveness: only a command that is alone shows that the idle latency has risen.
            // Beside other replicas, the command would not be alone.
            if (replicas == 1 && size_ < 2 * work_per_command_)
                size_ = std::min(size_, work_per_command_);
            return;
        }
        std::uint64_t fitting = scale(load, std::clamp(ratio, change_min, growth_max));
        if (divide(limit_, idle_latency_) < growth_max)
            fitting = std::max(fitting, bold_size(load, replicas));
        confirmed_load_ = std::max(confirmed_load_, load);
        if (fitting < size_ && now <= confirmed_at_ + memory) return;
        size_ = std::max(fitting, std::min(size_, resting_size()));
        confirmed_at_ = now;
        confirmed_load_ = load;
    }

    Duration delay_max_;
    std::uint64_t first_commands_, size_, in_flight_ = 0;
    std::uint64_t work_per_command_ = work_of(1, 0);  // Of the last own batch.
    ApplyCost cost_;
    Time measured_at_ = {}, confirmed_at_ = {};
    std::uint64_t confirmed_load_ = 0;
    double share_ = 0;  // Of this replica, in the load of the last measurement.
    std::optional<Timed> timed_;
    bool has_measurement_ = false, knows_idle_latency_ = false;
    Duration latency_ = {}, latency_before_ = {}, idle_latency_ = {}, limit_ = delay_max_;
    std::uint64_t total_ = 0;  // The load of the last measurement.
    double ignored_doublings_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_FLIGHT_WINDOW_HPP
