// The reads that wait for a condition on the state.
#ifndef LITTLE_RAFT_NODE_WATCHES_HPP
#define LITTLE_RAFT_NODE_WATCHES_HPP

#include <deque>

#include "../../api/request.hpp"
#include "time_slice.hpp"

namespace little_raft::node::detail {

/// Conditions are opaque, so a pass tries them all again after a change. A pass begins at most
/// every 10 ms. It runs in slices, and takes at most a fifth of the loop's time.
template <class Host>
class Watches {
 public:
    static constexpr std::size_t count_max = 100'000;

    bool is_full() const { return waiting_.size() >= count_max; }
    Time first_deadline() const { return first_deadline_; }

    /// Its condition does not hold in the present state.
    void add(Call call) {
        first_deadline_ = std::min(first_deadline_, call.deadline);
        waiting_.push_back(std::move(call));
    }

    /// Called while the state may be read. `applied` is its last entry. Returns when it wants to be
    /// called again.
    Time advance(Index applied) {
        if (waiting_.empty() || (untried_ == 0 && applied == tried_at_)) return never;
        TimeSlice<Host> slice;
        if (slice.began < next_try_) return next_try_;
        if (untried_ == 0) {
            untried_ = waiting_.size();
            tried_at_ = applied;
        }
        do try_first();
        while (untried_ > 0 && !slice.is_over());
        const Time ended = Host::now();
        const Duration pause = 4 * (ended - slice.began);
        next_try_ = ended + (untried_ > 0 ? pause : std::max<Duration>(pause_min, pause));
        return untried_ == 0 && applied == tried_at_ ? never : next_try_;
    }

    void expire(Time now, const std::string& why) {
        if (now < first_deadline_) return;
        first_deadline_ = never;
        for (std::size_t place = 0, untried = untried_; place < waiting_.size(); ++place) {
            Call& call = waiting_[place];
            if (call.deadline > now) {
                first_deadline_ = std::min(first_deadline_, call.deadline);
                continue;
            }
            call.fail(NodeError::not_done, "not done: " + why);
            if (place < untried) --untried_;
        }
        std::erase_if(waiting_, std::mem_fn(&Call::has_ended));
    }

 private:
    static constexpr std::chrono::milliseconds pause_min{10};

    /// A watch that goes on waiting moves to the end.
    void try_first() {
        Call& call = waiting_.front();
        call.holds() ? call.succeed() : waiting_.push_back(std::move(call));
        waiting_.pop_front();
        --untried_;
    }

    std::deque<Call> waiting_;
    std::size_t untried_ = 0;      // At the front of waiting_, in the pass that is under way.
    Time first_deadline_ = never;  // That watch may have ended since.
    Time next_try_ = {};
    Index tried_at_;  // When the last pass began.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_WATCHES_HPP
