// The reads that wait for a condition on the state.
#ifndef LITTLE_RAFT_NODE_WATCHES_HPP
#define LITTLE_RAFT_NODE_WATCHES_HPP

#include "../../api/request.hpp"

namespace little_raft::node::detail {

/// Conditions are opaque, so all are tried again after a change. That happens at most every 10 ms,
/// and takes at most a fifth of the loop's time.
template <class Host>
class Watches {
 public:
    static constexpr std::size_t count_max = 100'000;

    /// Its condition does not hold in the present state.
    void add(Call call) {
        if (waiting_.size() >= count_max)
            return call.fail(NodeError::not_done, "not done: too many watches wait");
        first_deadline_ = std::min(first_deadline_, call.deadline);
        waiting_.push_back(std::move(call));
    }

    /// Called while the state may be read. `applied` is its last entry. Returns when it wants to be
    /// called again.
    Time advance(Index applied) {
        if (waiting_.empty() || applied == tried_at_) return never;
        const Time began = Host::now();
        if (began < next_try_) return next_try_;
        tried_at_ = applied;
        end_each([](Call& call) {
            if (call.holds()) call.succeed();
        });
        const Time ended = Host::now();
        next_try_ = ended + std::max<Duration>(pause_min, 4 * (ended - began));
        return never;
    }

    Time first_deadline() const { return first_deadline_; }

    void expire(Time now, const std::string& why) {
        if (now < first_deadline_) return;
        end_each([&](Call& call) {
            if (call.deadline <= now) call.fail(NodeError::not_done, "not done: " + why);
        });
    }

 private:
    static constexpr std::chrono::milliseconds pause_min{10};

    void end_each(const auto& maybe_end) {
        first_deadline_ = never;
        for (Call& call : waiting_) {
            maybe_end(call);
            if (!call.has_ended()) first_deadline_ = std::min(first_deadline_, call.deadline);
        }
        std::erase_if(waiting_, std::mem_fn(&Call::has_ended));
    }

    std::vector<Call> waiting_;
    Time first_deadline_ = never, next_try_ = {};
    Index tried_at_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_WATCHES_HPP
