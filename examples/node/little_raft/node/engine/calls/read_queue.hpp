// The reads of a Node. All that wait together are one read to the replica.
#ifndef LITTLE_RAFT_NODE_READ_QUEUE_HPP
#define LITTLE_RAFT_NODE_READ_QUEUE_HPP

#include "../../api/request.hpp"
#include "admission.hpp"
#include "time_slice.hpp"

namespace little_raft::node::detail {

template <class Host>
class ReadQueue {
 public:
    std::size_t size() const { return waiting_.size() + in_round_.size() + ready_count(); }
    bool has_ready() const { return ready_count() > 0; }
    /// For how long a new read would wait behind the others. Zero if that is short or unknown.
    Duration expected_wait() const { return admission_.time_for(size()); }
    bool admits(Time deadline, Time now) {
        return !admission_.knows_speed() || admission_.admits(size() + 1, deadline - now);
    }

    /// A local read needs no round.
    void add(Call call) {
        (call.kind == Call::read_local ? ready_ : waiting_).push_back(std::move(call));
    }

    /// Called while a leader is known. True: the replica has a new round to take.
    bool maybe_begin_round() {
        if (round_ != Round::none || (waiting_.empty() && in_round_.empty())) return false;
        move_all(waiting_, in_round_);
        round_ = Round::wanted;
        return true;
    }
    /// True once for each round.
    bool take_round() {
        if (round_ != Round::wanted) return false;
        round_ = Round::under_way;
        return true;
    }
    /// Its reads may see the present state, or any later state.
    void confirm_round() {
        round_ = Round::none;
        move_all(in_round_, ready_);
    }
    /// Its reads go into the next one.
    void abandon_round() { round_ = Round::none; }

    /// Liveness: after long work on commands, the next slice is longer, so that reads get a share.
    void on_apply_step(Duration took) { apply_time_ += took; }

    /// Serves the reads that are ready, for one slice of time. `keep_watching(call)` takes those
    /// whose condition does not hold.
    void serve(const auto& keep_watching) {
        const Duration share = std::exchange(apply_time_, {}) / 3;
        if (!has_ready()) return;
        TimeSlice<Host> slice(std::clamp<Duration>(share, slice_time, slice_time_max));
        const std::size_t first = served_;
        do {
            Call& call = ready_[served_++];
            call.holds() ? call.succeed() : keep_watching(std::move(call));
        } while (has_ready() && !slice.is_over());
        if (!has_ready()) return forget_served();
        admission_.on_done(served_ - first);
        admission_.on_backlog(Host::now());
    }

    void expire(Time now, const std::string& why) {
        if (size() == 0) return;
        forget_served();
        for (auto* calls : {&ready_, &in_round_, &waiting_}) {
            fail_overdue(*calls, now, NodeError::not_done, "not done: " + why);
            std::erase_if(*calls, std::mem_fn(&Call::has_ended));
        }
        forget_served();
    }

 private:
    enum class Round { none, wanted, under_way };
    static constexpr std::chrono::milliseconds slice_time_max{25};

    static void move_all(std::vector<Call>& from, std::vector<Call>& to) {
        if (to.empty()) return to.swap(from);
        for (Call& call : std::exchange(from, {})) to.push_back(std::move(call));
    }

    std::size_t ready_count() const { return ready_.size() - served_; }

    void forget_served() {
        ready_.erase(ready_.begin(), ready_.begin() + static_cast<std::ptrdiff_t>(served_));
        served_ = 0;
        if (!ready_.empty()) return;
        ready_ = std::vector<Call>();  // The memory of a burst is given back.
        admission_.reset();
    }

    // Safety: a read joins no round that began before it came.
    std::vector<Call> waiting_, in_round_;
    std::vector<Call> ready_;
    std::size_t served_ = 0;  // At the front of ready_.
    Round round_ = Round::none;
    Duration apply_time_ = {};  // Since the last slice.
    Admission admission_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_READ_QUEUE_HPP
