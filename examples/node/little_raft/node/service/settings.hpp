// The flags that a service adds to the node's command line.
#ifndef LITTLE_RAFT_NODE_SERVICE_SETTINGS_HPP
#define LITTLE_RAFT_NODE_SERVICE_SETTINGS_HPP

#include "../api/options.hpp"
#include "../api/program_options.hpp"
#include "../util/secret_file.hpp"

namespace little_raft::node::detail::web {

struct Settings {
    std::string host = "127.0.0.1";
    std::uint16_t port = 8000;
    std::string token_file, certificate, key;
    std::uint64_t connections_max = 12'000, body_bytes_max = 1 << 20;
    Duration client_timeout = std::chrono::seconds(30);

    std::vector<NodeProgramFlag> flags() {
        return {
            {"--host IP", &host, "where clients connect (127.0.0.1)"},
            {"--port N", &port, "(8000)"},
            {"--token-file FILE", &token_file, "what clients must send; needed beyond loopback"},
            {"--https-cert FILE", &certificate, "TLS for clients, with --https-key"},
            {"--https-key FILE", &key},
            {"--connections-max N", &connections_max, "of clients (12000)"},
            {"--body-bytes-max N", &body_bytes_max, "of a request (1048576)"},
            {"--client-timeout MS", &client_timeout,
             "to send a request, or to take a response (30000)"}};
    }

    /// Throws std::invalid_argument, like the next.
    void check() const {
        require(kind_of_host(host) == HostKind::loopback || !token_file.empty(),
                "--host beyond loopback needs --token-file");
        require(certificate.empty() == key.empty(), "--https-cert and --https-key go together");
        require(port > 0, "--port takes a number from 1 on");
        require(body_bytes_max <= 16 << 20, "--body-bytes-max takes at most 16777216");
    }

    std::string read_token() const {
        if (token_file.empty()) return {};
        std::string token = read_secret_file(token_file);
        require(std::all_of(token.begin(), token.end(), [](char c) { return c > ' ' && c <= '~'; }),
                "the token in " + token_file +
                    " must be one word in ASCII, so that clients can send it");
        return token;
    }

    /// On all interfaces, it has the host of the replica's --address. Empty if that is unknown.
    std::string url(const std::string& address) const {
        const bool is_everywhere = host == "0.0.0.0" || host == "::";
        const Address at{is_everywhere ? Address::parse(address).value_or(Address{}).host : host,
                         port};
        return at.host.empty() ? "" : (key.empty() ? "http://" : "https://") + at.text();
    }
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_SETTINGS_HPP
