// Hashes, proofs and random numbers. OpenSSL may also have no algorithms, as after a mistake in its
// configuration of providers.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/util/crypto.hpp"

#include <doctest/doctest.h>
#include <openssl/provider.h>

#include <functional>
#include <thread>

#include "little_raft/node/util/printable.hpp"

namespace {

using namespace little_raft;

/// The text of what `work` throws. A new thread has fetched no algorithm yet.
std::string failure_without_algorithms(const std::function<void()>& work) {
    OSSL_LIB_CTX* library = OSSL_LIB_CTX_new();
    OSSL_PROVIDER* provider = OSSL_PROVIDER_load(library, "null");
    REQUIRE(provider != nullptr);
    std::string failure;
    std::thread([&] {
        OSSL_LIB_CTX* usual = OSSL_LIB_CTX_set0_default(library);
        try {
            work();
        } catch (const std::runtime_error& error) {
            failure = error.what();
        }
        OSSL_LIB_CTX_set0_default(usual);
    }).join();
    OSSL_PROVIDER_unload(provider);
    OSSL_LIB_CTX_free(library);
    return failure;
}

}  // namespace

TEST_CASE("crypto_agrees_with_the_published_examples") {
    // RFC 4231, case 2. An empty key must not stand for the one before it.
    CHECK(node::detail::to_hex(node::detail::hmac("Jefe", "what do ya want for nothing?")) ==
          "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
    CHECK(node::detail::to_hex(node::detail::hmac("", "")) ==
          "b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad");
    CHECK(node::detail::to_hex(node::detail::sha256({"a", "", "bc"})) ==
          "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    CHECK(node::detail::equals_secret("abc", "abc"));
    for (const char* other : {"", "ab", "abcd", "xbc", "abx"}) {
        CHECK(!node::detail::equals_secret("abc", other));
        CHECK(!node::detail::equals_secret(other, "abc"));
    }
}

TEST_CASE("random_numbers_use_all_their_bits") {
    std::uint64_t ever_set = 0, always_set = UINT64_MAX;
    for (int i = 0; i < 200; ++i) {
        const std::uint64_t number = node::detail::random_number();
        ever_set |= number;
        always_set &= number;
    }
    CHECK(ever_set == UINT64_MAX);
    CHECK(always_set == 0);
}

TEST_CASE("openssl_without_algorithms_gives_no_nonce_and_no_proof") {
    CHECK(failure_without_algorithms([] { node::detail::random_bytes(16); }) ==
          "OpenSSL cannot generate random numbers");
    CHECK(failure_without_algorithms([] { node::detail::hmac("key", "bytes"); }) ==
          "OpenSSL does not provide HMAC with SHA-256");
}
