// How a certificate is traced to the authorities in a file.
#ifndef LITTLE_RAFT_NODE_CERTIFICATE_TRUST_HPP
#define LITTLE_RAFT_NODE_CERTIFICATE_TRUST_HPP

#include <openssl/err.h>
#include <openssl/ssl.h>

namespace little_raft::node::detail {

inline bool has_signed(X509* authority, X509* certificate) {
    // A reason that stays in OpenSSL's queue would fail the handshake.
    ERR_set_mark();
    EVP_PKEY* key = X509_get0_pubkey(authority);
    const bool is_valid = key && X509_verify(certificate, key) == 1;
    ERR_pop_to_mark();
    return is_valid;
}

/// For a certificate without a key identifier, OpenSSL takes the first authority with the issuer's
/// name. An authority and its successor often have the same name, so the signature decides here.
inline int find_issuer(X509** issuer, X509_STORE_CTX* check, X509* certificate) {
    const int found = X509_STORE_CTX_get1_issuer(issuer, check, certificate);
    if (found != 1 || has_signed(*issuer, certificate)) return found;
    STACK_OF(X509)* namesakes = X509_STORE_CTX_get1_certs(check, X509_get_issuer_name(certificate));
    X509* best = nullptr;
    for (int i = 0; i < sk_X509_num(namesakes); ++i) {
        X509* candidate = sk_X509_value(namesakes, i);
        const bool lasts_longer =
            !best || ASN1_TIME_compare(X509_get0_notAfter(candidate), X509_get0_notAfter(best)) > 0;
        if (lasts_longer && has_signed(candidate, certificate)) best = candidate;
    }
    if (best && X509_up_ref(best) == 1) {
        X509_free(*issuer);
        *issuer = best;
    }
    sk_X509_pop_free(namesakes, X509_free);
    return found;
}

/// Each authority of the context is trusted by itself, so an intermediate authority needs no root.
inline void trust_each_authority(SSL_CTX* context) {
    // On the store, this flag would also shorten the chain that is sent to peers.
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_set_get_issuer(SSL_CTX_get_cert_store(context), find_issuer);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CERTIFICATE_TRUST_HPP
