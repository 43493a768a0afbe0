// A Cluster over Unix sockets, for replicas on one host. Their shared working directory identifies
// the cluster, and its permissions keep other users out.
#pragma once

#include <sys/socket.h>
#include <sys/un.h>

#include "auction.hpp"

using Message = lr::MessageOf<Machine>;

struct Socket {
    Socket() { require(number >= 0, "cannot create a socket"); }
    Socket(const Socket&) = delete;
    ~Socket() { ::close(number); }
    int number = ::socket(AF_UNIX, SOCK_DGRAM, 0);
};

struct Network {
    // A Linux socket holds about 200 kB. With larger messages, a follower would never catch up.
    static constexpr lr::Options<Machine> options{.snapshot_chunk_bytes = 32'000,
                                                  .append_bytes_max = 32'000,
                                                  .inflight_bytes_max = 128'000,
                                                  .transition_bytes_max = 32'000};

    explicit Network(lr::ReplicaId id) {
        sockaddr_un own = address_of(id);
        ::unlink(own.sun_path);
        require(::bind(incoming.number, reinterpret_cast<sockaddr*>(&own), sizeof(own)) == 0,
                "cannot bind the socket");
    }
    static sockaddr_un address_of(lr::ReplicaId id) {
        sockaddr_un address{};
        address.sun_family = AF_UNIX;
        ("socket" + std::to_string(id.value)).copy(address.sun_path, sizeof(address.sun_path) - 1);
        return address;
    }

    void send_message(lr::ReplicaId to, const Message& message) {
        sockaddr_un address = address_of(to);
        std::string bytes = lr::encode(message);
        // If this fails, the message is lost, and the library sends again what is needed.
        ::sendto(outgoing[to].number, bytes.data(), bytes.size(), MSG_DONTWAIT,
                 reinterpret_cast<sockaddr*>(&address), sizeof(address));
    }
    std::vector<Message> receive_messages() {
        std::vector<Message> messages;
        ssize_t size = 0;
        while ((size = ::recv(incoming.number, buffer.data(), buffer.size(), MSG_DONTWAIT)) > 0) {
            auto message = lr::decode<Message>({buffer.data(), std::size_t(size)});
            if (message) messages.push_back(std::move(*message));
        }
        return messages;
    }
    void register_leader(std::optional<lr::ReplicaId>) {}
    bool halt() const { return false; }

    Socket incoming;
    std::map<lr::ReplicaId, Socket> outgoing;  // A peer that hangs fills only its own socket.
    std::string buffer = std::string(1 << 20, '\0');
};
