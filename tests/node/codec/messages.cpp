// The library's messages as bytes. The bytes are on the wire between programs of different
// versions, so each field keeps its place; and what is no message is refused.
#include "little_raft/node/codec/messages.hpp"

#include <doctest/doctest.h>

#include "little_raft/node/engine/state/proposal.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;
using namespace std::string_literals;
using Sent = little_raft::Message<Proposal, SharedBytes, Membership>;
using Body = decltype(Sent::body);
using Append = AppendEntries<Proposal, Membership>;
using Install = InstallSnapshot<SharedBytes, Membership>;

std::string encoded(const Sent& message) {
    std::string bytes;
    encode_message(message, bytes);
    return bytes;
}

Time time_of(int ticks) { return Time(Duration(ticks)); }

const Membership joint{{{{7}, "a"}, {{8}, "b", true}}, {{{9}, "c"}}};
const std::string joint_bytes = "\2\7\xc4\1a\0\x08\xc4\1b\1\1\x09\xc4\1c\0"s;

Append append_with(const Membership& membership) {
    Append append{};
    append.prev_log = {{4}, {5}};
    append.leader_commit = {6};
    append.entries = {{{10}, Proposal{.sequence = 11}}, {{12}, membership}};
    append.sent = time_of(13);
    append.read = time_of(14);
    return append;
}

Install install_with(const Membership& membership) {
    Install install{};
    install.last_included = {{4}, {5}};
    install.offset = 6;
    install.data = SharedBytes("xy"s);
    install.done = true;
    install.sent = time_of(13);
    install.membership = membership;
    return install;
}

struct Sample {
    Body body;
    std::string bytes;  ///< Of the body.
};

/// Two fields of a body never have the same value in all samples.
std::vector<Sample> samples() {
    RequestVote pre_vote{}, transfer{};
    pre_vote.pre_vote = transfer.transfer = true;
    pre_vote.last_log = {{4}, {5}};
    RequestVoteResponse pre_vote_refused{}, granted{};
    pre_vote_refused.pre_vote = granted.vote_granted = true;
    AppendEntriesResponse appended{};
    appended.success = true;
    appended.match_index = {4};
    appended.hint = {{5}, {6}};
    appended.snapshot_offset = 7;
    appended.heard = time_of(13);
    appended.read = time_of(14);
    Install unfinished = install_with({});
    unfinished.done = false;
    const std::string proposal = to_bytes(to_bytes(Proposal{.sequence = 11}));
    return {
        {pre_vote, "\1\4\5\0"s},
        {transfer, "\0\0\0\1"s},
        {pre_vote_refused, "\1\0"s},
        {granted, "\0\1"s},
        {append_with(joint), "\4\5\6\2\x0a" + proposal + "\x0c\xc4\0"s + joint_bytes + "\x0d\x0e"},
        {appended, "\1\4\5\6\7\x0d\x0e"},
        {install_with(joint), "\4\5\6\xc4\2xy\1\x0d" + joint_bytes},
        {unfinished, "\4\5\6\xc4\2xy\0\x0d\0\0"s},
        {TimeoutNow{}, ""}};
}

/// From replica 1 to replica 2, in term 3.
std::string with_head(std::size_t kind, const std::string& body) {
    return static_cast<char>(kind) + "\1\2\3"s + body;
}

}  // namespace

TEST_CASE("message_bytes_have_each_field_in_its_place") {
    std::string kinds;
    for (const Sample& sample : samples()) {
        const std::string bytes = with_head(sample.body.index(), sample.bytes);
        kinds += std::to_string(sample.body.index());
        CHECK(encoded({{1}, {2}, {3}, sample.body}) == bytes);
        CHECK(encoded(decode_message<Sent>(bytes).value()) == bytes);
    }
    CHECK(kinds == "001123445");
}

TEST_CASE("message_bytes_may_have_more_fields_but_not_fewer") {
    for (const Sample& sample : samples()) {
        const std::string bytes = with_head(sample.body.index(), sample.bytes);
        CHECK(encoded(decode_message<Sent>(bytes + "\5\xc4\1x").value()) == bytes);
        CHECK(!decode_message<Sent>(bytes + "\xc4\2x"));
        for (std::size_t size = 0; size < bytes.size(); ++size)
            CHECK(!decode_message<Sent>(bytes.substr(0, size)));
    }
}

TEST_CASE("message_bytes_without_sense_are_refused") {
    const std::size_t append = Body(Append{}).index();
    const std::string most = "\xcf" + std::string(8, '\xff');
    const auto with_entry = [&](const std::string& content) {
        return with_head(append, "\4\5\6\1\7" + content + "\x0d\x0e");
    };
    CHECK(decode_message<Sent>(with_entry("\xc4\0\1\7\xc4\1a\1\0"s)));
    for (const std::string& wrong :
         {with_head(std::variant_size_v<Body>, ""), with_head(0, "\2\4\5\0"s),
          with_head(append, "\4\5\6" + most + "\x0d\x0e"), with_entry("\xc4\1\5"),
          with_entry("\xc4\0\1\7\xc4\1a\2\0"s), with_entry("\xc4\0"s + most)})
        CHECK(!decode_message<Sent>(wrong));
}

TEST_CASE("message_with_too_many_members_or_too_long_an_address_is_beyond_the_limits") {
    const auto members = [](std::size_t count, std::size_t last_address_bytes) {
        std::vector<Member> all(count, voter(1));
        all.back().address.assign(last_address_bytes, 'a');
        return all;
    };
    const std::pair<std::vector<Member>, bool> halves[] = {
        {members(members_max, address_bytes_max), true},
        {members(members_max + 1, 1), false},
        {members(2, address_bytes_max + 1), false}};
    for (const auto& [half, is_within] : halves)
        for (const Membership& membership : {Membership{half}, Membership{three_voters, half}})
            for (const Body& body :
                 {Body(append_with(membership)), Body(install_with(membership))}) {
                const Sent message{{1}, {2}, {3}, body};
                CHECK(is_within_limits(message) == is_within);
                CHECK(decode_message<Sent>(encoded(message)));
            }
    CHECK(is_within_limits(Sent{{1}, {2}, {3}, TimeoutNow{}}));
}
