// The files of a TLS context, and what can be said of the certificate in it. This code runs at the
// start, and later in the job of the CertificateWatcher.
#ifndef LITTLE_RAFT_NODE_CERTIFICATES_HPP
#define LITTLE_RAFT_NODE_CERTIFICATES_HPP

#include <sys/stat.h>

#include <asio/ssl/context.hpp>
#include <ctime>
#include <filesystem>

#include "../util/unavailable_file.hpp"
#include "certificate_trust.hpp"

namespace little_raft::node::detail {

/// The paths of files in the PEM format.
struct CertificateFiles {
    std::string ca;  ///< If it is empty, the other side needs no certificate.
    std::string certificate, key;

    /// Throws an error that names the file if a file is unreadable or invalid.
    void load_into(asio::ssl::context& context) const {
        const std::string* file = nullptr;
        // Without a callback, OpenSSL would prompt for a passphrase, and wait.
        const auto is_encrypted = std::make_shared<bool>(false);
        context.set_password_callback([is_encrypted](std::size_t, auto) {
            *is_encrypted = true;
            return std::string();
        });
        try {
            if (!ca.empty()) context.load_verify_file(*(file = &ca));
            context.use_certificate_chain_file(*(file = &certificate));
            context.use_private_key_file(*(file = &key), asio::ssl::context::pem);
        } catch (const std::system_error& error) {
            if (*is_encrypted)
                throw std::runtime_error(
                    *file + " is encrypted: remove its passphrase, for example with openssl pkey");
            if (const std::string why = why_unavailable(*file); !why.empty())
                throw UnavailableFileError<std::runtime_error>(*file + ": " + why);
            throw std::runtime_error(*file + ": " + error.code().message());
        }
        if (SSL_CTX_check_private_key(context.native_handle()) != 1)
            throw std::runtime_error(key + " is not the private key for " + certificate);
        if (ca.empty()) return;
        context.set_verify_mode(asio::ssl::verify_peer | asio::ssl::verify_fail_if_no_peer_cert);
        trust_each_authority(context.native_handle());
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
