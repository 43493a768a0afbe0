// The TLS files of the client port, and what keeps clients from passing for replicas.
#ifndef KV_CERTIFICATES_HPP
#define KV_CERTIFICATES_HPP

#include "options.hpp"

namespace kv {

/// Safety: any certificate that --tls-ca accepts can act as a replica, which needs no password. So
/// none of its CAs may be a CA of the clients, or have issued one. Nor may a CA of the clients have
/// issued it, because it may be the intermediate that signs their certificates. A link through a CA
/// that is in neither file cannot be seen. Throws std::runtime_error.
inline void require_separate_authorities(const std::string& tls_ca,
                                         const std::string& client_tls_ca) {
    if (tls_ca.empty() || client_tls_ca.empty()) return;
    const node::detail::OptionFile replicas{"--tls-ca", tls_ca},
        clients{"--client-tls-ca", client_tls_ca};
    const auto authorities_in = [](const node::detail::OptionFile& file) {
        file.refuse_pipe("the CAs of clients and replicas are compared");
        return node::detail::PemReader(file).read_certificates();
    };
    const auto of_replicas = authorities_in(replicas);
    for (const auto& of_clients : authorities_in(clients))
        for (const auto& trusted : of_replicas) {
            if (node::detail::covers(trusted.get(), of_clients.get()))
                clients.refuse(replicas.name() +
                               " accepts the certificates of this CA too, so every client could "
                               "act as a replica; use a separate CA for clients");
            if (node::detail::covers(of_clients.get(), trusted.get()))
                clients.refuse(
                    "this CA has issued the CA in " + replicas.name() +
                    ", so a client's certificate could be a replica's too; list only "
                    "the CAs that issue the certificates of clients, without their root");
        }
}

/// Reads the files, or throws what is wrong with them.
struct ClientCertificates {
    /// `check` throws if renewed files must not be used.
    ClientCertificates(const ClientTlsOptions& options, std::function<void()> check)
        : watcher({.files = options.files(),
                   .make_context = ClientTlsOptions::make_context_without_files,
                   .is_mutual = false,
                   .log = {log_event},
                   .check = std::move(check)}),
          context(options.make_context()) {}

    node::detail::CertificateWatcher watcher;
    std::optional<asio::ssl::context> context;  ///< Empty without TLS.
};

}  // namespace kv

#endif  // KV_CERTIFICATES_HPP
