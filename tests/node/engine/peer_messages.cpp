// What nodes tell each other is a format on the wire: programs of different versions read it.
#include "little_raft/node/engine/peer_messages.hpp"

#include "little_raft/node/util/printable.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

}  // namespace

TEST_CASE("peer_messages_keep_their_bytes") {
    const KeyUse use{5us, "k"};
    const std::pair<PeerMessage, std::string> messages[] = {
        {Proposal{{1}, 2, 3, RaiseClusterVersion{4}}, "00c409c40101020303c40104"},
        {AdminRequest{1, Call::add, {{2}, "a", true}}, "01c40b0102c407c40102c4016101"},
        {AdminRequest{1, Call::remove, {}}, "01c40a0103c406c40100c40000"},
        {AdminRequest{1, Call::transfer, {}}, "01c40a0104c406c40100c40000"},
        {AdminReply{1, {Outcome::try_again, "w", "o"}}, "02c40a01c40702c40177c4016f"},
        {AnswerReport{1, {2}, {3}, 4, 5, true, false}, "03c40b01c40102c4010304050100"},
        {StateReport{1, {2}, StateDigest{3, true}, "w", true, 4, true},
         "04c40f01c4010201c4020301c40177010401"},
        {SaveNotice{1}, "05c40101"},
        {MissedEntries{{1}}, "06c403c40101"},
        {AnswerRequest{1, {use}}, "07c4090101c4050ac4016b00"},
        {AnswerReply{1, {{use, {.bytes = "a", .signature = 7}}}, true},
         "08c4160101c411c4050ac4016b00c408c40161000000000701"},
        {MemberProgram{{1, 2, 3}, "s"}, "09c408c403010203c40173"},
        {VersionRelease{1}, "0ac40101"},
        {ShapeNotice{"s", true}, "0bc404c4017301"},
        {LagReport{1ns, 2ns}, "0cc4020204"},
        {Advertisement{"t", 1}, "0dc404c4017401"}};
    for (const auto& each : messages) CHECK(to_hex(to_bytes(each.first)) == each.second);
}

TEST_CASE("reports_of_version_0_7_0_ask_for_no_reply_and_count_as_votes") {
    const auto read = [](std::string_view bytes) { return from_bytes<PeerMessage>(bytes).value(); };
    const auto answers =
        std::get<AnswerReport>(read("\x03\xc4\x09\x01\xc4\x01\x02\xc4\x01\x03\x04\x05"));
    CHECK((answers.answer_type == 5 && !answers.wants_reply && !answers.is_outvoted));
    const auto state = std::get<StateReport>(
        read("\x04\xc4\x0e\x01\xc4\x01\x02\x01\xc4\x02\x03\x01\xc4\x01w\x01\x04"));
    CHECK((state.state_type == 4 && !state.is_outvoted));
}

TEST_CASE("peer_messages_of_version_0_3_have_answers_without_a_signature") {
    const std::string bytes(
        "\x08\xc4\x14\x01\x01\xc4\x0f\xc4\x04\x0a\xc4\x01k\xc4\x07\xc4\x01x\0\0\0\0\x01", 23);
    const auto reply = std::get<AnswerReply>(from_bytes<PeerMessage>(bytes).value());
    CHECK(reply.answers.at(0).answer.bytes == "x");
    CHECK(reply.answers.at(0).answer.signature == 0);
}
