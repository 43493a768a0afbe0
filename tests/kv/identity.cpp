// A cluster's identity: replicas and data of another one are refused.
#include <doctest/doctest.h>

#include "cluster.hpp"

namespace kv_tests {

TEST_CASE("namesake") {
    // Two clusters of the same name, with the same secret, one after the other in one place.
    Cluster cluster({});
    REQUIRE(write(cluster, {"SET", "kept", "old"}).is("+OK"));
    constexpr std::size_t foreign = 2;
    CHECK(ask(cluster, foreign, {"GET", "kept"}).is("$old"));
    std::filesystem::path old = cluster.files() / "old";
    for (std::size_t i : {0u, 1u, 2u}) stop(cluster, i);
    std::filesystem::rename(cluster.directory(foreign), old);
    for (std::size_t i : {0u, 1u}) std::filesystem::remove_all(cluster.directory(i));
    for (std::size_t i : {0u, 1u, 2u}) cluster.start(i);
    REQUIRE(write(cluster, {"SET", "kept", "new"}).is("+OK"));

    stop(cluster, foreign);
    std::filesystem::remove_all(cluster.directory(foreign));
    std::filesystem::rename(old, cluster.directory(foreign));
    cluster.start(foreign);
    const std::string word = "this is another cluster with the same name: its identity is ";
    for (std::size_t i : {0u, 1u}) {
        std::string own = word + identity_of(cluster, i);
        CHECK_MESSAGE(log_says(cluster, i, "refused replica 3"), cluster.logs());
        CHECK_MESSAGE(log_says(cluster, i, own), cluster.logs());
        CHECK_MESSAGE(log_says(cluster, foreign, "it responded: " + own), cluster.logs());
        CHECK(counted(cluster, i, "peer_refused_cluster") > 0);
    }
    CHECK_MESSAGE(log_says(cluster, foreign, "refused replica 1"), cluster.logs());
    for (int i = 0; i < 20; ++i) {
        CHECK(write(cluster, {"SET", "kept", "new"}).is("+OK"));
        Reply reply = Client(cluster.client_address(foreign), 1s).call({"GET", "kept"});
        CHECK_MESSAGE((was_refused(reply) || is_unknown(reply)), reply.show());
        std::this_thread::sleep_for(50ms);
    }
}

}  // namespace kv_tests
