// Clients' connections: accepts them, cuts their bytes into requests, sends their replies, and
// bounds their buffers.
#ifndef KV_CONNECTIONS_HPP
#define KV_CONNECTIONS_HPP

#include "certificates.hpp"
#include "client.hpp"
#include "figures.hpp"
#include "options.hpp"

namespace kv {

class Connections {
 public:
    /// False: the request has to wait, and resume_waiting() offers it again.
    using TakeRequest = std::function<bool(const std::shared_ptr<Client>&, const Words&)>;

    /// A client with more bytes of unread replies has its reads kept back.
    static constexpr std::size_t unread_max = 1024 * 1024;

    /// `on_room` is called when a client whose reads were kept back has read enough, or has left.
    Connections(asio::io_context& io, const ServerOptions& options,
                ClientCertificates& certificates, ServerFigures& figures, TakeRequest take_request,
                std::function<void()> on_room)
        : options_(options),
          figures_(figures),
          take_request_(std::move(take_request)),
          on_room_(std::move(on_room)),
          tls_watcher_(certificates.watcher),
          tls_(certificates.context),
          acceptor_(io),
          accept_timer_(io) {
        limits_.word_bytes = limits_.bytes = options_.request_bytes_max;
    }

    /// Of the certificate that clients are shown. Nothing without TLS.
    std::optional<std::time_t> certificate_expiry() const { return tls_watcher_.valid_until(); }

    void listen() {
        node::detail::listen_on(acceptor_, options_.bind, options_.port);
        if (tls_) tls_watcher_.start(acceptor_.get_executor(), *tls_);
        accept();
    }

    void stop_listening() {
        std::error_code ignored;
        acceptor_.close(ignored);
    }

    std::size_t count() const { return clients_.size(); }

    /// Those whose next request had to wait and no longer has to.
    ///
    /// Liveness: a client that was served goes to the back, so that long pipelines take turns.
    void resume_waiting() {
        if (waiting_.empty()) return;
        std::vector<std::shared_ptr<Client>> served;
        for (const auto& client : std::exchange(waiting_, {})) {
            if (!client->is_open) continue;
            client->waits = false;
            const std::size_t bytes_before = client->in.size();
            take_requests_kept(client);
            if (client->waits && client->in.size() < bytes_before) {
                waiting_.pop_back();  // take_requests() has just put it there.
                served.push_back(client);
            }
            go_on(client);
        }
        waiting_.insert(waiting_.end(), served.begin(), served.end());
    }

    void mark_dirty(const std::shared_ptr<Client>& client) {
        if (!std::exchange(client->is_dirty, true)) dirty_.push_back(client);
    }

    void flush_all() {
        for (const auto& client : std::exchange(dirty_, {})) {
            client->is_dirty = false;
            if (client->is_open) flush(client);
        }
    }

    /// Keeps the sum of what all clients' buffers hold, and hangs up on who asks for too much.
    void count_bytes(Client& client) {
        std::size_t bytes = client.is_open ? client.bytes() : 0;
        figures_.buffered += bytes - client.counted;
        client.counted = bytes;
        if (!client.is_open) return;
        if (client.kept_bytes > 0 && client.ready() <= unread_max) on_room_();
        std::size_t most = client.authenticated ? options_.output_bytes_max : idle_max;
        const char* why = client.unread() > most ? "it is not reading its replies"
                          : figures_.buffered > options_.buffers_bytes_max && bytes > idle_max
                              ? "all clients together use too much memory"
                              : nullptr;
        if (!why) return;
        spdlog::warn("client {}: disconnected, because {}", client.id, why);
        // Where a reply is due, it would be taken for that.
        std::error_code ignored;
        std::string error = "-ERR client buffers take too much memory\r\n";
        if (client.tls) error = client.tls->encrypt(error, true);
        if (client.owes_nothing()) client.socket.write_some(asio::buffer(error), ignored);
        hang_up(client);
    }

 private:
    void accept() {
        acceptor_.async_accept([this](std::error_code error, tcp::socket socket) {
            if (error == asio::error::operation_aborted) return;
            if (!error) {
                admit(std::move(socket));
                return accept();
            }
            spdlog::warn("cannot accept a client: {}", error.message());
            accept_timer_.expires_after(std::chrono::milliseconds(100));
            accept_timer_.async_wait([this](std::error_code cancelled) {
                if (!cancelled && acceptor_.is_open()) accept();
            });
        });
    }

    void admit(tcp::socket socket) {
        std::error_code error;
        socket.non_blocking(true, error);
        if (!error) socket.set_option(tcp::no_delay(true), error);
        if (!error) socket.set_option(asio::socket_base::keep_alive(true), error);
        if (error) return;
        if (clients_.size() >= options_.clients_max) {
            if (!tls_)
                socket.write_some(asio::buffer("-ERR max number of clients reached\r\n", 36),
                                  error);
            ++figures_.clients_refused;
            return;
        }
        auto client = std::make_shared<Client>(std::move(socket), ++figures_.clients_seen);
        client->authenticated = options_.password.empty();
        if (tls_) client->tls = std::make_unique<ClientTls>(*tls_);
        clients_.emplace(client->id, client);
        wait_for(client);
    }

