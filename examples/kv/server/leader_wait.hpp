// How long requests that are never redirected wait for a leader.
#ifndef KV_LEADER_WAIT_HPP
#define KV_LEADER_WAIT_HPP

#include "../net/options.hpp"

namespace kv {

/// Liveness: once an outage has lasted --write-timeout, requests fail at once. If each waited
/// anew, those behind it would pile up, and take effect long after their clients have given up.
class LeaderWait {
 public:
    /// All of these outlive it.
    LeaderWait(const ServerOptions& options, const Transport& transport, const Machine& machine,
               const little_raft::Status& status)
        : options_(options), transport_(transport), machine_(machine), status_(status) {}

    /// Call it before and after each poll.
    void advance(Time now) {
        if (can_send())
            since_.reset();
        else if (!since_)
            since_ = now;
        has_timed_out_ = since_ && now - *since_ >= options_.write_timeout;
    }

    /// Whether a write can go to a leader now, and this replica could apply it.
    bool can_send() const {
        if (!status_.leader || machine_.is_loading()) return false;
        return status_.leader == status_.id || transport_.is_connected(*status_.leader);
    }

    /// Also if no leader will serve this replica again.
    bool is_over() const { return has_timed_out_ || is_out_of_cluster(); }

    bool is_out_of_cluster() const {
        return transport_.introduction().disk == node::Introduction::lost ||
               (!transport_.leader() && transport_.was_removed());
    }

 private:
    const ServerOptions& options_;
    const Transport& transport_;
    const Machine& machine_;
    const little_raft::Status& status_;
    std::optional<Time> since_;  // When the outage began.
    bool has_timed_out_ = false;
};

}  // namespace kv

#endif  // KV_LEADER_WAIT_HPP
