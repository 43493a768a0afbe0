// What the monitoring port must know about a request before its handler gets it.
#ifndef LITTLE_RAFT_NODE_MONITORING_REQUEST_HPP
#define LITTLE_RAFT_NODE_MONITORING_REQUEST_HPP

#include <fmt/format.h>

#include <sstream>

#include "../util/http_hosts.hpp"

namespace little_raft::node::detail {

/// The engine is built without Boost.Beast, so this only picks out the method, the target and the
/// hosts. The handler refuses what is malformed. It runs in the thread of the operator's ports.
class MonitoringRequest {
 public:
    explicit MonitoringRequest(std::string_view bytes) {
        std::istringstream lines(std::string(bytes.substr(0, bytes.find("\r\n\r\n"))));
        std::string target_text;
        lines >> method_ >> target_text;
        const RequestTarget target(target_text);
        path_ = target.path();
        if (target.host) {
            hosts_.push_back(*target.host);
            return;
        }
        constexpr std::string_view name = "host:";
        for (std::string line; std::getline(lines, line);)
            if (to_ascii_lowercase(line).starts_with(name))
                std::istringstream(line.substr(name.size())) >> hosts_.emplace_back();
    }

    bool asks_for_metrics() const { return method_ == "GET" && path_ == "/metrics"; }

    /// Probes and scrapers may use any name, because their configuration is not the replica's.
    bool is_allowed_by(const OwnHosts& own) const {
        if (path_ == "/live" || path_ == "/ready" || path_ == "/metrics") return true;
        return std::all_of(hosts_.begin(), hosts_.end(),
                           [&](const std::string& host) { return own.contains(host); });
    }

    /// Returns the response to a request that is not allowed.
    std::string refusal() const {
        constexpr std::string_view text =
            "This port rejects the request's Host unless --allow-host lists its name.\n";
        return fmt::format(
            "HTTP/1.1 403 Forbidden\r\n"
            "Connection: close\r\n"
            "Content-Length: {}\r\n"
            "Content-Type: text/plain; charset=utf-8\r\n\r\n{}",
            text.size(), method_ == "HEAD" ? "" : text);
    }

 private:
    std::string method_, path_;
    std::vector<std::string> hosts_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_MONITORING_REQUEST_HPP
