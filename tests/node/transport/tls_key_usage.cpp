// Updates of the keys of TLS connections, with a small limit for each key.
//
// Group: node
// Labels: slow nightly_only
#include <doctest/doctest.h>

#include "little_raft/node/transport/client_tls.hpp"
#include "little_raft/node/transport/tls.hpp"
#include "little_raft/node/transport/tls_session.hpp"

namespace {

using asio::ip::tcp;
using little_raft::node::detail::SharedKey;
using little_raft::node::detail::TlsSession;

constexpr std::uint64_t small_limit = 64 << 10;
constexpr std::uint64_t no_limit = UINT64_MAX;  // As in version 0.2.0.
constexpr std::size_t record_bytes = 16 << 10;

/// A context that counts the key updates which it sends.
struct CountingContext {
    asio::ssl::context context = SharedKey::make_context("a secret of the tests");
    std::size_t updates = 0;

    CountingContext() {
        SSL_CTX_set_msg_callback_arg(context.native_handle(), this);
        SSL_CTX_set_msg_callback(context.native_handle(), on_message);
    }

    static void on_message(int is_sent, int, int type, const void* bytes, std::size_t, SSL*,
                           void* self) {
        if (is_sent && type == SSL3_RT_HANDSHAKE &&
            *static_cast<const unsigned char*>(bytes) == SSL3_MT_KEY_UPDATE)
            ++static_cast<CountingContext*>(self)->updates;
    }
};

std::string numbered_text(std::size_t size) {
    std::string text;
    while (text.size() < size) text += std::to_string(text.size());
    return text;
}

/// One end of a connection. The client's socket takes less than a record, so its writes are
/// repeated.
struct End : CountingContext {
    tcp::socket socket;
    TlsSession session;
    std::string received;
    std::size_t sent = 0;

    End(tcp::socket connected, bool is_client, std::uint64_t limit)
        : socket(std::move(connected)), session(socket, context, is_client, limit) {
        socket.non_blocking(true);
        if (is_client) socket.set_option(asio::socket_base::send_buffer_size(4096));
    }

    static bool is_done(std::error_code error) {
        REQUIRE_MESSAGE((!error || error == asio::error::would_block), error.message());
        return !error;
    }
    void take_arrived() {
        std::error_code none_yet;
        session.on_arrived(socket.read_some(session.wait_buffer(), none_yet));
    }
    bool shake_hands() {
        if (is_done(session.handshake())) return true;
        take_arrived();
        return false;
    }
    void read_all() {
        std::error_code error;
        char room[record_bytes];
        do {
            received.append(room, session.read_some(room, sizeof(room), error));
        } while (is_done(error));
        if (!session.waits_to_write()) take_arrived();
    }
    void write(std::string_view text) {
        std::error_code error;
        if (sent < text.size()) sent += session.write_some(text.substr(sent), error);
        is_done(error);
    }
};

/// Two connected stream sockets. Those of Unix have no timers, so each run is the same.
std::pair<tcp::socket, tcp::socket> connected_pair(asio::io_context& io) {
    int fds[2];
    REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, fds) == 0);
    return {tcp::socket(io, tcp::v4(), fds[0]), tcp::socket(io, tcp::v4(), fds[1])};
}

/// Both ends send the text. Returns the key updates of the client and of the server.
std::pair<std::size_t, std::size_t> exchange_text(const std::string& text,
                                                  std::uint64_t client_limit,
                                                  std::uint64_t server_limit) {
    asio::io_context io;
    auto sockets = connected_pair(io);
    End client(std::move(sockets.first), true, client_limit);
    End server(std::move(sockets.second), false, server_limit);
    for (bool client_is_done = false; !server.shake_hands();)
        if (!client_is_done) client_is_done = client.shake_hands();
    for (int turn = 0; client.received.size() + server.received.size() < 2 * text.size(); ++turn) {
        REQUIRE(turn < 100'000);
        client.write(text);
        client.read_all();
        // An update leaves with a write, so the server must not finish early.
        if (server.sent < client.sent) server.write(text);
        server.read_all();
    }
    CHECK((client.received == text));
    CHECK((server.received == text));
    return {client.updates, server.updates};
}

}  // namespace

TEST_CASE("tls_keys_are_updated") {
    const std::string text = numbered_text(100 * small_limit);
    for (const auto& [client, server] :
         {std::pair{small_limit, small_limit}, {small_limit, no_limit}, {no_limit, small_limit}}) {
        const auto [of_client, of_server] = exchange_text(text, client, server);
        CHECK(of_client >= 90);
        CHECK(of_server >= 90);
    }
    const auto [of_client, of_server] = exchange_text(text, text.size() * 2, text.size() * 2);
    CHECK(of_client + of_server == 0);
}

TEST_CASE("tls_keys_of_kv_clients_are_updated") {
    CountingContext of_server, of_client;
    little_raft::node::detail::ClientTls server(of_server.context, small_limit);
    const std::unique_ptr<SSL, void (*)(SSL*)> client(SSL_new(of_client.context.native_handle()),
                                                      SSL_free);
    BIO *to_client = BIO_new(BIO_s_mem()), *to_server = BIO_new(BIO_s_mem());
    SSL_set_bio(client.get(), to_client, to_server);
    SSL_set_connect_state(client.get());
    auto echo = [&] {
        std::string bytes(BIO_ctrl_pending(to_server), '\0'), plain;
        BIO_read(to_server, bytes.data(), static_cast<int>(bytes.size()));
        server.decrypt(bytes, plain);
        bytes = server.encrypt(plain, false);
        BIO_write(to_client, bytes.data(), static_cast<int>(bytes.size()));
        REQUIRE(server.error() == "");
    };
    for (int flight = 0; SSL_do_handshake(client.get()) != 1; echo()) REQUIRE(++flight < 5);

    const std::string record(record_bytes, 'x');
    for (std::size_t sent = 0; sent < 100 * small_limit; sent += record.size()) {
        REQUIRE(SSL_write(client.get(), record.data(), record_bytes) == record_bytes);
        echo();
        std::string echoed(record_bytes, '\0');
        REQUIRE(SSL_read(client.get(), echoed.data(), record_bytes) == record_bytes);
        REQUIRE((echoed == record));
    }
    CHECK(of_server.updates >= 90);
    CHECK(of_client.updates >= 90);
}
