// Reads or watches that wait for the user's machine, which tries them in passes.
#ifndef LITTLE_RAFT_NODE_CALL_LINE_HPP
#define LITTLE_RAFT_NODE_CALL_LINE_HPP

#include <deque>

#include "../../api/request.hpp"
#include "../state/machine_executor.hpp"
#include "time_slice.hpp"

namespace little_raft::node::detail {

/// The loop and the machine's thread share it. A call stays here until its function begins, so it
/// can expire while the machine is blocked.
class CallLine {
 public:
    std::size_t size() const { return size_; }
    /// That call may have ended since.
    Time first_deadline() const { return first_deadline_; }

    void add(Call call) {
        std::unique_lock lock(mutex_);
        if (refusal_) {
            lock.unlock();
            return call.fail(NodeError::not_done, *refusal_);
        }
        first_deadline_ = std::min(first_deadline(), call.deadline);
        calls_.push_back(std::move(call));
        size_ = calls_.size();
    }

    /// The pass has the calls that wait now.
    void begin_pass() {
        const std::lock_guard lock(mutex_);
        untried_ = calls_.size();
    }
    bool is_in_pass() const { return untried_ > 0; }

    struct Slice {
        std::size_t tried;
        Time began;
    };
    /// Work for the executor: it goes on with the pass for so long. `keep(call)` gets the calls
    /// whose condition does not hold.
    template <class Host>
    Slice try_for(Duration length, const auto& keep) {
        TimeSlice<Host> slice(length);
        std::size_t tried = 0;
        while (std::optional<Call> call = take_untried()) {
            ++tried;
            call->holds() ? call->succeed() : keep(std::move(*call));
            if (!is_in_pass() || slice.is_over()) break;
        }
        return {tried, slice.began};
    }

    void expire(Time now, const Why& why) {
        if (now < first_deadline()) return;
        for (Call& call : take_overdue(now)) call.fail(NodeError::not_done, "not done: " + why);
    }

    /// Ends all calls, also those that are added later.
    void close(const Why& why) {
        std::unique_lock lock(mutex_);
        if (!refusal_) refusal_ = "not done: " + why;
        lock.unlock();
        expire(never, why);
    }

 private:
    std::optional<Call> take_untried() {
        const std::lock_guard lock(mutex_);
        if (untried_ == 0) return std::nullopt;
        std::optional<Call> call = std::move(calls_.front());
        calls_.pop_front();
        --untried_;
        size_ = calls_.size();
        return call;
    }

    std::vector<Call> take_overdue(Time now) {
        const std::lock_guard lock(mutex_);
        std::vector<Call> overdue;
        Time first = never;
        for (std::size_t place = 0, untried = untried_; place < calls_.size(); ++place) {
            Call& call = calls_[place];
            if (call.deadline > now) {
                first = std::min(first, call.deadline);
                continue;
            }
            overdue.push_back(std::move(call));
            if (place < untried) --untried_;
        }
        if (!overdue.empty()) std::erase_if(calls_, std::mem_fn(&Call::has_ended));
        first_deadline_ = first;
        size_ = calls_.size();
        return overdue;
    }

    std::mutex mutex_;  // Of all changes.
    std::deque<Call> calls_;
    std::atomic<std::size_t> size_ = 0;
    std::atomic<std::size_t> untried_ = 0;  // At the front of calls_.
    std::atomic<Time> first_deadline_ = never;
    std::optional<Why> refusal_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CALL_LINE_HPP
