// How a certificate is traced to the authorities in a file. OpenSSL calls these hooks in the thread
// that verifies: during a handshake, or when the CertificateWatcher checks its files.
#ifndef LITTLE_RAFT_NODE_CERTIFICATE_TRUST_HPP
#define LITTLE_RAFT_NODE_CERTIFICATE_TRUST_HPP

#include <openssl/err.h>
#include <openssl/ssl.h>

namespace little_raft::node::detail {

/// `Certificate` is X509, which is const from OpenSSL 4 on.
template <class Certificate>
bool has_signed(X509* authority, Certificate* certificate) {
    // A reason that stays in OpenSSL's queue would fail the handshake.
    ERR_set_mark();
    EVP_PKEY* key = X509_get0_pubkey(authority);
    const bool is_valid = key && X509_verify(certificate, key) == 1;
    ERR_pop_to_mark();
    return is_valid;
}

/// Whether whoever trusts `authority` also accepts the certificates that `other` has issued.
inline bool covers(X509* authority, X509* other) {
    ERR_set_mark();
    const bool has_same_key =
        EVP_PKEY_eq(X509_get0_pubkey(authority), X509_get0_pubkey(other)) == 1;
    ERR_pop_to_mark();
    return has_same_key || has_signed(authority, other);
}

/// For a certificate without a key identifier, OpenSSL takes the first authority with the issuer's
/// name. An authority and its successor often have the same name, so the signature decides here.
template <class Certificate>
int find_issuer(X509** issuer, X509_STORE_CTX* check, Certificate* certificate) {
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

/// OpenSSL reports this error when a chain has reached an authority of the file, and the file lacks
/// that authority's issuer. The chain may end there. Safety: the flag is not set from the start,
/// because a root in the file would then go unchecked, with its expiry and its constraints.
inline int accept_highest_authority(int is_valid, X509_STORE_CTX* check) {
    if (is_valid || X509_STORE_CTX_get_error(check) != X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT)
        return is_valid;
    X509_STORE_CTX_set_flags(check, X509_V_FLAG_PARTIAL_CHAIN);  // So its validity is checked.
    X509_STORE_CTX_set_error(check, X509_V_OK);
    return 1;
}

/// An intermediate authority of the context needs no root.
inline void trust_each_authority(SSL_CTX* context) {
    X509_STORE* authorities = SSL_CTX_get_cert_store(context);
    X509_STORE_set_verify_cb(authorities, accept_highest_authority);
    X509_STORE_set_get_issuer(authorities, find_issuer);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CERTIFICATE_TRUST_HPP
