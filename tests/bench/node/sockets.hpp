// Blocking TCP sockets for the limit and the relay.
#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <thread>

#include "load.hpp"

namespace bench {

using asio::ip::tcp;

inline tcp::endpoint endpoint_of(const std::string& host, unsigned id) {
    return {asio::ip::make_address(host), port_of(id)};
}

inline tcp::socket accept_from(tcp::acceptor& acceptor) {
    tcp::socket socket = acceptor.accept();
    socket.set_option(tcp::no_delay(true));
    return socket;
}

/// Gives the other process some time to start.
inline tcp::socket connect_to(asio::io_context& io, const tcp::endpoint& endpoint) {
    const auto deadline = Clock::now() + std::chrono::seconds(30);
    while (true) {
        tcp::socket socket(io);
        asio::error_code error;
        socket.connect(endpoint, error);
        if (!error) {
            socket.set_option(tcp::no_delay(true));
            return socket;
        }
        if (Clock::now() > deadline) throw std::system_error(error, "connect");
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
}

}  // namespace bench
