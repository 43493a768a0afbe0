// Sockets that no child process keeps open.
//
// Asio opens sockets without close-on-exec, and to set the flag afterwards would race with a fork
// in another thread. These functions run in the thread that owns the socket.
#ifndef LITTLE_RAFT_NODE_SOCKETS_HPP
#define LITTLE_RAFT_NODE_SOCKETS_HPP

#include <sys/socket.h>
#include <unistd.h>

#include <asio/ip/tcp.hpp>
#include <asio/ip/v6_only.hpp>

#include "../util/owning_process.hpp"

namespace little_raft::node::detail {

using asio::ip::tcp;

/// Gives a socket or acceptor the result of socket() or accept4().
std::error_code adopt_descriptor(auto& socket, asio::ip::tcp protocol, int descriptor) {
    if (descriptor < 0) return {errno, asio::error::get_system_category()};
    std::error_code error;
    socket.assign(protocol, descriptor, error);
    if (error) ::close(descriptor);
    return error;
}

std::error_code open_socket(auto& socket, asio::ip::tcp protocol) {
    return adopt_descriptor(socket, protocol,
                            ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
}

void close_socket(auto& socket, OwningProcess owner) {
    if (socket.is_open() && owner.is_this()) ::shutdown(socket.native_handle(), SHUT_RDWR);
    std::error_code ignored;
    socket.close(ignored);
}

/// Never blocks. Without an error the socket may still be closed: no connection was waiting.
inline std::error_code accept_socket(asio::ip::tcp::acceptor& acceptor,
                                     asio::ip::tcp::socket& socket) {
    std::error_code error;
    const asio::ip::tcp protocol = acceptor.local_endpoint(error).protocol();
    if (!error) acceptor.native_non_blocking(true, error);
    if (error) return error;
    const int descriptor = ::accept4(acceptor.native_handle(), nullptr, nullptr, SOCK_CLOEXEC);
    if (descriptor < 0 && (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED)) return {};
    return adopt_descriptor(socket, protocol, descriptor);
}

inline std::error_code bind_and_listen(tcp::acceptor& acceptor, const tcp::endpoint& at,
                                       bool is_dual_stack = false) {
    std::error_code error = open_socket(acceptor, at.protocol());
    if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
    if (!error && is_dual_stack) acceptor.set_option(asio::ip::v6_only(false), error);
    if (!error) acceptor.bind(at, error);
    if (!error) acceptor.listen(tcp::acceptor::max_listen_connections, error);
    std::error_code ignored;
    if (error) acceptor.close(ignored);
    return error;
}

inline asio::ip::address address_to_bind(const std::string& bind) {
    std::error_code error;
    asio::ip::address address = asio::ip::make_address(bind, error);
    if (error)
        throw std::system_error(error, "cannot bind to '" + bind + "', which is not an IP address");
    return address;
}

/// Listens on IPv6 and IPv4, or on IPv4 alone on a machine that has no IPv6.
inline std::error_code listen_everywhere(tcp::acceptor& acceptor, std::uint16_t port) {
    const std::error_code error = bind_and_listen(acceptor, {tcp::v6(), port}, true);
    if (!error || error == asio::error::address_in_use) return error;
    return bind_and_listen(acceptor, {tcp::v4(), port});
}

/// An empty `bind` stands for all interfaces. A failure throws an error that names the address.
inline void listen_on(tcp::acceptor& acceptor, const std::string& bind, std::uint16_t port) {
    const std::error_code error =
        bind.empty() ? detail::listen_everywhere(acceptor, port)
                     : detail::bind_and_listen(acceptor, {detail::address_to_bind(bind), port});
    if (error)
        throw std::runtime_error("cannot listen on " + (bind.empty() ? "*" : bind) + ":" +
                                 std::to_string(port) + ": " + error.message());
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SOCKETS_HPP
