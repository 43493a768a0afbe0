// What a replica says of itself in a handshake: its format, what the proofs cover, and which
// replicas fit together.
#include "tests/node/fixtures/scripted_network.hpp"

namespace {

using namespace transport_tests;

const std::string first_identity(identity_size, '1'), second_identity(identity_size, '2');

/// The fields in their order on the wire. Each version has added one of these groups.
Texts groups_of_fields() {
    Texts groups(10);
    groups[0] = "kv introduction ";
    Writer(groups[0]).number(2).bytes(first_identity).number(1).number(11).number(12).number(13);
    Writer(groups[1]).number(1);
    Writer(groups[2]).number(14);
    Writer(groups[3]).number(15);
    Writer(groups[4]).number(16).bytes(second_identity);
    Writer(groups[5]).number(1);
    Writer(groups[6]).number(17).number(18);
    Writer(groups[7]).number(1);
    Writer(groups[8]).number(19);
    Writer(groups[9]).number(20).number(22).number(21);
    Writer(groups.emplace_back()).number(1);
    Writer placement(groups.emplace_back());
    for (const unsigned number : {23u, 2u, 24u, 25u, 1u, 26u, 27u, 28u, 29u})
        placement.number(number);
    Writer(groups.emplace_back()).number(1).number(30).number(32).number(31).number(33);
    return groups;
}

/// What those fields say, if there are only so many groups.
Introduction meaning_of(std::size_t groups) {
    Introduction said{Introduction::empty, first_identity, true, 11, 12, 13};
    said.takes_parts = groups > 1;
    if (groups > 2) said.process = 14;
    if (groups > 3) said.founders = 15;
    if (groups > 4) said.mark = {16, second_identity};
    said.answers_pings = groups > 5;
    if (groups > 6) said.version_min = 17;
    if (groups > 6) said.version_max = 18;
    said.starts_tls = groups > 7;
    if (groups > 8) said.abilities = 19;
    if (groups > 9) said.you_acknowledged = {{20}, {22}, {21}};
    said.takes_acknowledgements = groups > 10;
    if (groups > 11)
        said.placement = {23, PlacementNotice::ready, {24}, {25}, {{{26}, {27}, 28}}, 29};
    if (groups > 12) said.program = {{30, 32, 31}, 33};
    return said;
}

/// Of replica 1.
struct OwnEndpoint {
    explicit OwnEndpoint(const std::function<void(TransportOptions<>&)>& change = {})
        : endpoint{io, options_of_first(log, change)} {}

    std::string refusal(const Introduction& own, const std::optional<Introduction>& other) {
        endpoint.introduction = own;
        return endpoint.refusal_of(other);
    }

    NetworkScript script;
    RecordedLog log;
    ScriptedExecutor io;
    Endpoint<Address, ScriptedNetwork> endpoint;
};

}  // namespace

TEST_CASE("introduction_of_each_version_is_understood") {
    std::string text;
    std::size_t count = 0;
    for (const std::string& group : groups_of_fields()) {
        text += group;
        const Introduction expected = meaning_of(++count);
        INFO(count);
        const Introduction said = Introduction::parse(text).value();
        CHECK(said.text() == expected.text());
        CHECK(said.takes_parts == expected.takes_parts);
        CHECK(said.answers_pings == expected.answers_pings);
        // What is not set is left out at the end.
        if (count >= 8) CHECK(expected.text() == text);
        if (group.size() > 1) CHECK(!Introduction::parse(text.substr(0, text.size() - 1)));
    }
    CHECK(Introduction::parse(text + "of a later version").value().text() == text);
}

TEST_CASE("introduction_keeps_each_choice_of_optional_parts") {
    const Introduction all = meaning_of(13);
    for (unsigned choice = 0; choice < 64; ++choice) {
        Introduction own;
        if (choice & 1) own.abilities = all.abilities;
        if (choice & 2) own.you_acknowledged = all.you_acknowledged;
        own.takes_acknowledgements = choice & 4;
        if (choice & 8) own.placement = all.placement;
        if (choice & 16) own.program = all.program;
        own.starts_tls = choice & 32;
        const Introduction said = Introduction::parse(own.text()).value();
        CHECK(said.abilities == own.abilities);
        CHECK(said.you_acknowledged.has_value() == own.you_acknowledged.has_value());
        CHECK(said.takes_acknowledgements == own.takes_acknowledgements);
        CHECK((said.placement == own.placement && said.program == own.program));
        CHECK((said.starts_tls == own.starts_tls && !said.you_vote));
    }
}

