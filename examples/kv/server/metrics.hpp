// --metrics-port: what the server counts, as Prometheus reads it.
#ifndef KV_METRICS_HPP
#define KV_METRICS_HPP

#include <asio/read_until.hpp>

#include "../base/parts.hpp"
#include "../machine/machine.hpp"
#include "../net/figures.hpp"

namespace kv {

/// The figures as text: a name, a type and one line of help each, and then values, with labels
/// where there are several.
class MetricsText {
 public:
    using Labels = std::vector<std::pair<std::string, double>>;  ///< name="value", and how much.

    void gauge(std::string_view name, std::string_view help, double value) {
        family(name, "gauge", help, {{"", value}});
    }
    void counter(std::string_view name, std::string_view help, double value) {
        family(name, "counter", help, {{"", value}});
    }
    void family(std::string_view name, std::string_view type, std::string_view help,
                const Labels& values) {
        if (values.empty()) return;
        text_ += fmt::format("# HELP kv_{0} {1}\n# TYPE kv_{0} {2}\n", name, help, type);
        for (const auto& [label, value] : values)
            text_ += label.empty() ? fmt::format("kv_{} {}\n", name, value)
                                   : fmt::format("kv_{}{{{}}} {}\n", name, label, value);
    }
    std::string take() { return std::move(text_); }

 private:
    std::string text_;
};

inline void write_metrics(MetricsText& out, const little_raft::Status& status,
                          const Transport& transport, const Machine& machine, Storage& storage,
                          const ServerFigures& figures) {
    auto number = [](auto value) { return static_cast<double>(value); };
    bool leads = transport.leader() == status.id;
    out.gauge("leader", "Whether this replica leads.", leads);
    out.gauge("leader_known", "Whether this replica knows who leads.",
              transport.leader().has_value());
    out.gauge("term", "The term of Raft.", number(status.term.value));
    out.gauge("commit_index", "The last entry known to be committed.",
              number(status.commit_index.value));
    out.gauge("applied_index", "The last entry whose effect is seen here.",
              number(status.last_applied.value));
    out.gauge("log_index", "The last entry of the log.", number(status.last_log_index.value));
    out.gauge("snapshot_index", "The last entry in the snapshot.",
              number(status.snapshot.index.value));
    out.counter("elections_started_total", "Elections that this replica began.",
                number(status.counters.elections_started));
    out.counter("snapshots_sent_total", "Snapshots that this replica began to send.",
                number(status.counters.snapshots_sent));
    MetricsText::Labels connected, matches;
    for (const auto& [id, address] : transport.members()) {
        std::string label = fmt::format("member=\"{}\"", id.value);
        connected.push_back({label, id == status.id || transport.is_connected(id)});
        for (const auto& peer : status.progress)
            if (leads && peer.id == id) matches.push_back({label, number(peer.match_index.value)});
    }
    out.family("member_connected", "gauge", "Whether the member is connected.", connected);
    out.family("member_match_index", "gauge", "How much of the leader's log the member has.",
               matches);

    out.gauge("keys", "Keys.", number(machine.store().size()));
    out.gauge("data_bytes", "Memory that keys and values take, about.",
              number(machine.store().used_bytes()));
    auto syncs = storage.figures();
    out.counter("syncs_total", "Syncs of the disk.", number(syncs.syncs));
    out.gauge("usual_sync_seconds", "How long a sync usually takes.",
              std::chrono::duration<double>(syncs.usual).count());

    out.gauge("clients", "Clients that are connected.", number(figures.clients));
    out.counter("clients_total", "Clients that have connected.", number(figures.clients_seen));
    out.counter("clients_refused_total", "Clients refused because there were too many.",
                number(figures.clients_refused));
    out.gauge("client_buffer_bytes", "Memory that the buffers of clients take.",
              number(figures.buffered));
    out.family("requests_waiting", "gauge", "Requests that are under way.",
               {{"kind=\"write\"", number(figures.waiting_writes)},
                {"kind=\"read\"", number(figures.waiting_reads)}});
    out.family("writes_total", "counter", "Writes by how they ended.",
               {{"outcome=\"done\"", number(figures.writes_ended[0])},
                {"outcome=\"not_leader\"", number(figures.writes_ended[1])},
                {"outcome=\"overloaded\"", number(figures.writes_ended[2])},
                {"outcome=\"unknown\"", number(figures.writes_ended[3])}});
    out.family("reads_total", "counter", "Reads by how they ended.",
               {{"outcome=\"done\"", number(figures.reads_done)},
                {"outcome=\"abandoned\"", number(figures.reads_abandoned)}});
    const node::TransportCounters& peers = transport.counters();
    out.family("peers_refused_total", "counter", "Connections of replicas that were refused.",
               {{"reason=\"cluster\"", number(peers.refused_cluster)},
                {"reason=\"tls\"", number(peers.refused_tls)},
                {"reason=\"secret\"", number(peers.refused_secret)},
                {"reason=\"unknown\"", number(peers.refused_unknown)},
                {"reason=\"garbage\"", number(peers.refused_garbage)}});
}

/// Answers GET /metrics on a port of its own, and hangs up. It tells no key and no value.
class Metrics {
 public:
    /// `write` says what there is to say.
    Metrics(asio::io_context& io, std::function<void(MetricsText&)> write)
        : io_(io), acceptor_(io), write_(std::move(write)) {}

