// Timers, names and streams of bytes: the part of the environment below the transport. See
// cluster/environment.hpp.
#ifndef LITTLE_RAFT_NODE_ASIO_NETWORK_HPP
#define LITTLE_RAFT_NODE_ASIO_NETWORK_HPP

#include <netinet/tcp.h>

#include <asio/connect.hpp>
#include <asio/ssl.hpp>
#include <asio/steady_timer.hpp>
#include <asio/write.hpp>

#include "../util/host.hpp"
#include "resolver.hpp"
#include "sockets.hpp"
#include "tls.hpp"

namespace little_raft::node::detail {

/// Its types are as those of AsioNetwork. Handlers go through the executor, one at a time.
template <class N>
concept Network = Host<N> && requires(typename N::Context& context, std::function<void()> handler) {
    N::post(typename N::Executor(context.get_executor()), handler);
    typename N::Timer;
    typename N::Lookup;
    typename N::Socket;
    typename N::Acceptor;
    typename N::Stream;
    typename N::Tls;
};

/// One TCP connection, with or without TLS. Each handler is called once, with an error code.
class AsioStream {
 public:
    AsioStream(tcp::socket socket, asio::ssl::context& context, bool tls)
        : stream_(std::move(socket), context), tls_(tls) {}

    tcp::socket& socket() { return stream_.next_layer(); }
    /// The machine at the other end.
    std::string remote_host() {
        std::error_code unknown;
        return socket().remote_endpoint(unknown).address().to_string();
    }

    /// The stream outlives the handler.
    template <class Handler>
    void connect(const tcp::endpoint& to, Handler handler) {
        if (const std::error_code error = open_socket(socket(), to.protocol()))
            return asio::post(socket().get_executor(), [handler, error] { handler(error); });
        socket().async_connect(to, [this, handler](std::error_code error) {
            handler(socket().is_open() ? error : make_error_code(asio::error::operation_aborted));
        });
    }

    /// Comes before the first read or write. Without TLS, it calls the handler at once.
    template <class Handler>
    void start(bool dialled, Handler handler) {
        set_option(IPPROTO_TCP, TCP_NODELAY, 1);
        // A connection that is stuck is given up, so that a new one finds its way when it can. The
        // kernel's own timeout is a quarter of an hour.
        set_option(IPPROTO_TCP, TCP_USER_TIMEOUT, 3000);
        // Whoever only listens notices in this way that nobody is there any more.
        set_option(SOL_SOCKET, SO_KEEPALIVE, 1);
        set_option(IPPROTO_TCP, TCP_KEEPIDLE, 3);
        set_option(IPPROTO_TCP, TCP_KEEPINTVL, 1);
        set_option(IPPROTO_TCP, TCP_KEEPCNT, 3);
        if (!tls_) return handler(std::error_code());
        // Safety: with a pre-shared key no authority is trusted, so no certificate can replace it.
        if (dialled) stream_.set_verify_mode(asio::ssl::verify_peer);
        auto type = dialled ? asio::ssl::stream_base::client : asio::ssl::stream_base::server;
        stream_.async_handshake(type, std::move(handler));
    }

    /// The handlers of these two also get the count of bytes.
    template <class Handler>
    void read_some(char* into, std::size_t room, Handler handler) {
        with_stream([&](auto& stream) {
            stream.async_read_some(asio::buffer(into, room), std::move(handler));
        });
    }
    template <class Handler>
    void write(std::string_view bytes, Handler handler) {
        with_stream([&](auto& stream) {
            asio::async_write(stream, asio::buffer(bytes.data(), bytes.size()), std::move(handler));
        });
    }

    void close() {
        std::error_code ignored;
        socket().close(ignored);
    }

    /// What TLS has against the other side; empty if the connection only broke. A dialer hears
    /// only when it reads that its own certificate was refused.
    std::string complaint_of(std::error_code error) {
        if (error.category() != asio::error::get_ssl_category()) return {};
        const long verdict = SSL_get_verify_result(stream_.native_handle());
        if (verdict == X509_V_OK) return "TLS: " + error.message();
        return std::string("TLS: its certificate is refused: ") +
               X509_verify_cert_error_string(verdict);
    }

 private:
    void set_option(int level, int name, int value) {
        ::setsockopt(socket().native_handle(), level, name, &value, sizeof(value));
    }
    void with_stream(auto use) { tls_ ? use(stream_) : use(stream_.next_layer()); }

    asio::ssl::stream<tcp::socket> stream_;
    bool tls_;
};

class AsioAcceptor {
 public:
    explicit AsioAcceptor(const asio::any_io_executor& executor) : acceptor_(executor) {}

    /// Throws, and names the address, if that cannot be.
    void listen(const std::string& bind, std::uint16_t port) { listen_on(acceptor_, bind, port); }
    /// Calls the handler when a connection waits.
    template <class Handler>
    void wait(Handler handler) {
        acceptor_.async_wait(tcp::acceptor::wait_read, std::move(handler));
    }
    /// See accept_socket.
    std::error_code accept(tcp::socket& socket) { return accept_socket(acceptor_, socket); }
    void close() {
        std::error_code ignored;
        acceptor_.close(ignored);
    }

 private:
    tcp::acceptor acceptor_;
};

struct AsioNetwork : SystemHost {
    using Context = asio::io_context;
    using Executor = asio::any_io_executor;
    using Timer = asio::steady_timer;
    using Lookup = node::Lookup;
    using Socket = tcp::socket;
    using Acceptor = AsioAcceptor;
    using Stream = AsioStream;
    using Tls = asio::ssl::context;

    /// From any thread.
    template <class Handler>
    static void post(const Executor& executor, Handler handler) {
        asio::post(executor, std::move(handler));
    }
    static Tls make_tls(const auto& options) { return make_tls_context(options); }
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ASIO_NETWORK_HPP