TEST_CASE("introduction_beyond_its_limits_is_refused") {
    const auto is_read = [](const Introduction& own) {
        return Introduction::parse(own.text()).has_value();
    };
    CHECK(is_read({.disk = Introduction::lost}));
    CHECK(!is_read({.disk = static_cast<Introduction::Disk>(Introduction::lost + 1)}));
    CHECK(!is_read({.identity = first_identity.substr(1)}));
    CHECK(!is_read({.identity = first_identity + "1"}));
    CHECK(!is_read({.mark = {1, first_identity + "1"}}));
    PlacementNotice most{priority_max, PlacementNotice::ready};
    most.backoffs.resize(PlacementNotice::backoffs_max);
    CHECK(is_read({.placement = most}));
    for (int excess = 0; excess < 3; ++excess) {
        PlacementNotice notice = most;
        if (excess == 0) ++notice.priority;
        if (excess == 1) notice.condition = static_cast<PlacementNotice::Condition>(3);
        if (excess == 2) notice.backoffs.emplace_back();
        CHECK(!is_read({.placement = notice}));
    }
    CHECK(!Introduction::parse("K" + Introduction{}.text().substr(1)));
    CHECK(!Introduction::parse_nonce("short"));
    CHECK(Introduction::parse_nonce(std::string(32, 'r') + Introduction{}.text()).has_value());
}

TEST_CASE("handshake_proof_covers_all_that_was_said") {
    const Handshake usual{"cluster", 1, 2, "address", "first nonce", "second nonce"};
    std::string said;
    Writer(said).bytes("role").bytes("cluster").number(1).number(2).bytes("address");
    Writer(said).bytes("first nonce").bytes("second nonce");
    CHECK(usual.proof("secret", "role") == hmac("secret", said));
    // These are formats on the wire, too.
    CHECK(refusal_of_removed(7) == "replica 7 was removed");
    frames::Tags tags{"key"};
    for (const char* key : {"key0", "key1"})
        CHECK(tags.next("content") == hmac(key, "content").substr(0, 16));
}

TEST_CASE("handshake_has_time_for_four_round_trips") {
    for (const auto& [election, handshake] :
         {std::pair(100ms, 2000ms), {501ms, 2004ms}, {3000ms, 12000ms}, {60000ms, 12000ms}})
        CHECK((handshake_timeout_for(election) == handshake));
}

TEST_CASE("endpoint_has_tls_unless_it_is_told_otherwise_and_has_no_certificate") {
    for (const bool unencrypted : {false, true})
        for (const std::string ca : {"", "ca.pem"}) {
            OwnEndpoint one([&](TransportOptions<>& options) {
                options.unencrypted = unencrypted;
                options.tls_ca = ca;
                options.starts_tls = true;
            });
            const bool is_plain = unencrypted && ca.empty();
            CHECK(one.endpoint.options.tls() == !is_plain);
            CHECK(one.endpoint.introduction.starts_tls == is_plain);
        }
}

TEST_CASE("endpoint_refuses_versions_that_are_too_old") {
    OwnEndpoint one;
    const Introduction own{.version_min = 3, .version_max = 5};
    CHECK(one.refusal(own, Introduction{.version_max = 3}) == "");
    CHECK(contains(one.refusal(own, Introduction{.version_max = 2}), "too old"));
    CHECK(one.refusal({}, std::nullopt) == "");
    CHECK(contains(one.refusal({.identity = first_identity}, std::nullopt), "too old"));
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
    OwnEndpoint one;
    for (const Case& each : cases) {
        INFO(each.own, "/", each.own_mark, " ", each.other, "/", each.other_mark);
        const std::string refusal =
            one.refusal({.identity = each.own, .mark = {1, each.own_mark}},
                        Introduction{.identity = each.other, .mark = {2, each.other_mark}});
        CHECK(refusal.empty() == each.fits);
        if (!each.fits) CHECK(contains(refusal, "its identity is 61, yours is 62"));
    }
}

TEST_CASE("endpoint_names_the_program_that_does_not_fit") {
    OwnEndpoint one;
    const Introduction upgraded{.program = ProgramNotice{{1, 2}, 2}};
    CHECK(one.refusal(upgraded, upgraded) == "");
    CHECK(contains(one.refusal(upgraded, Introduction{}), "your program has only version 1"));
    CHECK(contains(one.refusal({}, upgraded), "the program of replica 1 has only version 1"));

    // A program that declares no versions is at the first one, once it has a cluster.
    const Introduction newcomer{.program = ProgramNotice{{2, 2}, 0}};
    CHECK(one.refusal({}, newcomer) == "");
    CHECK(contains(one.refusal({.identity = first_identity}, newcomer), "your program"));
}