    /// Throws what prevents it.
    void listen(const std::string& bind, std::uint16_t port) {
        node::listen_on(acceptor_, bind, port);
        accept();
    }

 private:
    struct Visit {
        tcp::socket socket;
        asio::steady_timer timer;
        std::shared_ptr<int> counted;
        std::string request = {}, reply = {};
    };
    static constexpr std::size_t request_max = 8192;
    static constexpr long visits_max = 16;
    static constexpr std::chrono::seconds patience{5};

    void accept() {
        acceptor_.async_accept([this](std::error_code error, tcp::socket socket) {
            if (error == asio::error::operation_aborted) return;
            if (!error && counted_.use_count() <= visits_max) receive(std::move(socket));
            if (!error) return accept();
            retry_.expires_after(std::chrono::milliseconds(100));
            retry_.async_wait([this](std::error_code cancelled) {
                if (!cancelled) accept();
            });
        });
    }

    void receive(tcp::socket socket) {
        std::shared_ptr<Visit> visit(
            new Visit{std::move(socket), asio::steady_timer(io_), counted_});
        visit->timer.expires_after(patience);
        visit->timer.async_wait([held = std::weak_ptr(visit)](std::error_code cancelled) {
            std::error_code ignored;
            if (auto late = held.lock(); late && !cancelled) late->socket.close(ignored);
        });
        asio::async_read_until(visit->socket, asio::dynamic_buffer(visit->request, request_max),
                               "\r\n\r\n", [this, visit](std::error_code error, std::size_t) {
                                   if (!error) answer(visit);
                               });
    }

    void answer(const std::shared_ptr<Visit>& visit) {
        std::string_view asked =
            std::string_view(visit->request).substr(0, visit->request.find('\r'));
        bool found = asked.starts_with("GET /metrics ") || asked.starts_with("GET /metrics?");
        MetricsText text;
        if (found) write_(text);
        std::string body = found ? text.take() : "The metrics are at /metrics\n";
        visit->reply = fmt::format(
            "HTTP/1.1 {}\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
            "Content-Length: {}\r\nConnection: close\r\n\r\n{}",
            found ? "200 OK" : "404 Not Found", body.size(), body);
        asio::async_write(visit->socket, asio::buffer(visit->reply),
                          [visit](std::error_code, std::size_t) {
                              std::error_code ignored;
                              visit->socket.shutdown(tcp::socket::shutdown_both, ignored);
                          });
    }

    asio::io_context& io_;
    tcp::acceptor acceptor_;
    asio::steady_timer retry_{io_};
    std::function<void(MetricsText&)> write_;
    std::shared_ptr<int> counted_ = std::make_shared<int>();  // Each visit has it, too.
};

}  // namespace kv

#endif  // KV_METRICS_HPP
