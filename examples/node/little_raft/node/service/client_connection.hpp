// The connection of one client.
#ifndef LITTLE_RAFT_NODE_SERVICE_CLIENT_CONNECTION_HPP
#define LITTLE_RAFT_NODE_SERVICE_CLIENT_CONNECTION_HPP

#include <asio/ip/tcp.hpp>
#include <asio/write.hpp>

#include "../transport/client_tls.hpp"
#include "access.hpp"
#include "dispatcher.hpp"
#include "failure_log.hpp"
#include "request_metrics.hpp"
#include "settings.hpp"

namespace little_raft::node::detail::web {

class ClientConnection;

/// What the connections of a server share.
struct ServerContext {
    const Settings& settings;
    const Access& access;
    Dispatcher& dispatcher;
    RequestMetrics& metrics;
    std::optional<asio::ssl::context>& tls;
    FailureLog failures;
    std::string date = {};
    bool is_stopping = false;
    std::set<std::shared_ptr<ClientConnection>> connections = {};
};

/// A client may send requests faster than it takes the responses, and must not fill the memory.
/// Invariant: at most one request is under way, and no read begins during a write. All functions
/// run in the server's thread.
class ClientConnection : public std::enable_shared_from_this<ClientConnection> {
 public:
    using Socket = asio::basic_stream_socket<asio::ip::tcp, asio::io_context::executor_type>;

    /// A surplus connection exceeds the limit of connections, and only gets a refusal.
    ClientConnection(ServerContext& server, Socket socket, bool is_surplus)
        : server_(server), socket_(std::move(socket)), is_surplus_(is_surplus) {
        std::error_code ignored;
        socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
        if (server.tls) tls_ = std::make_unique<ClientTls>(*server.tls);
    }

    void start() {
        server_.connections.insert(shared_from_this());
        ++server_.metrics.connections;
        enter(Phase::idle);
        if (is_surplus_ && !tls_) begin_request();
        advance();
    }

    bool is_open() const { return socket_.is_open(); }

    /// The calling code must hold a shared_ptr, because the server drops its reference here.
    void close() {
        if (!is_open()) return;
        std::error_code ignored;
        socket_.close(ignored);
        if (exchange_) exchange_->is_abandoned = true;
        --server_.metrics.connections;
        server_.connections.erase(shared_from_this());
    }

    /// It may call close(), and so has the same precondition.
    void check_time(Time now) {
        if (now - entered_at_ < time_allowed()) return;
        if (phase_ != Phase::receiving) return close();
        respond(response_to(Refusal(408, "the request did not arrive within --client-timeout")));
    }

 private:
    static constexpr std::chrono::milliseconds idle_time_at_stop{200};
    static constexpr int idle_timeouts = 4;
    static constexpr std::size_t read_bytes = 2048;

    /// To close a socket with unread input could destroy the last response [RFC 9112 9.6]. So a
    /// lingering connection discards its input until the client closes.
    enum class Phase { idle, receiving, handling, sending, lingering };

    static NodeError overloaded(const char* why, NodeError::Kind kind = NodeError::not_done) {
        return {kind, why, Reason::overloaded};
    }

    void enter(Phase phase) {
        phase_ = phase;
        entered_at_ = Clock::now();
    }

    Duration time_allowed() const {
        if (phase_ == Phase::handling) return Duration::max();  // Each call has its own timeout.
        const bool is_between_requests = phase_ == Phase::idle || phase_ == Phase::lingering;
        // A busy client's next request is on its way, and gets a refusal that is safe to retry.
        if (server_.is_stopping && is_between_requests) return idle_time_at_stop;
        return server_.settings.client_timeout * (phase_ == Phase::idle ? idle_timeouts : 1);
    }

    /// Runs after each read and write of the socket, and takes the steps that have become possible.
    void advance() {
        if (!is_open() || !writing_.empty()) return;
        if (phase_ == Phase::sending) end_response();
        if (phase_ == Phase::idle) input_.erase(0, input_.find_first_not_of("\r\n"));
        if (phase_ == Phase::idle && !input_.empty()) begin_request();
        if (phase_ == Phase::receiving) receive();
        if (!writing_.empty()) return;
        // A client may end its input and still wait for the response. In a long poll, it has left.
        if (phase_ == Phase::handling && (!exchange_->endpoint->wait || !input_.empty())) return;
        has_input_ended_ ? close() : read();
    }

    // ----- Requests and responses ----------------------------------------------------------------

    void begin_request() {
        enter(Phase::receiving);
        reader_.emplace(server_.settings.body_bytes_max, server_.access.has_callers());
        auto respond_if_open = [weak = weak_from_this()](Response response) {
            if (const auto self = weak.lock(); self && self->is_open())
                self->respond(std::move(response));
        };
        exchange_ = std::make_shared<Exchange>(server_.metrics.memory, std::move(respond_if_open));
    }

