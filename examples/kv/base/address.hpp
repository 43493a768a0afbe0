// Where a replica is, for clients and for the other replicas.
#ifndef KV_ADDRESS_HPP
#define KV_ADDRESS_HPP

#include "little_raft/node/util/address.hpp"

namespace kv {

/// Where a replica is: written host:port@peer_port, as Redis Cluster does. Without @peer_port that
/// is port + 10000.
struct Address {
    std::string host;
    std::uint16_t port = 0;       ///< For clients.
    std::uint16_t peer_port = 0;  ///< For the other replicas.

    static std::optional<Address> parse(std::string_view text) {
        std::size_t at = text.rfind('@');
        auto clients = little_raft::node::Address::parse(text.substr(0, at));
        if (!clients) return std::nullopt;
        const auto& [name, number] = *clients;
        const std::string usual = std::to_string(number + 10000);
        auto peer = little_raft::node::detail::to_positive(
            at == text.npos ? std::string_view(usual) : text.substr(at + 1), UINT16_MAX);
        if (!peer || *peer == number) return std::nullopt;
        return Address{name, number, static_cast<std::uint16_t>(*peer)};
    }

    /// Whether two replicas would be in each other's way.
    bool overlaps(const Address& other) const {
        auto has = [&](std::uint16_t at) { return other.port == at || other.peer_port == at; };
        return host == other.host && (has(port) || has(peer_port));
    }

    /// As Redis tells it to clients, which take what is behind the last colon for the port: without
    /// brackets, for IPv6, too.
    std::string client_text() const { return host + ":" + std::to_string(port); }
    std::string text() const {
        return little_raft::node::Address{host, port}.text() + "@" + std::to_string(peer_port);
    }

    friend bool operator==(const Address&, const Address&) = default;
};

}  // namespace kv

#endif  // KV_ADDRESS_HPP
