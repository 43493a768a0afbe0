// What the HTTP port serves. The parser of Boost.Beast reads the request line.
#ifndef LITTLE_RAFT_NODE_HTTP_RESPONDER_HPP
#define LITTLE_RAFT_NODE_HTTP_RESPONDER_HPP

#if !__has_include(<boost/beast/http/parser.hpp>)
#error "the monitoring port needs the headers of Boost.Beast (libboost-dev on Debian)"
#endif

#include <utility>  // Boost 1.74 needs it first.
// The other includes must follow.
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>

#include "../util/http_hosts.hpp"
#include "metrics.hpp"
#include "status.hpp"
#include "status_page.hpp"

namespace little_raft::node::detail {

/// Answers a request from a report alone, and changes nothing in the replica. Requests are served
/// in the thread of the operator's ports, which closes the connection after each response.
class HttpResponder {
 public:
    explicit HttpResponder(std::string metrics_prefix)
        : metrics_prefix_(std::move(metrics_prefix)) {}

    /// OperatorPorts has checked the host, and no other field matters, so the parser gets only the
    /// request line.
    std::string operator()(std::string_view request, const Report& report) const {
        if (request.find("\r\n\r\n") == request.npos)
            return text_of({Status::bad_request, "The request is too long.\n"});
        const std::string line = std::string(request.substr(0, request.find("\r\n"))) + "\r\n\r\n";
        boost::beast::http::request_parser<boost::beast::http::empty_body> parser;
        boost::system::error_code error;
        parser.put(boost::asio::buffer(line), error);
        if (error) return text_of({Status::bad_request, "The request is malformed.\n"});

        const Verb method = parser.get().method();
        if (method != Verb::get && method != Verb::head)
            return text_of({Status::method_not_allowed, "This port is read-only.\n"});
        const std::string target(parser.get().target());
        return text_of(page_at(RequestTarget(target).path(), report), method == Verb::get);
    }

 private:
    using Status = boost::beast::http::status;
    using Verb = boost::beast::http::verb;

    struct Page {
        Status status;
        std::string body;
        std::string_view type = "text/plain; charset=utf-8";
    };

    Page page_at(std::string_view path, const Report& report) const {
        const auto ok = [](std::string_view body, std::string_view type) {
            return Page{Status::ok, std::string(body), type};
        };
        if (path == "/live") return probe(why_not_live(report));
        if (path == "/ready") return probe(why_not_ready(report));
        if (path == "/metrics")
            return ok(metrics_text(report, metrics_prefix_),
                      "text/plain; version=0.0.4; charset=utf-8");
        if (path == "/status") return ok(status_json(report).text(), "application/json");
        if (path == "/history") return ok(history_json(report).text(), "application/json");
        if (path == "/") return ok(status_page::html, "text/html; charset=utf-8");
        if (path == "/page.css") return ok(status_page::style, "text/css; charset=utf-8");
        if (path == "/page.js") return ok(status_page::script, "text/javascript; charset=utf-8");
        return {Status::not_found,
                "Not found. This port serves /, /status, /metrics, /live and /ready.\n"};
    }

    static Page probe(const std::string& problem) {
        if (problem.empty()) return {Status::ok, "ok\n"};
        return {Status::service_unavailable, problem + "\n"};
    }

    static std::string text_of(const Page& page, bool has_body = true) {
        return fmt::format(
            "HTTP/1.1 {} {}\r\n"
            "Allow: GET, HEAD\r\n"
            "Cache-Control: no-store\r\n"
            "Connection: close\r\n"
            "Content-Length: {}\r\n"
            "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
            "connect-src 'self'; img-src data:\r\n"
            "Content-Type: {}\r\n"
            "X-Content-Type-Options: nosniff\r\n\r\n{}",
            static_cast<unsigned>(page.status), std::string(obsolete_reason(page.status)),
            page.body.size(), page.type, has_body ? std::string_view(page.body) : "");
    }

    std::string metrics_prefix_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_HTTP_RESPONDER_HPP
