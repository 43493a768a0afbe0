// Reads certificates and keys from PEM files, and says what is wrong with a file, which OpenSSL's
// errors do not. The functions throw as OptionFile does, and any thread may call them.
#ifndef LITTLE_RAFT_NODE_PEM_FILES_HPP
#define LITTLE_RAFT_NODE_PEM_FILES_HPP

#include <openssl/err.h>
#include <openssl/pem.h>

#include <memory>

#include "../util/option_file.hpp"

namespace little_raft::node::detail {

using SharedCertificate = std::shared_ptr<X509>;

/// Reads the blocks of one type. OpenSSL skips other blocks and any text between them.
class PemReader {
 public:
    explicit PemReader(OptionFile file)
        : file_(std::move(file)),
          bytes_(file_.read()),
          input_(BIO_new_mem_buf(bytes_.data(), static_cast<int>(bytes_.size())), BIO_free) {
        if (!input_) throw std::bad_alloc();
        ERR_clear_error();
    }
    PemReader(const PemReader&) = delete;
    /// A reason that stays in OpenSSL's queue would fail this thread's next handshake.
    ~PemReader() { ERR_clear_error(); }

    /// Returns at least one certificate.
    std::vector<SharedCertificate> read_certificates() {
        std::vector<SharedCertificate> all;
        while (X509* next = PEM_read_bio_X509_AUX(input_.get(), nullptr, deny_passphrase, this))
            all.emplace_back(next, X509_free);
        if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
            file_.refuse("a certificate in it is incomplete or damaged");
        if (all.empty())
            file_.refuse(
                "it contains no certificate in PEM format; convert DER with openssl x509 -inform "
                "der");
        return all;
    }

    std::shared_ptr<EVP_PKEY> read_key() {
        if (EVP_PKEY* key = PEM_read_bio_PrivateKey(input_.get(), nullptr, deny_passphrase, this))
            return {key, EVP_PKEY_free};
        if (is_encrypted_)
            file_.refuse("it is encrypted; remove its passphrase, for example with openssl pkey");
        file_.refuse(
            "it contains no complete private key in PEM format; convert DER with openssl pkey "
            "-inform der");
    }

 private:
    /// Without a callback, OpenSSL would prompt on the terminal, and wait.
    static int deny_passphrase(char*, int, int, void* reader) {
        static_cast<PemReader*>(reader)->is_encrypted_ = true;
        return -1;
    }

    OptionFile file_;
    std::string bytes_;
    std::unique_ptr<BIO, int (*)(BIO*)> input_;  // It refers to bytes_.
    bool is_encrypted_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PEM_FILES_HPP
