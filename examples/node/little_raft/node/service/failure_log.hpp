// Tells the operator the causes of failures that clients are not told. It runs in the server's
// thread.
#ifndef LITTLE_RAFT_NODE_SERVICE_FAILURE_LOG_HPP
#define LITTLE_RAFT_NODE_SERVICE_FAILURE_LOG_HPP

#include "../util/logger.hpp"
#include "../util/printable.hpp"
#include "../util/warning_backoff.hpp"
#include "router.hpp"

namespace little_raft::node::detail::web {

class FailureLog {
 public:
    explicit FailureLog(Logger log) : log_(std::move(log)) {}

    /// The cause may quote a client. A route that keeps failing does not hide other routes.
    void add(const Endpoint* endpoint, const std::string& cause) {
        if (backoffs_[endpoint].is_due(Clock::now()))
            log_.error("a request for the route {} failed: {}", route_name(endpoint),
                       printable(cause, error_text_max));
    }

 private:
    Logger log_;
    std::map<const Endpoint*, WarningBackoff> backoffs_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_FAILURE_LOG_HPP
