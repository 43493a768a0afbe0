// TLS for clients. It turns bytes into other bytes, so the server uses its sockets as it does
// without.
#ifndef LITTLE_RAFT_NODE_CLIENT_TLS_HPP
#define LITTLE_RAFT_NODE_CLIENT_TLS_HPP

#include <asio/ssl.hpp>
#include <optional>

#include "certificate_watcher.hpp"
#include "tls_key_usage.hpp"

namespace little_raft::node::detail {

struct ClientTlsOptions {
    std::string certificate, key;  ///< Files; both or none.
    std::string ca;                ///< If it is given, clients need a certificate of it.
    std::string option_prefix;     ///< See CertificateFiles.

    /// Nothing if there is no TLS. Throws, and names the file, if one is not what it should be.
    std::optional<asio::ssl::context> make_context() const {
        LITTLE_RAFT_ASSERT(certificate.empty() == key.empty(), "the options were checked");
        if (certificate.empty()) return std::nullopt;
        asio::ssl::context context = make_context_without_files();
        files().load_into(context);
        return context;
    }

    CertificateFiles files() const {
        return {.ca = ca, .certificate = certificate, .key = key, .option_prefix = option_prefix};
    }

    static asio::ssl::context make_context_without_files() {
        asio::ssl::context context(asio::ssl::context::tls_server);
        SSL_CTX* native = context.native_handle();
        SSL_CTX_set_min_proto_version(native, TLS1_2_VERSION);
        SSL_CTX_set_options(native, SSL_OP_NO_RENEGOTIATION);
        SSL_CTX_set_mode(native, SSL_MODE_RELEASE_BUFFERS);
        // Without it, a client with a certificate is refused when it resumes a session.
        constexpr unsigned char name[] = "kv";
        SSL_CTX_set_session_id_context(native, name, sizeof(name));
        return context;
    }
};

/// The server's end of one connection.
class ClientTls {
 public:
    explicit ClientTls(asio::ssl::context& context,
                       std::uint64_t bytes_per_key = TlsKeyUsage::default_bytes_max)
        : ssl_(SSL_new(context.native_handle())), key_usage_(bytes_per_key) {
        if (!ssl_ || !in_ || !out_) throw std::bad_alloc();
        SSL_set_bio(ssl_, in_, out_);  // It owns them from here on.
        SSL_set_accept_state(ssl_);
    }
    ClientTls(const ClientTls&) = delete;
    ~ClientTls() { SSL_free(ssl_); }

    /// The client has said that it sends no more, or TLS has failed.
    bool has_ended() const { return ended_; }
    /// Why it failed; empty if it did not.
    const std::string& error() const { return error_; }

    /// Takes what has arrived, and appends what it says to `plain`. Afterwards encrypt() may have
    /// something to send.
    void decrypt(std::string_view arrived, std::string& plain) {
        char record[record_max];
        for (std::size_t at = 0; at < arrived.size() && !ended_; at += record_max) {
            std::string_view part = arrived.substr(at, record_max);
            BIO_write(in_, part.data(), static_cast<int>(part.size()));
            ERR_clear_error();
            for (std::size_t size = 0; SSL_read_ex(ssl_, record, sizeof(record), &size) == 1;) {
                plain.append(record, size);
                key_usage_.on_received(size);
            }
            int why = SSL_get_error(ssl_, 0);
            ended_ = why != SSL_ERROR_WANT_READ;
            if (ended_ && why != SSL_ERROR_ZERO_RETURN) fail();
        }
    }

    /// What is to be sent for these bytes, and for TLS itself.
    std::string encrypt(std::string_view plain, bool is_last) {
        std::string sealed;
        for (std::size_t at = 0; at < plain.size() && error_.empty(); at += record_max) {
            std::string_view part = plain.substr(at, record_max);
            key_usage_.update_if_due(ssl_);
            if (SSL_write(ssl_, part.data(), static_cast<int>(part.size())) <= 0) fail();
            key_usage_.on_sent(part.size());
            take_output(sealed);
        }
        if (is_last && error_.empty()) SSL_shutdown(ssl_);
        take_output(sealed);
        return sealed;
    }

 private:
    static constexpr std::size_t record_max = 16384;

    void take_output(std::string& sealed) {
        std::size_t at = sealed.size(), size = BIO_ctrl_pending(out_);
        sealed.resize(at + size);
        if (size > 0) BIO_read(out_, sealed.data() + at, static_cast<int>(size));
    }

    void fail() {
        const char* reason = ERR_reason_error_string(ERR_peek_last_error());
        error_ = reason ? reason : "unknown error";
        ended_ = true;
        ERR_clear_error();
    }

    SSL* ssl_;
    TlsKeyUsage key_usage_;
    BIO *in_ = BIO_new(BIO_s_mem()), *out_ = BIO_new(BIO_s_mem());
    bool ended_ = false;
    std::string error_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CLIENT_TLS_HPP