    /// Checks the credentials and the route before the body, so a refused body is never collected.
    void receive() {
        Request& request = exchange_->request;
        try {
            if (is_surplus_) throw overloaded("this replica has too many connections");
            if (!reader_->has_header() && reader_->read_header(input_, request)) {
                if (auto response = server_.access.answer_preflight(request))
                    return respond(std::move(*response));
                exchange_->caller = server_.access.admit(request);
                request.headers = {};
                server_.dispatcher.find_endpoint(*exchange_);
            }
            const std::size_t bytes = reader_->bytes() + (reader_->is_done() ? 0 : input_.size());
            if (!exchange_->memory.grow_request_to(bytes))
                throw overloaded("too many large requests and responses are in flight");
            if (reader_->has_header() && reader_->read_body(input_, request)) {
                enter(Phase::handling);
                server_.dispatcher.handle(exchange_);
            } else if (std::exchange(request.expects_continue, false)) {
                send("HTTP/1.1 100 Continue\r\n\r\n");
            }
        } catch (...) {
            respond(response_to_exception());
        }
    }

    void respond(Response response) {
        LITTLE_RAFT_ASSERT(reader_, "a request gets only one response");
        const Request request = std::move(exchange_->request);  // It loses its share of the memory.
        exchange_->target.reset();
        if (response.status == 500 || !response.cause.empty())
            server_.failures.add(exchange_->endpoint, response);
        if (!exchange_->memory.change_to_response(response.body.size())) {
            const bool may_have_happened = exchange_->endpoint && exchange_->endpoint->submit;
            response = response_to(
                overloaded("there is not enough memory for the response",
                           may_have_happened ? NodeError::unknown : NodeError::not_done));
        }
        server_.access.share_with(reader_->origin_of(request), response);
        server_.metrics.count(*exchange_, response.status);
        keeps_alive_ = request.keeps_alive && reader_->is_done() && !server_.is_stopping;
        reader_.reset();
        enter(Phase::sending);
        std::string bytes = header_of(response, server_.date, keeps_alive_);
        if (request.method != "HEAD") bytes += response.body;
        send(std::move(bytes), !keeps_alive_);
        if (writing_.empty()) close();  // TLS has failed.
    }

    void end_response() {
        if (exchange_->memory.release()) server_.dispatcher.resume_reads();
        exchange_.reset();
        enter(keeps_alive_ ? Phase::idle : Phase::lingering);
        if (!keeps_alive_) {
            std::error_code ignored;
            socket_.shutdown(Socket::shutdown_send, ignored);
            input_.clear();
        }
        if (input_.capacity() > sizeof(arrived_)) input_.shrink_to_fit();
    }

    // ----- The socket ----------------------------------------------------------------------------

    void read() {
        if (std::exchange(is_reading_, true)) return;
        socket_.async_read_some(asio::buffer(arrived_),
                                std::bind_front(&ClientConnection::on_read, shared_from_this()));
    }

    void on_read(std::error_code error, std::size_t size) {
        is_reading_ = false;
        if (error) {
            has_input_ended_ = true;
        } else if (phase_ != Phase::lingering && tls_) {
            tls_->decrypt({arrived_.data(), size}, input_);
            has_input_ended_ = tls_->has_ended();
            send({});  // TLS may have bytes of its own to send, as in the handshake.
        } else if (phase_ != Phase::lingering) {
            input_.append(arrived_.data(), size);
        }
        advance();
    }

    void send(std::string bytes, bool is_last = false) {
        if (tls_) bytes = tls_->encrypt(bytes, is_last);
        if (writing_.empty())
            write(std::move(bytes));
        else
            unwritten_ += bytes;
    }

    void write(std::string bytes) {
        writing_.swap(bytes);
        if (writing_.empty()) return;
        // By default, Asio writes only 64 KiB in each turn of the loop, and responses pile up.
        const auto all_that_fits = [](std::error_code error, std::size_t) {
            return error ? 0 : SIZE_MAX;
        };
        asio::async_write(socket_, asio::buffer(writing_), all_that_fits,
                          [self = shared_from_this()](std::error_code error, std::size_t) {
                              if (error) return self->close();
                              self->write(std::exchange(self->unwritten_, {}));
                              self->advance();
                          });
    }

    ServerContext& server_;
    Socket socket_;
    std::unique_ptr<ClientTls> tls_;
    Phase phase_ = Phase::idle;
    Time entered_at_;
    const bool is_surplus_;
    bool is_reading_ = false, has_input_ended_ = false, keeps_alive_ = false;
    std::array<char, read_bytes> arrived_ = {};
    std::string input_, writing_, unwritten_;
    std::optional<RequestReader> reader_;
    std::shared_ptr<Exchange> exchange_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_CLIENT_CONNECTION_HPP
