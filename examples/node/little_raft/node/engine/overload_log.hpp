// Tells the operator when a replica begins to refuse calls for their load, and when that has ended.
#ifndef LITTLE_RAFT_NODE_OVERLOAD_LOG_HPP
#define LITTLE_RAFT_NODE_OVERLOAD_LOG_HPP

#include "../cluster/health/report.hpp"

namespace little_raft::node::detail {

/// A line for each refusal would flood the log, so an overload gets two lines. This runs on the
/// loop.
class OverloadLog {
 public:
    /// `describe_load` returns what is measured at the moment.
    OverloadLog(Logger log, std::function<std::string()> describe_load)
        : log_(std::move(log)), describe_load_(std::move(describe_load)) {}

    /// Called at least once a second.
    void advance(const OverloadReport& load, Time now) {
        if (load.refusals != refusals_) {
            refusals_ = load.refusals;
            refused_at_ = now;
        }
        if (refusals_ == refusals_before_ || now < quiet_until_) return;
        if (!has_warned_) return tell_begin(load.expected_wait, now);
        if (now >= refused_at_ + pause) tell_end(now);
    }

 private:
    /// The least time between two events. An overload has ended after this time without a refusal.
    static constexpr std::chrono::seconds pause{5};

    void tell_begin(Duration wait, Time now) {
        const auto milliseconds = wait / std::chrono::milliseconds(1);
        log_.warn(
            "overloaded: this replica is refusing calls as not done; {}{}", describe_load_(),
            milliseconds > 0 ? fmt::format("; the expected wait is {} ms", milliseconds) : "");
        has_warned_ = true;
        quiet_until_ = now + pause;
    }

    void tell_end(Time now) {
        log_.info("the overload has ended; refused calls: {}", refusals_ - refusals_before_);
        has_warned_ = false;
        refusals_before_ = refusals_;
        quiet_until_ = now + pause;
    }

    Logger log_;
    std::function<std::string()> describe_load_;
    std::uint64_t refusals_ = 0;
    std::uint64_t refusals_before_ = 0;  // The refusals in overloads that have ended.
    Time refused_at_ = {}, quiet_until_ = Time::min();
    bool has_warned_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OVERLOAD_LOG_HPP
