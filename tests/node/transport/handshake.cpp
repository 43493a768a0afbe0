// What a replica says of itself in a handshake: its format, and what the proofs cover.
#include "little_raft/node/transport/handshake.hpp"

#include "little_raft/node/transport/frames.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;
using Texts = std::vector<std::string>;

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
        CHECK((said.placement == own.placement));
        CHECK((said.program == own.program));
        CHECK(said.starts_tls == own.starts_tls);
        CHECK(!said.you_vote);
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
    // This is a format on the wire, too.
    CHECK(refusal_of_removed(7) == "replica 7 was removed");
}
