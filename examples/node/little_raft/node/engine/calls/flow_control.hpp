// Which submitted commands wait, which are refused, and when the next batch may go.
#ifndef LITTLE_RAFT_NODE_FLOW_CONTROL_HPP
#define LITTLE_RAFT_NODE_FLOW_CONTROL_HPP

#include "admission.hpp"
#include "waiting_commands.hpp"

namespace little_raft::node::detail {

/// FlightWindow bounds the work in flight, and Admission refuses what would wait too long.
class FlowControl {
 public:
    /// What a batch takes while it is in flight.
    struct Room {
        std::uint64_t sequence, work;
        std::size_t bytes;
    };

    FlowControl(std::size_t waiting_bytes_max, Duration election_timeout, const Tuning& tuning)
        : waiting(tuning.batch_bytes),
          window(tuning.first_window, election_timeout),
          waiting_bytes_max_(waiting_bytes_max),
          in_flight_max_(tuning.in_flight_max),
          in_flight_bytes_max_(tuning.in_flight_bytes_max) {}

    WaitingCommands waiting;
    FlightWindow window;

    /// The commands that were refused for their load, since the start.
    std::uint64_t refusals() const { return refusals_; }
    /// For how long a new command would wait before it is proposed. Zero if that is short or
    /// unknown.
    Duration expected_wait() const { return admission_.time_for(waiting.work()); }

    /// The command waits, or ends as not done.
    void add(PendingCommand&& command, std::string_view small_command, Time now) {
        const Duration timeout = std::max(command.deadline, now) - now;
        if (waiting.empty()) {
            longest_timeout_ = timeout;
        } else if (waiting.cost() + command.cost() > waiting_bytes_max_) {
            return refuse(command, "too many commands wait");
        } else if (admission_.knows_speed() &&
                   !admission_.admits(waiting.work(), timeout - window.latency())) {
            return refuse(command, overloaded);
        }
        longest_timeout_ = std::max(timeout, longest_timeout_);
        waiting.add(std::move(command), small_command);
    }

    /// Called before batches are made.
    void advance(Time now) {
        if (window.has_measurement()) {
            if (window.take_measurement(now, longest_timeout_)) admission_.reset();
            if (!waiting.empty()) admission_.on_backlog(now);
        }
        if (waiting.empty()) forget_backlog();
    }

    /// Nothing is refused until a new backlog has shown its speed.
    void forget_backlog() {
        admission_.reset();
        has_refused_ = false;
    }

    /// A little room does not count, or the batches would get ever smaller.
    bool has_room() const {
        return in_flight_bytes_ < in_flight_bytes_max_ &&
               window.room() > std::min(waiting.work(), window.size() / 8);
    }

    /// Whether take_batch() may follow. `batches` are in flight, without those that were given up.
    /// It refuses the commands whose turn has come too late.
    bool prepare_batch(std::size_t batches, Time now) {
        if (waiting.empty() || !has_room() || !has_slot(batches, now)) return false;
        window.prepare(now);
        // Liveness: a batch goes if no other is in flight, and corrects a latency that is too high.
        if (admission_.knows_speed() || batches > 0) refuse_late_commands(now);
        return !waiting.empty();
    }

    /// Answers come at the end of a batch. So where batches can follow each other, a backlog goes
    /// in several batches, which keep the cluster busy. `screen(group)` may remove commands. If it
    /// leaves none, there is no batch.
    CommandGroup take_batch(std::uint64_t sequence, bool pipelines, Time now, const auto& screen) {
        const bool has_backlog = waiting.work() > window.room();
        const std::uint64_t share = has_backlog && pipelines ? window.size() / 4 : UINT64_MAX;
        CommandGroup group = waiting.take_first(std::min(window.room(), share));
        screen(group);
        if (group.commands.empty()) return group;
        window.on_proposed(sequence, group.work(), group.commands.size(), now);
        in_flight_bytes_ += group.cost;
        batch_made_at_ = now;
        return group;
    }

    /// That batch was applied, or is known to be lost.
    void settle(const Room& room) {
        in_flight_bytes_ -= room.bytes;
        window.on_settled(room.sequence, room.work);
        admission_.on_done(room.work);
    }

 private:
    void refuse(PendingCommand& command, const char* why) {
        ++refusals_;
        has_refused_ = true;
        fail(command.ended, NodeError::not_done, std::string("not done: ") + why);
    }

    /// On a long link, small batches would use up all slots early in each round trip. So the second
    /// half of the slots is given out evenly.
    bool has_slot(std::size_t batches, Time now) const {
        const std::size_t half = (in_flight_max_ + 1) / 2;
        if (batches >= in_flight_max_) return false;
        return batches <= half ||
               now >= batch_made_at_ + window.latency() / static_cast<Duration::rep>(half);
    }

    /// A command that would be answered after its deadline could only end as unknown. A burst that
    /// just fits its timeout must pass, so there is no margin before the first refusal.
    void refuse_late_commands(Time now) {
        Duration needed = window.latency();
        if (has_refused_)
            needed = std::max(needed, std::min(window.latency_bound(), longest_timeout_ / 4 * 3));
        if (!waiting.has_deadline_until(now + needed)) return;
        const std::size_t count = waiting.count();
        waiting.expire(now + needed, std::string("not done: ") + overloaded);
        refusals_ += count - waiting.count();
        has_refused_ |= count > waiting.count();
    }

    std::size_t waiting_bytes_max_, in_flight_max_, in_flight_bytes_max_;
    std::size_t in_flight_bytes_ = 0;
    Admission admission_;
    std::uint64_t refusals_ = 0;
    Time batch_made_at_ = {};
    // These two count from when no command waited.
    Duration longest_timeout_ = Duration::max();
    bool has_refused_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_FLOW_CONTROL_HPP
