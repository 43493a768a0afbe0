// Targets for what arrives on a connection: from another replica, or from an operator.
#pragma once

#include "little_raft/node/codec/messages.hpp"
#include "little_raft/node/engine/peer_messages.hpp"
#include "little_raft/node/operations/admin_session.hpp"
#include "little_raft/node/transport/frame_reader.hpp"
#include "little_raft/node/transport/handshake.hpp"
#include "little_raft/node/util/address.hpp"
#include "target.hpp"

namespace fuzz {

// ----- The handshake -----------------------------------------------------------------------------

inline Seeds handshake_seeds() {
    Introduction said;
    Seeds seeds{said.text(), Address{"replica-1.invalid", 7000}.text(),
                Address{"fe80::1%lo", 1}.text()};
    said.identity = said.mark.identity = std::string(identity_size, 'i');
    said.process = UINT64_MAX;
    said.you_acknowledged = {{{3}, {300}, {70'000}}};
    seeds.push_back(said.text());
    said.program = {{1, 3, 2}, 2};
    seeds.push_back(said.text());
    said.placement = {.priority = 2, .backoffs = {{{2}, {3}, 60}}};
    seeds.push_back(said.text());
    return seeds;
}

/// A hello consists of plain tokens, an address, and a nonce that ends with an introduction.
inline void run_handshake(std::string_view input) {
    expect_round_trip(input, Introduction::parse, std::mem_fn(&Introduction::text));
    expect_round_trip(input, Address::parse, std::mem_fn(&Address::text));
    for (const auto& said : {Introduction::parse(input), Introduction::parse_nonce(input)}) {
        if (!said) continue;
        EXPECT(said->identity.empty() || said->identity.size() == identity_size);
        EXPECT(said->disk <= Introduction::lost);
        EXPECT(!said->placement || said->placement->priority <= internal::priority_max);
    }
}

// ----- Frames ------------------------------------------------------------------------------------

inline Seeds frame_seeds() {
    auto frame = [](const std::string& content) {
        std::string length(internal::frames::length_size, '\0');
        internal::frames::write_length(length.data(), content.size());
        return length + content;
    };
    const std::string part(internal::frames::part_magic);
    return {frame("first") + frame("") + frame(std::string(300, 'x')),
            frame(part + '\0' + "begin") + frame("between") + frame(part + '\1' + "end")};
}

/// The frames that are found if the bytes arrive so many at a time.
inline std::vector<std::string> frames_in(std::string_view bytes, std::size_t at_a_time) {
    constexpr std::size_t frame_max = 400;
    internal::frames::FrameReader reader;
    reader.set_frame_max(frame_max);
    std::vector<std::string> frames;
    auto keep = [&](std::string_view frame) {
        EXPECT(frame.size() <= frame_max);
        frames.emplace_back(frame);
        return true;
    };
    for (bool is_sound = true; is_sound && !bytes.empty();) {
        const std::span<char> room = reader.room();
        EXPECT(!room.empty());
        const std::size_t count = bytes.copy(room.data(), std::min(room.size(), at_a_time));
        bytes.remove_prefix(count);
        is_sound = reader.on_arrived(count, keep);
    }
    return frames;
}

inline void run_frames(std::string_view input) {
    EXPECT(frames_in(input, input.size()) == frames_in(input, 1 + input.size() % 23));
}

// ----- Raft's messages, and the node's own notes -------------------------------------------------

using RaftMessage = Message<Proposal, SharedBytes, Membership>;

inline Membership some_membership() { return {{{{1}, "a:1"}, {{2}, "b:2", true}}, {{{3}, "c:3"}}}; }

/// A default value of each alternative.
template <class... T>
std::vector<std::variant<T...>> each_alternative(const std::variant<T...>&) {
    return {T{}...};
}

inline internal::MemberProgram some_program() { return {{1, 3, 2}, "a shape"}; }

inline std::vector<Proposal> some_proposals() {
    std::string commands;
    Writer out(commands);
    internal::BatchItem{"first"}.put(out);
    internal::BatchItem{"second", true}.put(out);
    std::vector<Proposal> proposals{{{7}, 300, 299, internal::StampedBatch{SharedBytes(commands)}}};
    proposals.push_back({{}, 0, 0, internal::RecordPrograms{{{ReplicaId{2}, some_program()}}}});
    for (const auto& command : each_alternative(Proposal{}.command))
        proposals.push_back({{7}, 2, 1, command});
    return proposals;
}

inline std::string bytes_of_message(const RaftMessage& message) {
    std::string bytes;
    encode_message(message, bytes);
    return bytes;
}

inline Seeds message_seeds() {
    auto bodies = each_alternative(RaftMessage{}.body);
    bodies.emplace_back(InstallSnapshot<SharedBytes, Membership>{
        {{2}, {900}}, 16, SharedBytes(std::string("data")), true, {}, some_membership()});
    for (const Proposal& proposal : some_proposals())
        bodies.emplace_back(AppendEntries<Proposal, Membership>{
            {{1}, {5}}, {4}, {{{1}, proposal}, {{2}, some_membership()}}});
    Seeds seeds;
    for (const auto& body : bodies) seeds.push_back(bytes_of_message({{1}, {2}, {3}, body}));
    return seeds;
}

/// The loop that takes a batch apart must end, whatever the batch holds.
inline void expect_batch_ends(const Proposal& proposal) {
    for (std::string_view rest = proposal.commands(); !rest.empty();) {
        const std::size_t before = rest.size();
        const internal::BatchItem item = internal::BatchItem::take_first(rest);
        EXPECT(rest.size() + item.bytes.size() < before);
    }
}

inline void run_message(std::string_view input) {
    expect_round_trip(input, decode_message<RaftMessage>, bytes_of_message);
    const auto message = decode_message<RaftMessage>(input);
    if (!message || !is_within_limits(*message)) return;
    if (const auto* append = std::get_if<AppendEntries<Proposal, Membership>>(&message->body))
        for (const auto& entry : append->entries)
            if (const auto* proposal = std::get_if<Proposal>(&entry.command))
                expect_batch_ends(*proposal);
}

inline Seeds note_seeds() {
    Seeds seeds{to_bytes(internal::PeerMessage(some_program()))};
    for (const auto& note : each_alternative(internal::PeerMessage{}))
        seeds.push_back(to_bytes(note));
    for (const Proposal& proposal : some_proposals())
        seeds.push_back(to_bytes(internal::PeerMessage(proposal)));
    return seeds;
}

inline void run_note(std::string_view input) {
    expect_round_trip_of<internal::PeerMessage>(input);
    const auto note = from_bytes<internal::PeerMessage>(input);
    if (const auto* proposal = note ? std::get_if<Proposal>(&*note) : nullptr)
        expect_batch_ends(*proposal);
}

// ----- Admin requests ----------------------------------------------------------------------------

inline Seeds admin_seeds() {
    Seeds seeds;
    for (const char* format : {"text ", "json "})
        for (const char* command : {"status", "verify", "release-version", "backup file",
                                    "remove 2", "transfer 3", "add 4 d:4", "add 5 e:5 learner"}) {
            std::string request = std::string(format) + command + "  ";
            std::replace(request.begin(), request.end(), ' ', '\0');
            seeds.push_back(request);
        }
    return seeds;
}

/// The outcome repeats the request's words, so the response must keep them within one line.
inline std::shared_future<Outcome> refuse_command(const internal::AdminCommand& command) {
    using enum internal::AdminCommand::Verb;
    if (command.verb == add || command.verb == remove || command.verb == transfer)
        EXPECT(command.member.id != ReplicaId{});
    EXPECT(command.file.empty() == (command.verb != backup));
    EXPECT(command.member.address.empty() == (command.verb != add));
    std::promise<Outcome> outcome;
    outcome.set_value({Outcome::refused, command.file + command.member.address});
    return outcome.get_future();
}

inline void run_admin(std::string_view input) {
    static const internal::Report report{};
    internal::AdminSession session(
        input, refuse_command, []() -> auto& { return report; });
    std::string response;
    EXPECT(session(response));
    const std::size_t last_line = response.size() - std::string_view("x0\n").size();
    EXPECT(response.find("\nx") + 1 == last_line);
    if (response.ends_with("x1\n")) EXPECT(std::count(response.begin(), response.end(), '\n') == 2);
}

}  // namespace fuzz
