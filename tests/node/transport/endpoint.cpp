// What follows from the options of a transport, and which replicas fit together.
#include "tests/node/fixtures/scripted_network.hpp"

namespace {

using namespace transport_tests;

std::string refusal(const Introduction& own, const std::optional<Introduction>& other) {
    OwnEndpoint one;
    one.endpoint.introduction = own;
    return one.endpoint.refusal_of(other);
}

}  // namespace

TEST_CASE("handshake_has_time_for_four_round_trips") {
    for (const auto& [election, handshake] :
         {std::pair(100ms, 2000ms), {501ms, 2004ms}, {3000ms, 12000ms}, {60000ms, 12000ms}})
        CHECK((handshake_timeout_for(election) == handshake));
}

TEST_CASE("endpoint_begins_with_tls_unless_it_is_told_otherwise_and_has_no_certificate") {
    for (const bool plaintext_handshake : {false, true})
        for (const std::string ca : {"", "ca.pem"}) {
            OwnEndpoint one([&](TransportOptions<>& options) {
                options.plaintext_handshake = plaintext_handshake;
                options.tls_ca = ca;
            });
            const bool is_plain = plaintext_handshake && ca.empty();
            CHECK(one.endpoint.options.begins_with_tls() == !is_plain);
            CHECK(one.endpoint.introduction.starts_tls == is_plain);
        }
}

TEST_CASE("endpoint_refuses_versions_that_are_too_old") {
    const Introduction own{.version_min = 3, .version_max = 5};
    CHECK(refusal(own, Introduction{.version_max = 3}) == "");
    const std::string why = refusal(own, Introduction{.version_max = 2});
    for (const char* fact : {"too old", "only up to 2", "version 3 is required", "Upgrade it",
                             "restart it without --cluster-version-max"})
        CHECK(contains(why, fact));
    CHECK(printable(why) == why);  // The other side logs all of it.
    CHECK(contains(refusal(own, std::nullopt), "only up to 1, but version 3 is required"));
    CHECK(contains(refusal({}, std::nullopt), "does not introduce itself"));
}

TEST_CASE("endpoint_alone_announces_the_first_cluster_version") {
    OwnEndpoint one;
    CHECK(one.endpoint.introduction.version_min == 1);
    CHECK(one.endpoint.introduction.version_max == 1);
}

TEST_CASE("endpoint_refuses_another_identity_unless_both_began_together") {
    // Each letter stands for an identity.
    struct Case {
        std::string own, own_mark, other, other_mark;
        bool fits;
    };
    const Case cases[] = {{"", "", "b", "", true},     {"a", "", "", "", true},
                          {"a", "m", "a", "n", true},  {"a", "", "b", "", false},
                          {"a", "a", "b", "a", true},  {"a", "b", "b", "b", true},
                          {"a", "m", "b", "m", false}, {"a", "a", "b", "b", false},
                          {"a", "b", "b", "", false},  {"a", "", "b", "a", false}};
    for (const Case& each : cases) {
        INFO(each.own, "/", each.own_mark, " ", each.other, "/", each.other_mark);
        const std::string why =
            refusal({.identity = each.own, .mark = {1, each.own_mark}},
                    Introduction{.identity = each.other, .mark = {2, each.other_mark}});
        CHECK(why.empty() == each.fits);
        if (!each.fits) CHECK(contains(why, "its identity is 61, and yours is 62"));
    }
}

TEST_CASE("endpoint_names_the_program_that_does_not_fit") {
    const Introduction upgraded{.program = ProgramNotice{{1, 2}, 2}};
    CHECK(refusal(upgraded, upgraded) == "");
    CHECK(contains(refusal(upgraded, Introduction{}), "your binary supports only version 1"));
    CHECK(contains(refusal({}, upgraded), "the binary of replica 1 supports only version 1"));

    // A program that declares no versions is at the first one, once it has a cluster.
    const Introduction newcomer{.program = ProgramNotice{{2, 2}, 0}};
    CHECK(refusal({}, newcomer) == "");
    CHECK(contains(refusal({.identity = our_identity}, newcomer), "your binary"));
}