    /// No buffer is set aside for a client that says nothing: all share one.
    void wait_for(const std::shared_ptr<Client>& client) {
        client->socket.async_wait(tcp::socket::wait_read, [this, client](std::error_code error) {
            if (client->is_open) error ? hang_up(*client) : receive(client);
        });
    }

    void receive(const std::shared_ptr<Client>& client) {
        std::error_code error;
        std::size_t count = client->socket.read_some(asio::buffer(arrived_), error);
        if (error == asio::error::would_block) return wait_for(client);
        // It may have closed its half alone, and wait for what it asked.
        client->closes = error == asio::error::eof && !client->owes_nothing();
        if (client->closes) return;
        if (error) return hang_up(*client);
        std::string_view bytes(arrived_.data(), count);
        if (client->tls) {
            decrypt(client, bytes);
            take_requests_kept(client);
        } else if (client->in.empty()) {
            std::size_t taken = take_requests(client, bytes);
            client->in = bytes.substr(taken);
        } else {
            client->in += bytes;
            take_requests_kept(client);
        }
        go_on(client);
    }

    void decrypt(const std::shared_ptr<Client>& client, std::string_view bytes) {
        client->tls->decrypt(bytes, client->in);
        mark_dirty(client);
        if (client->tls->error().empty()) return;
        ++figures_.tls_failures;
        if (little_raft::Clock::now() < tls_failure_logged_ + std::chrono::seconds(1)) return;
        tls_failure_logged_ = little_raft::Clock::now();
        spdlog::warn("client {}: TLS failed: {}", client->id, client->tls->error());
    }

    /// After requests were taken: reads on, unless the next one has to wait or all is said.
    void go_on(const std::shared_ptr<Client>& client) {
        if (client->tls && client->tls->has_ended() && !client->waits) client->closes = true;
        count_bytes(*client);
        if (client->is_open && !client->waits && !client->closes) wait_for(client);
    }

    void take_requests_kept(const std::shared_ptr<Client>& client) {
        std::size_t taken = take_requests(client, client->in);
        client->in.erase(0, taken);
        if (client->in.empty()) release(client->in);
    }

    /// Returns how many bytes were taken; what remains begins with a request, whole if it waits.
    std::size_t take_requests(const std::shared_ptr<Client>& client, std::string_view bytes) {
        std::size_t taken = 0;
        while (client->is_open && !client->closes) {
            const RequestLimits& limits = client->authenticated ? limits_ : limits_before_auth;
            auto result = client->parser.parse(bytes.substr(taken), limits);
            if (result == RequestParser::incomplete) return taken;
            if (result == RequestParser::failed) {
                std::string reply;
                reply_error(reply, client->parser.error());
                client->fill(client->open_slot(), reply);
                mark_dirty(client);
                client->closes = true;
                return bytes.size();
            }
            const Words& words = client->parser.words();
            client->waits = !words.empty() && !take_request_(client, words);
            if (client->waits) {
                waiting_.push_back(client);
                return taken;
            }
            taken += client->parser.size();
            client->parser.next();
        }
        return bytes.size();
    }

    void flush(const std::shared_ptr<Client>& client) {
        if (!client->leaving.empty()) return;
        bool is_last = client->closes && client->open_slots() == 0;
        if (client->tls) client->out = client->tls->encrypt(client->out, is_last);
        std::error_code error;
        std::size_t sent = 0;
        if (!client->out.empty())
            sent = client->socket.write_some(asio::buffer(client->out), error);
        if (error && error != asio::error::would_block) return hang_up(*client);
        if (sent == client->out.size()) {
            client->out.capacity() > idle_max ? release(client->out) : client->out.clear();
            if (is_last) hang_up(*client);
            return count_bytes(*client);
        }
        client->leaving = client->out.substr(sent);
        release(client->out);
        count_bytes(*client);
        asio::async_write(client->socket, asio::buffer(client->leaving),
                          [this, client](std::error_code failed, std::size_t) {
                              if (!client->is_open) return;
                              if (failed) return hang_up(*client);
                              release(client->leaving);
                              flush(client);
                          });
    }

    void hang_up(Client& client) {
        if (!std::exchange(client.is_open, false)) return;
        std::error_code ignored;
        client.socket.close(ignored);
        if (client.kept_bytes > 0) on_room_();
        client.forget();
        count_bytes(client);
        clients_.erase(client.id);
    }

    static constexpr std::size_t idle_max = 64 * 1024;  // Of a client that asks for nothing.

    const ServerOptions& options_;
    ServerFigures& figures_;
    TakeRequest take_request_;
    std::function<void()> on_room_;
    node::detail::CertificateWatcher& tls_watcher_;
    std::optional<asio::ssl::context>& tls_;
    tcp::acceptor acceptor_;
    asio::steady_timer accept_timer_;
    Time tls_failure_logged_ = {};
    std::unordered_map<std::uint64_t, std::shared_ptr<Client>> clients_;
    std::vector<std::shared_ptr<Client>> dirty_;    // There is something to send to them.
    std::vector<std::shared_ptr<Client>> waiting_;  // Their next request has to wait.
    std::array<char, 64 * 1024> arrived_;           // What was read last, from whichever client.
    RequestLimits limits_;
};

}  // namespace kv

#endif  // KV_CONNECTIONS_HPP
