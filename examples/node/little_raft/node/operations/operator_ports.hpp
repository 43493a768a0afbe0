// The admin socket and the HTTP port, served by one thread beside the loop.
//
// The thread works in rounds with a pause between them, and all requests of a round share one
// report. So no amount of requests takes more from the loop than one report for each pause.
#ifndef LITTLE_RAFT_NODE_OPERATOR_PORTS_HPP
#define LITTLE_RAFT_NODE_OPERATOR_PORTS_HPP

#include <poll.h>

#include <thread>

#include "../cluster/health/monitor.hpp"
#include "../util/threads.hpp"
#include "admin_session.hpp"
#include "monitoring_request.hpp"
#include "request_port.hpp"
#include "user_metrics.hpp"

namespace little_raft::node::detail {

struct OperatorPortOptions {
    /// The admin socket is made in this directory, which this process has locked. Without a
    /// directory, there is no socket.
    std::string directory;
    AdminHandler on_admin;
    std::optional<Address> http = {};
    /// Turns the bytes of a request into the bytes of its response.
    std::function<std::string(std::string_view, const Report&)> on_http = {};
    UserMetrics::LogError log_error = {};  ///< It is needed if a hook for metrics is set.
    OwnHosts own_hosts = {};               ///< The others are refused if `http` is on loopback.
};

/// Operators need answers most when the loop hangs, so the ports have their own thread, which never
/// touches the Replica. The owner's thread opens the ports. serve() and all request handlers run in
/// the ports' thread.
class OperatorPorts {
 public:
    /// Throws what prevents the HTTP port. What prevents the admin socket is only a warning. The
    /// monitor and the lock of the directory outlive this.
    OperatorPorts(Monitor& monitor, OperatorPortOptions options, const Logger& log)
        : monitor_(monitor), options_(std::move(options)) {
        if (options_.http) open_http_port(log);
        try {
            if (!options_.directory.empty()) open_admin_socket();
        } catch (const std::system_error& error) {
            log.warn("--admin will not work, because its socket could not be created: {}",
                     error.what());
        }
        try {
            if (!ports_.empty()) thread_ = start_thread("raft ports", [this] { serve(); });
        } catch (const std::system_error& error) {
            if (options_.http) throw;
            ports_.clear();
            log.warn("--admin will not work, because its thread could not be started: {}",
                     error.what());
        }
    }
    OperatorPorts(const OperatorPorts&) = delete;

    /// Commands that have ended are still answered.
    ~OperatorPorts() {
        stops_ = true;
        for (const RequestPort& port : ports_)
            ::shutdown(port.listener(), SHUT_RDWR);  // Ends poll.
        if (thread_.joinable()) thread_.join();
        if (socket_file_) socket_file_->remove();
    }

    /// See Node::export_metrics.
    void set_metrics_hook(UserMetrics::Hook hook) {
        if (options_.http) user_metrics_.set(std::move(hook));
    }
    void close_metrics_hook(bool may_wait) { user_metrics_.close(may_wait); }

 private:
    static constexpr std::chrono::milliseconds pause{5};

    void open_http_port(const Logger& log) {
        auto on_request = [this](std::string_view bytes) { return begin_http_request(bytes); };
        ports_.emplace_back(listen_for_http(*options_.http), "\r\n\r\n", on_request);
        log.info("the status page is at http://{}/", options_.http->text());
    }

    /// Returns a function that sets the response, or returns false while that is not ready.
    std::function<bool(std::string&)> begin_http_request(std::string_view bytes) {
        const MonitoringRequest head(bytes);
        const bool is_on_loopback = kind_of_host(options_.http->host) == HostKind::loopback;
        if (is_on_loopback && !head.is_allowed_by(options_.own_hosts))
            return [head](std::string& response) {
                response = head.refusal();
                return true;
            };
        const auto collection =
            head.asks_for_metrics() ? user_metrics_.begin(Clock::now()) : nullptr;
        return [this, collection, request = std::string(bytes)](std::string& response) {
            std::optional<UserMetricsReport> metrics;
            if (collection) metrics = user_metrics_.poll(*collection, Clock::now());
            if (collection && !metrics) return false;
            report().user_metrics = std::move(metrics);
            response = options_.on_http(request, report());
            return true;
        };
    }

    void open_admin_socket() {
        auto on_request = [this](std::string_view request) {
            return AdminSession(request, options_.on_admin,
                                [this]() -> const Report& { return report(); });
        };
        ports_.emplace_back(socket_file_.emplace(options_.directory).listen(),
                            admin_protocol::request_end, on_request);
    }

    Report& report() { return report_ ? *report_ : report_.emplace(monitor_.report()); }

    void serve() {
        for (bool is_last = false; !is_last;) {
            is_last = stops_;
            try {
                if (!is_last) wait_for_work();
                for (RequestPort& port : ports_)
                    if (!stops_) port.receive(Clock::now());
                for (RequestPort& port : ports_) port.respond(Clock::now());
            } catch (const std::bad_alloc&) {
                // The next round tries again.
            }
            report_.reset();
        }
    }

    void wait_for_work() const {
        std::this_thread::sleep_for(pause);
        std::vector<pollfd> listeners;
        for (const RequestPort& port : ports_) {
            if (!port.is_idle()) return;
            listeners.push_back({port.listener(), POLLIN, 0});
        }
        constexpr int milliseconds_max = 1000;  // Some sandboxes do not report a shutdown.
        ::poll(listeners.data(), listeners.size(), milliseconds_max);
    }

    Monitor& monitor_;
    OperatorPortOptions options_;
    UserMetrics user_metrics_{options_.log_error};
    std::optional<AdminSocketFile> socket_file_;
    std::list<RequestPort> ports_;
    std::optional<Report> report_;  // The requests of the present round share it.
    std::atomic<bool> stops_ = false;
    std::thread thread_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OPERATOR_PORTS_HPP
