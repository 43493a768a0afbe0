// What an entry of the log holds: a write, its time, and who proposed it.
#ifndef KV_ENTRY_HPP
#define KV_ENTRY_HPP

#include "little_raft/node/codec/messages.hpp"
#include "resp.hpp"
#include "versions.hpp"

namespace kv {

namespace node = little_raft::node;
using little_raft::Membership, little_raft::ReplicaId, little_raft::Time;
using node::detail::make_room, node::detail::Reader, node::SharedBytes, node::detail::Writer;

/// Names a command: the process that proposed it, by a number drawn when it started, and its place
/// among those. So no replica takes another's command, or one of its last run, for its own.
struct CommandId {
    std::uint64_t process = 0;
    std::uint64_t number = 0;

    /// As an operator gives it to --skip.
    std::string text() const { return std::to_string(process) + "." + std::to_string(number); }
    friend bool operator==(const CommandId&, const CommandId&) = default;
};

/// A write as the log holds it. The library copies commands freely, for each follower and for the
/// disk; what they say is shared, so a copy costs the count of a reference.
struct Command {
    CommandId id;
    std::shared_ptr<const std::string> body;
    std::uint64_t version = first_version;  ///< Stored entries of the first version omit it.

    CommandId get_id() const { return id; }
    std::uint64_t get_cluster_version() const { return version; }
    std::uint64_t get_size() const { return sizeof(std::string) + 32 + body->size(); }
};

/// What a command says: the words of a request, and when it is, by the clock of the leader that
/// took it, in milliseconds since 1970. Without words it only tells the time.
inline std::string pack_command(std::uint64_t time, const Words& words) {
    std::string body;
    std::size_t size = 16;
    for (std::string_view word : words) size += word.size() + 5;
    make_room(body, size);
    Writer writer(body);
    writer.number(time);
    for (std::string_view word : words) writer.bytes(word);
    return body;
}

/// The other way; nothing if no pack_command wrote it. The words are views into the body.
inline std::optional<std::uint64_t> unpack_command(std::string_view body, Words& words) {
    Reader reader(body);
    std::uint64_t time = reader.number();
    words.clear();
    while (reader.remaining() > 0) words.push_back(reader.bytes());
    return reader.complete() ? std::optional(time) : std::nullopt;
}

}  // namespace kv

/// On the wire and on disk: the body and the id. Unless the entry is of the first version, a marker
/// precedes them, and the version follows.
template <>
struct little_raft::node::detail::TransitionFormat<kv::Command> {
    /// No body begins so, since MessagePack does not use this byte.
    static constexpr std::string_view has_version = "\xc1";

    static void put(Writer& out, const kv::Command& command) {
        if (command.version > kv::first_version) out.bytes(has_version);
        out.bytes(*command.body).number(command.id.process).number(command.id.number);
        if (command.version > kv::first_version) out.number(command.version);
    }
    static kv::Command take(std::string_view first, Reader& rest) {
        const bool is_versioned = first == has_version;
        auto body = std::make_shared<const std::string>(is_versioned ? rest.bytes() : first);
        kv::Command command{{rest.number(), rest.number()}, std::move(body)};
        if (is_versioned) command.version = rest.number();
        if (is_versioned && command.version <= kv::first_version) rest.refuse();
        return command;
    }
};

#endif  // KV_ENTRY_HPP
