// Random numbers, checksums and proofs, by OpenSSL.
#ifndef LITTLE_RAFT_NODE_CRYPTO_HPP
#define LITTLE_RAFT_NODE_CRYPTO_HPP

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <cstdint>
#include <cstring>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

namespace little_raft::node::detail {

inline std::string random_bytes(std::size_t count) {
    std::string bytes(count, '\0');
    if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count)) != 1)
        throw std::runtime_error("OpenSSL cannot generate random numbers");
    return bytes;
}

inline std::uint64_t random_number() {
    std::uint64_t number = 0;
    std::memcpy(&number, random_bytes(sizeof(number)).data(), sizeof(number));
    return number;
}

/// OpenSSL finds an algorithm by its name, which takes longer than to hash a short frame. So this
/// is made once, and only gets another key each time.
inline EVP_MAC_CTX* hmac_context() {
    using Context = std::unique_ptr<EVP_MAC_CTX, void (*)(EVP_MAC_CTX*)>;
    static thread_local const Context context = [] {
        EVP_MAC* algorithm = EVP_MAC_fetch(nullptr, "HMAC", nullptr);
        Context made(algorithm ? EVP_MAC_CTX_new(algorithm) : nullptr, EVP_MAC_CTX_free);
        EVP_MAC_free(algorithm);  // The context has it.
        char digest[] = "SHA256";
        OSSL_PARAM params[] = {OSSL_PARAM_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 6),
                               OSSL_PARAM_END};
        if (!made || EVP_MAC_CTX_set_params(made.get(), params) != 1)
            throw std::runtime_error("OpenSSL does not provide HMAC with SHA-256");
        return made;
    }();
    return context.get();
}

/// Safety: to OpenSSL, a key that is null is the last one again; a string's bytes never are.
inline std::string hmac(const std::string& key, std::string_view bytes) {
    auto at = [](std::string_view text) {
        return reinterpret_cast<const unsigned char*>(text.data());
    };
    unsigned char out[EVP_MAX_MD_SIZE];
    std::size_t size = 0;
    EVP_MAC_CTX* context = hmac_context();
    if (EVP_MAC_init(context, at(key), key.size(), nullptr) != 1 ||
        EVP_MAC_update(context, at(bytes), bytes.size()) != 1 ||
        EVP_MAC_final(context, out, &size, sizeof(out)) != 1)
        throw std::runtime_error("OpenSSL cannot compute an HMAC");
    return {reinterpret_cast<const char*>(out), size};
}

/// In a time that tells nothing about where they differ.
inline bool equals_secret(std::string_view a, std::string_view b) {
    return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

inline constexpr std::size_t sha256_size = 32;

/// Of all that is added.
class Sha256 {
 public:
    Sha256() {
        static const EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA256", nullptr);
        require(context_ && algorithm &&
                EVP_DigestInit_ex(context_.get(), algorithm, nullptr) == 1);
    }
    void add(std::string_view bytes) {
        require(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1);
    }
    /// Called once.
    std::string finish() {
        std::string digest(sha256_size, '\0');
        auto* out = reinterpret_cast<unsigned char*>(digest.data());
        require(EVP_DigestFinal_ex(context_.get(), out, nullptr) == 1);
        return digest;
    }

 private:
    static void require(bool works) {
        if (!works) throw std::runtime_error("OpenSSL cannot compute SHA-256");
    }

    std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

/// Of the parts, one after the other. It tells what a disk has changed.
inline std::string sha256(std::initializer_list<std::string_view> parts) {
    Sha256 hash;
    for (std::string_view part : parts) hash.add(part);
    return hash.finish();
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CRYPTO_HPP
