// How long requests that are never redirected wait for a leader.
#ifndef KV_LEADER_WAIT_HPP
#define KV_LEADER_WAIT_HPP

#include "context.hpp"

namespace kv {

/// Liveness: once an outage has lasted --write-timeout, requests fail at once. If each waited
/// anew, those behind it would pile up, and take effect long after their clients have given up.
class LeaderWait {
 public:
    explicit LeaderWait(const ServerContext& server) : server_(server) {}

    /// Call it before and after each poll.
    void advance(Time now) {
        if (can_send())
            since_.reset();
        else if (!since_)
            since_ = now;
        has_timed_out_ = since_ && now - *since_ >= server_.options.write_timeout;
    }

    /// Whether a write can go to a leader now, and this replica could apply it.
    bool can_send() const {
        if (!server_.status.leader || server_.machine.is_loading()) return false;
        return server_.status.leader == server_.status.id ||
               server_.view.is_connected(*server_.status.leader);
    }

    /// Also if no leader will serve this replica again.
    bool is_over() const { return has_timed_out_ || is_out_of_cluster(); }

    bool is_out_of_cluster() const {
        return server_.peer_info.introduction().disk == node::detail::Introduction::lost ||
               server_.is_left_out() || (!server_.view.leader() && server_.view.was_removed());
    }

 private:
    const ServerContext& server_;
    std::optional<Time> since_;  // When the outage began.
    bool has_timed_out_ = false;
};

}  // namespace kv

#endif  // KV_LEADER_WAIT_HPP
