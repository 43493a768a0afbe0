// TLS between replicas, by certificates or by a pre-shared key.
#ifndef LITTLE_RAFT_NODE_TLS_HPP
#define LITTLE_RAFT_NODE_TLS_HPP

#include <asio/ssl/context.hpp>

#include "../util/crypto.hpp"

namespace little_raft::node {

/// A context for TLS 1.3 in which both sides prove that they know the secret.
class SharedKey {
 public:
    static asio::ssl::context make_context(const std::string& secret) {
        asio::ssl::context context(asio::ssl::context::tlsv13);
        SSL_CTX* native = context.native_handle();
        auto key = std::make_unique<std::string>(hmac(secret, "little_raft pre-shared key"));
        if (SSL_CTX_set_ciphersuites(native, "TLS_AES_128_GCM_SHA256") != 1 ||
            SSL_CTX_set_ex_data(native, place(), key.release()) != 1)
            throw std::runtime_error("OpenSSL has no TLS 1.3 with pre-shared keys");
        SSL_CTX_set_num_tickets(native, 0);
        SSL_CTX_set_psk_server_callback(native, find);
        SSL_CTX_set_psk_client_callback(native, offer);
        return context;
    }

 private:
    /// The context owns its key, because a connection may outlive its transport.
    static int place() {
        static const int index = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, release);
        return index;
    }
    static void release(void*, void* key, CRYPTO_EX_DATA*, int, long, void*) {
        delete static_cast<std::string*>(key);
    }

    static unsigned find(SSL* ssl, const char*, unsigned char* out, unsigned room) {
        auto* key = static_cast<std::string*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), place()));
        return static_cast<unsigned>(key->copy(reinterpret_cast<char*>(out), room));
    }
    static unsigned offer(SSL* ssl, const char*, char* name, unsigned name_room, unsigned char* out,
                          unsigned room) {
        OPENSSL_strlcpy(name, "little_raft", name_room);
        return find(ssl, name, out, room);
    }
};

/// For TransportOptions. Throws, and names the file, if one is not what it should be.
asio::ssl::context make_tls_context(const auto& options) {
    asio::ssl::context context(asio::ssl::context::tls);
    if (!options.tls()) return context;
    if (options.tls_ca.empty()) return SharedKey::make_context(options.secret);
    using Context = asio::ssl::context;
    context.set_options(Context::default_workarounds | Context::no_tlsv1 | Context::no_tlsv1_1);
    const std::string* file = nullptr;
    try {
        context.load_verify_file(*(file = &options.tls_ca));
        context.use_certificate_chain_file(*(file = &options.tls_certificate));
        context.use_private_key_file(*(file = &options.tls_key), Context::pem);
    } catch (const std::system_error& error) {
        throw std::runtime_error(*file + ": " + error.code().message());
    }
    context.set_verify_mode(asio::ssl::verify_peer | asio::ssl::verify_fail_if_no_peer_cert);
    return context;
}

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_TLS_HPP
