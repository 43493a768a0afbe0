// TLS between replicas, by certificates or by a pre-shared key.
#ifndef LITTLE_RAFT_NODE_TLS_HPP
#define LITTLE_RAFT_NODE_TLS_HPP

#include <asio/ssl/context.hpp>

#include "../util/crypto.hpp"
#include "../util/printable.hpp"
#include "certificates.hpp"

namespace little_raft::node::detail {

/// A context for TLS 1.3 in which both sides prove that they know the secret.
class SharedKey {
 public:
    /// A server also accepts `also_secret`, unless that is empty.
    static asio::ssl::context make_context(const std::string& secret,
                                           const std::string& also_secret = {}) {
        asio::ssl::context context(asio::ssl::context::tlsv13);
        SSL_CTX* native = context.native_handle();
        auto keys = std::make_unique<Keys>(1, Key(secret));
        if (!also_secret.empty()) keys->emplace_back(also_secret);
        if (SSL_CTX_set_ciphersuites(native, "TLS_AES_128_GCM_SHA256") != 1 ||
            SSL_CTX_set_ex_data(native, place(), keys.release()) != 1)
            throw std::runtime_error("this OpenSSL does not support TLS 1.3 with pre-shared keys");
        SSL_CTX_set_num_tickets(native, 0);
        SSL_CTX_set_psk_server_callback(native, find);
        SSL_CTX_set_psk_client_callback(native, offer);
        return context;
    }

 private:
    struct Key {
        explicit Key(const std::string& secret)
            : bytes(hmac(secret, "little_raft pre-shared key")),
              name("little_raft " + to_hex(hmac(secret, "little_raft key name").substr(0, 8))) {}
        std::string bytes, name;
    };
    using Keys = std::vector<Key>;

    /// The context owns its keys, because a connection may outlive its transport.
    static int place() {
        static const int index = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, release);
        return index;
    }
    static void release(void*, void* keys, CRYPTO_EX_DATA*, int, long, void*) {
        delete static_cast<Keys*>(keys);
    }

    static const Keys& keys_of(SSL* ssl) {
        return *static_cast<Keys*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), place()));
    }

    /// The name selects `also_secret`. Any other name gets the key of `secret`.
    static unsigned find(SSL* ssl, const char* name, unsigned char* out, unsigned room) {
        const Keys& keys = keys_of(ssl);
        const Key& key = name && keys.back().name == name ? keys.back() : keys.front();
        return static_cast<unsigned>(key.bytes.copy(reinterpret_cast<char*>(out), room));
    }
    static unsigned offer(SSL* ssl, const char*, char* name, unsigned name_room, unsigned char* out,
                          unsigned room) {
        OPENSSL_strlcpy(name, keys_of(ssl).front().name.c_str(), name_room);
        return find(ssl, name, out, room);
    }
};

inline asio::ssl::context make_context_for_certificates() {
    using Context = asio::ssl::context;
    Context context(Context::tls);
    context.set_options(Context::default_workarounds | Context::no_tlsv1 | Context::no_tlsv1_1);
    return context;
}

CertificateFiles certificate_files_of(const auto& options) {
    if (options.tls_ca.empty()) return {};
    return {.ca = options.tls_ca, .certificate = options.tls_certificate, .key = options.tls_key};
}

/// Throws as make_tls_context() will, but before the data directory is created. A pipe can be read
/// only once, so its faults show only then.
void check_certificate_files(const auto& options) {
    const CertificateFiles files = detail::certificate_files_of(options);
    if (files.ca.empty()) return;
    if (files.ca_file().is_pipe() || files.certificate_file().is_pipe() ||
        files.key_file().is_pipe())
        return;
    asio::ssl::context context = detail::make_context_for_certificates();
    files.load_into(context);
}

/// For TransportOptions. Throws, and names the file, if one is not what it should be.
asio::ssl::context make_tls_context(const auto& options) {
    if (!options.begins_with_tls()) return asio::ssl::context(asio::ssl::context::tls);
    if (options.tls_ca.empty()) return SharedKey::make_context(options.secret, options.also_secret);
    asio::ssl::context context = detail::make_context_for_certificates();
    detail::certificate_files_of(options).load_into(context);
    return context;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_TLS_HPP
