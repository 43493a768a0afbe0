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

    /// The cause may quote a client. A frequent failure hides no other route or status.
    void add(const Endpoint* endpoint, const Response& response) {
        if (backoffs_[{endpoint, response.status}].is_due(Clock::now()))
            log_.error("a request for the route {} failed: {}", route_name(endpoint),
                       printable(response.cause, error_text_max));
    }

 private:
    Logger log_;
    std::map<std::pair<const Endpoint*, int>, WarningBackoff> backoffs_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_FAILURE_LOG_HPP
