// Replaces the keys of a TLS connection before they wear out.
#ifndef LITTLE_RAFT_NODE_TLS_KEY_USAGE_HPP
#define LITTLE_RAFT_NODE_TLS_KEY_USAGE_HPP

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <cstdint>

namespace little_raft::node::detail {

/// AES-GCM is safe for about 390 GB under one key (RFC 8446, section 5.5). Each direction has a key
/// of its own. Every TLS 1.3 peer follows a key update, and makes one on request, so this also
/// covers what a peer sends that does not count its bytes. TLS 1.2 has no key update.
class TlsKeyUsage {
 public:
    static constexpr std::uint64_t default_bytes_max = std::uint64_t{64} << 30;

    explicit TlsKeyUsage(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

    /// Each call stands for one record at most.
    void on_sent(std::size_t bytes) { sent_ += bytes + record_overhead; }
    void on_received(std::size_t bytes) { received_ += bytes + record_overhead; }

    /// The update leaves with the next read or write. OpenSSL allows that only while no write waits
    /// to be repeated.
    void update_if_due(SSL* ssl) {
        const bool asks_peer = received_ >= bytes_max_;
        if ((sent_ < bytes_max_ && !asks_peer) || SSL_version(ssl) < TLS1_3_VERSION) return;
        const int kind = asks_peer ? SSL_KEY_UPDATE_REQUESTED : SSL_KEY_UPDATE_NOT_REQUESTED;
        if (SSL_key_update(ssl, kind) != 1) return ERR_clear_error();  // The next call tries again.
        sent_ = 0;
        if (asks_peer) received_ = 0;
    }

 private:
    /// The cipher's blocks for a record's tag and for its incomplete last block.
    static constexpr std::uint64_t record_overhead = 32;

    std::uint64_t bytes_max_;
    std::uint64_t sent_ = 0, received_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_TLS_KEY_USAGE_HPP
