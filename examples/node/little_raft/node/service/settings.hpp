// The flags that a service adds to the node's command line. They are read in the program's thread,
// and do not change after the replica has started.
#ifndef LITTLE_RAFT_NODE_SERVICE_SETTINGS_HPP
#define LITTLE_RAFT_NODE_SERVICE_SETTINGS_HPP

#include "../api/options.hpp"
#include "../api/program_options.hpp"
#include "../util/limits.hpp"
#include "../util/option_file.hpp"
#include "router.hpp"

namespace little_raft::node::detail::web {

/// Browsers have one spelling for an origin, so another spelling would never match.
inline bool is_origin(std::string_view text) {
    const std::size_t at = text.find("://");
    if (at == 0 || at == text.npos || !is_ascii_word(text)) return false;
    const std::string_view scheme = text.substr(0, at), host = text.substr(at + 3);
    return !host.empty() && host.find_first_of("/*?#@") == host.npos &&
           !host.ends_with(scheme == "https" ? ":443" : ":80");
}

struct Settings {
    std::string host = "127.0.0.1";
    std::uint16_t port = 8000;
    std::string token_file, also_token_file, certificate, key;
    std::vector<std::string> origin_lists;
    bool allows_plain_http = false;
    std::uint64_t connections_max = 12'000, body_bytes_max = 1 << 20;
    Duration client_timeout = std::chrono::seconds(30);

    std::vector<NodeProgramFlag> flags() {
        return {
            {"--host IP", &host, "address to listen on for clients (127.0.0.1)"},
            {"--port N", &port, "port to listen on for clients (8000)"},
            {"--token-file FILE", &token_file,
             "bearer token that clients must send; required unless --host is loopback"},
            {"--also-token-file FILE", &also_token_file,
             "second accepted token, for rotating the token"},
            {"--allow-origin ORIGIN...", &origin_lists,
             "origins whose web pages may call the service (CORS)"},
            {"--allow-plain-http", &allows_plain_http,
             "accept credentials without TLS although --host is not loopback"},
            {"--https-cert FILE", &certificate, "TLS certificate for clients; needs --https-key"},
            {"--https-key FILE", &key, "private key of --https-cert"},
            {"--connections-max N", &connections_max,
             "maximum number of client connections (12000)"},
            {"--body-bytes-max N", &body_bytes_max, "maximum size of a request body (1048576)"},
            {"--client-timeout MS", &client_timeout,
             "time limit for sending a request or receiving a response (30000)"}};
    }

    /// Programs that are older than these flags may use the flags' variables for another purpose.
    /// So only the command line counts. Returns the flags whose variables were set.
    std::vector<std::string> ignore_newer_variables(std::vector<std::string_view> words) {
        words.erase(std::find(words.begin(), words.end(), "--"), words.end());
        for (std::string_view& word : words) word = word.substr(0, word.find('='));
        std::vector<std::string> ignored;
        const auto ignore = [&](const char* flag, auto& value) {
            if (value.empty() || std::count(words.begin(), words.end(), flag) > 0) return;
            value.clear();
            ignored.emplace_back(flag);
        };
        ignore("--also-token-file", also_token_file);
        ignore("--allow-origin", origin_lists);
        return ignored;
    }

    /// Throws std::invalid_argument.
    void check(bool has_callers) const {
        const bool is_local = kind_of_host(host) == HostKind::loopback;
        require(is_local || !token_file.empty() || has_callers,
                "a non-loopback --host needs --token-file");
        require(also_token_file.empty() || !token_file.empty(),
                "--also-token-file needs --token-file");
        require(certificate.empty() == key.empty(),
                "--https-cert and --https-key must be given together");
        require(
            is_local || !certificate.empty() || allows_plain_http,
            "a non-loopback --host needs --https-cert and --https-key, because plain HTTP exposes "
            "the clients' credentials; if the network is trusted, pass --allow-plain-http");
        require(port > 0, "--port must be a positive integer");
        require(body_bytes_max <= command_bytes_max, "--body-bytes-max must be at most 16777216");
    }

    /// Throws as OptionFile does.
    std::vector<std::string> read_tokens() const {
        std::vector<std::string> tokens;
        for (const OptionFile& file : {OptionFile{"--token-file", token_file},
                                       OptionFile{"--also-token-file", also_token_file}}) {
            if (file.path.empty()) continue;
            tokens.push_back(file.read_secret());
            if (!is_ascii_word(tokens.back()))
                file.refuse("the token must be a single ASCII word, so that clients can send it");
        }
        return tokens;
    }

    /// Throws std::invalid_argument.
    std::vector<std::string> allowed_origins() const {
        std::vector<std::string> origins;
        for (const std::string& list : origin_lists)
            for (const std::string& origin : split(list, ',')) {
                require(is_origin(origin),
                        "--allow-origin expects origins such as https://app.example, without a "
                        "path, wildcard or default port, not '" +
                            origin + "'");
                origins.push_back(origin);
            }
        return origins;
    }

    /// Returns the URL for clients. A service on all interfaces takes the host from `address`. The
    /// result is empty if that host is unknown.
    std::string url(const std::string& address) const {
        const bool is_everywhere = host == "0.0.0.0" || host == "::";
        const Address at{is_everywhere ? Address::parse(address).value_or(Address{}).host : host,
                         port};
        return at.host.empty() ? "" : (key.empty() ? "http://" : "https://") + at.text();
    }
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_SETTINGS_HPP
