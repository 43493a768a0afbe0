// Where a replica is for the other replicas.
#ifndef LITTLE_RAFT_NODE_ADDRESS_HPP
#define LITTLE_RAFT_NODE_ADDRESS_HPP

#include <arpa/inet.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "numbers.hpp"

namespace little_raft::node {

/// Written host:port, or [host]:port for IPv6. Transport takes any type that has these members.
struct Address {
    std::string host;
    std::uint16_t peer_port = 0;

    static std::optional<Address> parse(std::string_view text) {
        std::size_t colon = text.rfind(':');
        if (colon == text.npos) return std::nullopt;
        std::string_view host = text.substr(0, colon);
        if (host.size() > 2 && host.front() == '[' && host.back() == ']')
            host = host.substr(1, host.size() - 2);
        auto port = detail::to_positive(text.substr(colon + 1), UINT16_MAX);
        if (!port || !is_host(host)) return std::nullopt;
        return Address{std::string(host), static_cast<std::uint16_t>(*port)};
    }

    std::string text() const {
        return (host.find(':') == host.npos ? host : "[" + host + "]") + ":" +
               std::to_string(peer_port);
    }

    /// Whether two replicas would be in each other's way.
    bool overlaps(const Address& other) const { return *this == other; }

    friend bool operator==(const Address&, const Address&) = default;

 private:
    /// Safety: it stands in logs and in replies, so nothing in it may look like these.
    static bool is_host(std::string_view host) {
        static constexpr std::string_view others = ".-_:%";
        for (char c : host)
            if (!is_alphanumeric(c) && others.find(c) == others.npos) return false;
        if (host.empty() || host.size() > 255) return false;
        std::string without_zone(host.substr(0, host.find('%')));
        in6_addr parsed{};
        return host.find(':') == host.npos ||
               inet_pton(AF_INET6, without_zone.c_str(), &parsed) == 1;
    }
    static bool is_alphanumeric(char c) {
        return ('0' <= c && c <= '9') || ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z');
    }
};

namespace detail {

enum class HostKind { loopback, other_ip, name };

/// Only `localhost` is known without a name server.
inline HostKind kind_of_host(const std::string& host) {
    if (in_addr ip{}; inet_pton(AF_INET, host.c_str(), &ip) == 1)
        return host.starts_with("127.") ? HostKind::loopback : HostKind::other_ip;
    if (in6_addr ip{}; inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &ip) == 1) {
        const bool is_loopback =
            IN6_IS_ADDR_LOOPBACK(&ip) || (IN6_IS_ADDR_V4MAPPED(&ip) && ip.s6_addr[12] == 127);
        return is_loopback ? HostKind::loopback : HostKind::other_ip;
    }
    return host == "localhost" ? HostKind::loopback : HostKind::name;
}

/// Whether the host stands for all interfaces, so that other hosts cannot connect to it.
inline bool is_wildcard(const std::string& host) {
    if (in6_addr ip{}; inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &ip) == 1)
        return IN6_IS_ADDR_UNSPECIFIED(&ip) || (IN6_IS_ADDR_V4MAPPED(&ip) && ip.s6_addr32[3] == 0);
    in_addr ip{};
    return inet_aton(host.c_str(), &ip) != 0 && ip.s_addr == INADDR_ANY;
}

inline constexpr const char* wildcard_refusal =
    "other replicas cannot connect to a wildcard address such as 0.0.0.0: give the member an "
    "address of its host, and use --bind to listen on all interfaces";

}  // namespace detail

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_ADDRESS_HPP
