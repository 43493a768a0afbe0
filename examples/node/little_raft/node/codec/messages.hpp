// The library's messages as bytes, and back. What comes back is a message or nothing, whatever the
// bytes were: every length is held against what has arrived before anything is reserved for it.
#ifndef LITTLE_RAFT_NODE_MESSAGES_HPP
#define LITTLE_RAFT_NODE_MESSAGES_HPP

#include <algorithm>

#include "codec.hpp"
#include "listed_fields.hpp"
#include "little_raft.hpp"

namespace little_raft::node {

namespace detail {

/// More than any cluster needs.
inline constexpr std::size_t members_max = 100;
/// Of the text of an address: a name of 255 bytes, two ports, and what stands between.
inline constexpr std::size_t address_bytes_max = 280;

inline void put_membership(Writer& out, const Membership& membership) {
    for (const auto* half : {&membership.members, &membership.outgoing}) {
        out.number(half->size());
        for (const auto& [id, address, learner] : *half)
            out.number(id.value).bytes(address).number(learner);
    }
}

inline Membership take_membership(Reader& in) {
    Membership membership;
    for (auto* half : {&membership.members, &membership.outgoing})
        for (auto count = in.number(); count > 0 && !in.failed(); --count) {
            Member member{{in.number()}, std::string(in.bytes())};
            member.learner = in.number_below(2) == 1;
            half->push_back(std::move(member));
        }
    return membership;
}

/// Where the members never change, entries and snapshots have a Noop for them, which takes no
/// bytes.
inline void put_membership(Writer&, Noop) {}
template <class Config>
Config take_config(Reader& in) {
    if constexpr (std::is_same_v<Config, Membership>) return take_membership(in);
    return {};
}

/// How a transition stands in an entry. Specialize it to keep a format that you already have. It
/// begins with a string of bytes that is not empty, which `take` is given. `least_size` is
/// optional: with it, a message has room for all its entries before the first is written.
template <class T>
struct TransitionFormat {
    static void put(Writer& out, const T& transition) {
        node::detail::put_as_bytes(out, detail::to_encodable(transition));
    }
    static std::size_t least_size(const T& transition) {
        if constexpr (UsesListedFields<T>)
            return 0;
        else
            return detail::least_size(transition);
    }
    static T take(std::string_view first, Reader& rest) {
        if (auto transition = detail::from_encodable_bytes<T>(first)) return std::move(*transition);
        rest.refuse();
        return {};
    }
};

/// How many, and each one's term and content: a transition or, behind an empty string, a
/// membership.
template <class T, class Config>
void put_entries(Writer& out, const std::vector<Entry<T, Config>>& entries) {
    out.number(entries.size());
    for (const auto& [term, content] : entries) {
        out.number(term.value);
        if (const auto* transition = std::get_if<T>(&content))
            TransitionFormat<T>::put(out, *transition);
        else
            put_membership(out.bytes({}), *std::get_if<Config>(&content));
    }
}

/// The reader remembers if one of them makes no sense.
template <class T, class Config>
std::vector<Entry<T, Config>> take_entries(Reader& in) {
    constexpr std::size_t reserved_bytes_max = 65536;
    std::vector<Entry<T, Config>> entries;
    std::uint64_t count = in.number_below(in.remaining());
    entries.reserve(std::min<std::uint64_t>(count, reserved_bytes_max / sizeof(Entry<T, Config>)));
    for (; count > 0 && !in.failed(); --count) {
        Term term{in.number()};
        std::string_view first = in.bytes();
        if (first.empty())
            entries.push_back({term, take_config<Config>(in)});
        else
            entries.push_back({term, TransitionFormat<T>::take(first, in)});
    }
    return entries;
}

/// A string that grows later would copy the entries that it has by then.
template <class T, class Config>
void reserve_for_entries(Writer& out, const std::vector<Entry<T, Config>>& entries) {
    if constexpr (requires(const T& transition) { TransitionFormat<T>::least_size(transition); }) {
        constexpr std::size_t numbers_max = 32;  // Around each entry, and around all of them.
        std::size_t size = numbers_max;
        for (const auto& entry : entries)
            if (const auto* transition = std::get_if<T>(&entry.command))
                size += numbers_max + TransitionFormat<T>::least_size(*transition);
        out.reserve(size);
    }
}

namespace wire {

// One overload of put and one of take for each kind of message, the fields in the same order.

inline void put(Writer& out, LogPosition at) { out.number(at.term.value).number(at.index.value); }
inline void put(Writer& out, Time time) {
    out.number(static_cast<std::uint64_t>(time.time_since_epoch().count()));
}
inline LogPosition take_position(Reader& in) { return {{in.number()}, {in.number()}}; }
inline Time take_time(Reader& in) {
    return Time(Duration(static_cast<Duration::rep>(in.number())));
}
inline bool take_flag(Reader& in) { return in.number_below(2) == 1; }

inline void put(Writer& out, const RequestVote& request) {
    out.number(request.pre_vote);
    put(out, request.last_log);
    out.number(request.transfer);
}
inline void take(Reader& in, RequestVote& request) {
    request.pre_vote = take_flag(in);
    request.last_log = take_position(in);
    request.transfer = take_flag(in);
}

inline void put(Writer& out, const RequestVoteResponse& response) {
    out.number(response.pre_vote).number(response.vote_granted);
}
inline void take(Reader& in, RequestVoteResponse& response) {
    response.pre_vote = take_flag(in);
    response.vote_granted = take_flag(in);
}

template <class T, class Config>
void put(Writer& out, const AppendEntries<T, Config>& request) {
    put(out, request.prev_log);
    out.number(request.leader_commit.value);
    detail::reserve_for_entries(out, request.entries);
    put_entries(out, request.entries);
    put(out, request.sent);
    put(out, request.read);
}
template <class T, class Config>
void take(Reader& in, AppendEntries<T, Config>& request) {
    request.prev_log = take_position(in);
    request.leader_commit = {in.number()};
    request.entries = take_entries<T, Config>(in);
    request.sent = take_time(in);
    request.read = take_time(in);
}

inline void put(Writer& out, const AppendEntriesResponse& response) {
    out.number(response.success).number(response.match_index.value);
    put(out, response.hint);
    out.number(response.snapshot_offset);
    put(out, response.heard);
    put(out, response.read);
}
inline void take(Reader& in, AppendEntriesResponse& response) {
    response.success = take_flag(in);
    response.match_index = {in.number()};
    response.hint = take_position(in);
    response.snapshot_offset = in.number();
    response.heard = take_time(in);
    response.read = take_time(in);
}

template <class D, class Config>
void put(Writer& out, const InstallSnapshot<D, Config>& request) {
    put(out, request.last_included);
    out.number(request.offset);
    constexpr std::size_t rest_bytes = 1024;  // Enough for most memberships.
    const auto& data = detail::to_encodable(request.data);
    out.reserve(detail::least_size(data) + rest_bytes);
    codec::put(out, data, 0);
    out.number(request.done);
    put(out, request.sent);
    put_membership(out, request.membership);
}
template <class D, class Config>
void take(Reader& in, InstallSnapshot<D, Config>& request) {
    request.last_included = take_position(in);
    request.offset = in.number();
    detail::take_encodable(in, request.data);
    request.done = take_flag(in);
    request.sent = take_time(in);
    request.membership = take_config<Config>(in);
}

inline void put(Writer&, const TimeoutNow&) {}
inline void take(Reader&, TimeoutNow&) {}

/// Makes the body the one of its kinds that has this number.
template <std::size_t Kind = 0, class Message>
void take_kind(Reader& in, std::uint64_t kind, Message& message) {
    if constexpr (Kind < std::variant_size_v<decltype(message.body)>) {
        if (kind != Kind) return take_kind<Kind + 1>(in, kind, message);
        take(in, message.body.template emplace<Kind>());
    }
}
}  // namespace wire

inline bool is_within_limits(Noop) { return true; }
inline bool is_within_limits(const Membership& membership) {
    for (const auto* half : {&membership.members, &membership.outgoing})
        for (const Member& member : *half)
            if (half->size() > members_max || member.address.size() > address_bytes_max)
                return false;
    return true;
}

/// Whether a transport may dial all members that the message names. The codec itself has no limits,
/// so that it reads whatever it has written.
template <class T, class D, class Config>
bool is_within_limits(const Message<T, D, Config>& message) {
    if (const auto* append = std::get_if<AppendEntries<T, Config>>(&message.body))
        for (const auto& entry : append->entries) {
            const auto* config = std::get_if<Config>(&entry.command);
            if (config && !is_within_limits(*config)) return false;
        }
    const auto* install = std::get_if<InstallSnapshot<D, Config>>(&message.body);
    return !install || is_within_limits(install->membership);
}

}  // namespace detail

/// Appends to `out`.
template <class T, class D, class Config>
void encode_message(const Message<T, D, Config>& message, std::string& out) {
    detail::Writer writer(out);
    writer.number(message.body.index()).number(message.from.value).number(message.to.value);
    writer.number(message.term.value);
    std::visit([&](const auto& body) { detail::wire::put(writer, body); }, message.body);
}

/// Nothing if these bytes are no message. Fields that a later version adds at the end are skipped.
template <class Message>
std::optional<Message> decode_message(std::string_view bytes) {
    detail::Reader reader(bytes);
    Message message{};
    std::uint64_t kind = reader.number_below(std::variant_size_v<decltype(message.body)>);
    message.from = {reader.number()};
    message.to = {reader.number()};
    message.term = {reader.number()};
    detail::wire::take_kind(reader, kind, message);
    reader.skip_rest();
    return reader.complete() ? std::optional(std::move(message)) : std::nullopt;
}

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_MESSAGES_HPP
