// What a replica says of itself in a handshake: its format, and what the proofs cover.
#include "little_raft/node/transport/handshake.hpp"

#include "little_raft/node/transport/frames.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;
using Texts = std::vector<std::string>;

const std::string first_identity(identity_size, '1'), second_identity(identity_size, '2');

/// The fields in their order on the wire. Version 0.8.0 stops after any of these groups if the rest
/// is unset, and ignores whatever follows the last one.
Texts groups_of_fields() {
    Texts groups(6);
    groups[0] = "kv introduction ";
    Writer(groups[0]).number(2).bytes(first_identity).number(1).number(11).number(12).number(13);
    Writer(groups[0]).number(1).number(14).number(15).number(16).bytes(second_identity);
    Writer(groups[0]).number(1).number(17).number(18).number(1);
    Writer(groups[1]).number(0xc000'1380'0000'0000);
    Writer(groups[2]).number(20).number(22).number(21);
    Writer(groups[3]).number(1);
    for (const unsigned number : {23u, 2u, 24u, 25u, 1u, 26u, 27u, 28u, 29u})
        Writer(groups[4]).number(number);
    Writer(groups[5]).number(1).number(30).number(32).number(31).number(33);
    return groups;
}

/// What those fields say, if there are only so many groups.
Introduction meaning_of(std::size_t groups) {
    Introduction said{Introduction::empty, first_identity, true, 11, 12, 13};
    said.process = 14;
    said.founders = 15;
    said.mark = {16, second_identity};
    said.version_min = 17;
    said.version_max = 18;
    said.starts_tls = true;
    said.is_contradicted = said.has_leader = groups > 1;
    if (groups > 1) said.lease = 19ms;
    if (groups > 2) said.you_acknowledged = {{20}, {22}, {21}};
    if (groups > 4)
        said.placement = {23, PlacementNotice::ready, {24}, {25}, {{{26}, {27}, 28}}, 29};
    if (groups > 5) said.program = {{30, 32, 31}, 33};
    return said;
}

struct NoExtensions {};
struct LaterExtensions {
    std::uint64_t number = 7;
    std::string text = {};
};

}  // namespace

TEST_CASE("introduction_of_the_last_release_is_understood_wherever_it_ends") {
    std::string text;
    std::size_t count = 0;
    for (const std::string& group : groups_of_fields()) {
        text += group;
        ++count;
        INFO(count);
        CHECK(Introduction::parse(text).value().text() == meaning_of(count).text());
        if (group.size() > 1) CHECK(!Introduction::parse(text.substr(0, text.size() - 1)));
    }
    CHECK(meaning_of(count).text() == text + to_bytes(NoExtensions{}));
}

TEST_CASE("introduction_sends_unset_fields_and_the_flags_that_the_last_release_needs") {
    for (const std::string& identity : {std::string(), first_identity}) {
        std::string text = "kv introduction ";
        Writer out(text);
        const auto numbers = [&](std::initializer_list<std::uint64_t> all) {
            for (const std::uint64_t number : all) out.number(number);
        };
        out.number(0).bytes(identity);
        numbers({0, 0, 0, 0, /*takes parts*/ 1, 0, 0, 0});
        out.bytes({});
        numbers({/*answers pings*/ 1, 1, 1, 0, /*takes vitals*/ std::uint64_t{1} << 62});
        numbers({0, 0, 0, /*takes acknowledgements*/ 1});
        numbers({0, 0, 0, 0, 0, 0, /*has a placement*/ 0});
        numbers({1, 1, 0, /*the version in force*/ !identity.empty()});
        CHECK(Introduction{.identity = identity}.text() == text + to_bytes(NoExtensions{}));
    }
}

TEST_CASE("introduction_of_a_later_release_may_have_more_fields") {
    const std::string none = to_bytes(NoExtensions{}), more = to_bytes(LaterExtensions{8, "new"});
    for (const Introduction& own : {Introduction{}, meaning_of(6)}) {
        const std::string text = own.text();
        REQUIRE(text.ends_with(none));
        const std::string later = text.substr(0, text.size() - none.size()) + more;
        CHECK(Introduction::parse(later).value().text() == text);
        CHECK(!Introduction::parse(later.substr(0, later.size() - 1)));
    }
    CHECK(from_bytes<LaterExtensions>(none).value().number == 7);
}

TEST_CASE("introduction_keeps_each_choice_of_optional_parts") {
    const Introduction all = meaning_of(6);
    for (unsigned choice = 0; choice < 128; ++choice) {
        Introduction own;
        if (choice & 1) own.lease = Introduction::lease_max;
        if (choice & 2) own.you_acknowledged = all.you_acknowledged;
        own.is_contradicted = choice & 4;
        if (choice & 8) own.placement = all.placement;
        if (choice & 16) own.program = all.program;
        own.starts_tls = choice & 32;
        own.has_leader = choice & 64;
        const Introduction said = Introduction::parse(own.text()).value();
        CHECK(said.lease == own.lease);
        CHECK(said.you_acknowledged.has_value() == own.you_acknowledged.has_value());
        CHECK(said.is_contradicted == own.is_contradicted);
        CHECK((said.placement == own.placement));
        CHECK((said.program == own.program_or_default()));
        CHECK(said.starts_tls == own.starts_tls);
        CHECK(said.has_leader == own.has_leader);
        CHECK(!said.you_vote);
    }
}

TEST_CASE("largest_hello_fits_the_frame_that_the_last_release_accepts") {
    constexpr std::uint64_t most = UINT64_MAX;
    Introduction own = meaning_of(6);
    own.next_id = own.question = own.answer = own.process = own.founders = most;
    own.mark.number = own.version_min = own.version_max = most;
    own.you_acknowledged = {{most}, {most}, {most}};
    own.placement = {priority_max, PlacementNotice::ready, {most}, {most}, {}, most};
    own.placement->backoffs.assign(PlacementNotice::backoffs_max, {{most}, {most}, most});
    own.program = {{most, most, most}, most};
    const std::string name(255, 'n'), address = "[" + name + "]:65535@65534";
    std::string hello;
    Writer(hello).bytes(name).number(most).number(most).bytes(address).bytes(own.nonce());
    Writer(hello).bytes(Handshake{}.proof("secret", "dialer"));
    CHECK(hello.size() <= 1024);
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
