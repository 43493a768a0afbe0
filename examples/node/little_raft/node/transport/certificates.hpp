// The files of a TLS context, and what can be said of the certificate in it. This code runs at the
// start, and later in the job of the CertificateWatcher.
#ifndef LITTLE_RAFT_NODE_CERTIFICATES_HPP
#define LITTLE_RAFT_NODE_CERTIFICATES_HPP

#include <sys/stat.h>

#include <asio/ssl/context.hpp>
#include <ctime>
#include <filesystem>

#include "certificate_trust.hpp"
#include "pem_files.hpp"

namespace little_raft::node::detail {

/// The paths of files in the PEM format.
struct CertificateFiles {
    std::string ca;  ///< If it is empty, the other side needs no certificate.
    std::string certificate, key;
    std::string option_prefix = "--tls";  ///< The options end in -ca, -cert and -key.

    OptionFile ca_file() const { return {option_prefix + "-ca", ca}; }
    OptionFile certificate_file() const { return {option_prefix + "-cert", certificate}; }
    OptionFile key_file() const { return {option_prefix + "-key", key}; }

    /// Reads each file once. Throws as OptionFile does.
    void load_into(asio::ssl::context& context) const {
        SSL_CTX* native = context.native_handle();
        if (!ca.empty()) load_authorities(native);
        const std::vector<SharedCertificate> chain =
            PemReader(certificate_file()).read_certificates();
        const std::shared_ptr<EVP_PKEY> private_key = PemReader(key_file()).read_key();
        require_pair(chain, private_key.get());
        require_accepted(SSL_CTX_use_certificate(native, chain[0].get()), certificate_file());
        for (std::size_t i = 1; i < chain.size(); ++i)
            require_accepted(SSL_CTX_add1_chain_cert(native, chain[i].get()), certificate_file());
        require_accepted(SSL_CTX_use_PrivateKey(native, private_key.get()), key_file());
    }

    CertificateFiles absolute() const {
        CertificateFiles files = *this;
        for (std::string* path : {&files.ca, &files.certificate, &files.key})
            if (!path->empty()) *path = std::filesystem::absolute(*path);
        return files;
    }

    /// The result changes when a file is written or replaced, also behind a link. Pipes do not
    /// count, because they cannot be read again.
    std::vector<std::int64_t> stamp() const {
        std::vector<std::int64_t> numbers;
        for (const std::string* path : {&ca, &certificate, &key}) {
            struct stat file {};
            if (::stat(path->c_str(), &file) != 0 || !S_ISREG(file.st_mode)) file = {};
            numbers.insert(numbers.end(), {static_cast<std::int64_t>(file.st_ino), file.st_size,
                                           file.st_ctim.tv_sec, file.st_ctim.tv_nsec});
        }
        return numbers;
    }

 private:
    void load_authorities(SSL_CTX* context) const {
        X509_STORE* store = SSL_CTX_get_cert_store(context);
        for (const SharedCertificate& authority : PemReader(ca_file()).read_certificates())
            require_accepted(X509_STORE_add_cert(store, authority.get()), ca_file());
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
        trust_each_authority(context);
    }

    void require_pair(const std::vector<SharedCertificate>& chain, EVP_PKEY* private_key) const {
        const auto own = std::find_if(chain.begin(), chain.end(), [&](const auto& candidate) {
            return X509_check_private_key(candidate.get(), private_key) == 1;
        });
        ERR_clear_error();
        if (own == chain.end())
            key_file().refuse("it is not the private key for " + certificate_file().name());
        if (own != chain.begin())
            certificate_file().refuse("the chain is in the wrong order; the certificate for " +
                                      key_file().name() + " must come first, followed by its CAs");
    }

    /// OpenSSL refuses, for example, a key or a signature that is too weak.
    static void require_accepted(long result, const OptionFile& file) {
        if (result == 1) return;
        const char* reason = ERR_reason_error_string(ERR_peek_last_error());
        ERR_clear_error();
        file.refuse(std::string("OpenSSL does not accept it: ") +
                    (reason ? reason : "unknown error"));
    }
};

/// The validity of a context's own certificate.
struct CertificateFacts {
    /// These times belong to the certificate of the chain that expires first.
    std::time_t valid_from = 0, valid_until = 0;
    bool is_valid_now = false;
    std::string refusal;  ///< Why a peer with the same authorities would refuse it; empty: none.

    CertificateFacts() = default;
    explicit CertificateFacts(asio::ssl::context& context) {
        SSL_CTX* native = context.native_handle();
        X509* own = SSL_CTX_get0_certificate(native);
        valid_from = to_time(X509_get0_notBefore(own));
        valid_until = to_time(X509_get0_notAfter(own));
        const std::time_t now = std::time(nullptr);
        is_valid_now = valid_from <= now && now < valid_until;
        for (int purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT})
            verify(native, purpose);
    }

 private:
    static std::time_t to_time(const ASN1_TIME* time) {
        std::tm parts{};
        return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
    }

    /// Verifies the certificate as a peer would, and finds the first expiry in its chain.
    void verify(SSL_CTX* native, int purpose) {
        const std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)> check(X509_STORE_CTX_new(),
                                                                               X509_STORE_CTX_free);
        STACK_OF(X509)* sent = nullptr;
        SSL_CTX_get0_chain_certs(native, &sent);
        if (!check || X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(native),
                                          SSL_CTX_get0_certificate(native), sent) != 1)
            throw std::bad_alloc();
        X509_STORE_CTX_set_purpose(check.get(), purpose);
        if (X509_verify_cert(check.get()) != 1)
            refusal = X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()));
        STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(check.get());
        for (int i = 0; i < sk_X509_num(chain); ++i) {
            const X509* link = sk_X509_value(chain, i);
            if (to_time(X509_get0_notAfter(link)) >= valid_until) continue;
            valid_from = to_time(X509_get0_notBefore(link));
            valid_until = to_time(X509_get0_notAfter(link));
        }
    }
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CERTIFICATES_HPP
