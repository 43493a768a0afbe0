// An OpenSSL without algorithms, as after a mistake in its configuration of providers.
//
// Group: node
#include <doctest/doctest.h>
#include <openssl/provider.h>

#include <functional>
#include <thread>

#include "little_raft/node/util/crypto.hpp"

namespace {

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

TEST_CASE("openssl_without_algorithms_gives_no_nonce_and_no_proof") {
    CHECK(failure_without_algorithms([] { little_raft::node::random_bytes(16); }) ==
          "OpenSSL has no random numbers");
    CHECK(failure_without_algorithms([] { little_raft::node::hmac("key", "bytes"); }) ==
          "OpenSSL has no HMAC with SHA-256");
}
