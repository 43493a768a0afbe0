// Messages, log entries and your own types as bytes, for networks and disks.
//
//     struct Put { std::uint64_t id; std::string key, value; ... };
//     void fields(auto& bytes, Put& put) { bytes(put.id, put.key, put.value); }
//
//     std::string frame = little_raft::encode(message);
//     std::optional<Message> received = little_raft::decode<Message>(frame);  // nullopt: damaged
//
// fields() lists the members of one type, for writing and for reading. Members may be numbers,
// enumerations, strings, vectors, maps, optionals, variants, and types with a fields() of their
// own. decode() never reads past the end and refuses what encode() cannot have written. It does not
// know who sent the bytes, and it does not notice every damaged byte: the transport checks that.
//
// A vector's items cannot be bools or empty structs, a map needs the default order, and a variant's
// alternatives must differ. Use a struct for a pair or tuple, a vector for an array, a map for a
// set or an unordered container, and a number for a duration. Numbers keep their width, so avoid
// long and std::size_t if 32-bit and 64-bit hosts share the bytes.
//
// The fields() of a plain struct must list all of its members in one call, or it does not compile.
// To leave a member out on purpose, list it as `bytes.omit(put.connection)`. For any other format,
// write one fields() that takes a Writer& and one that takes a Reader&.
//
// Copy this file next to little_raft.hpp; it needs nothing else.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_ENCODING_HPP
#define LITTLE_RAFT_ENCODING_HPP

#include <bit>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "little_raft.hpp"

namespace little_raft {

static_assert(std::endian::native == std::endian::little,
              "this encoding requires a little-endian platform");

template <class N>
concept Number = std::is_arithmetic_v<N> || std::is_enum_v<N>;

struct Writer;

namespace encoding_detail {

/// A bool is left out, because its byte must be checked.
template <class X>
inline constexpr bool is_copied_in_bulk = Number<X> && !std::is_same_v<X, bool>;

/// Takes the place of a member that is not encoded.
struct Omitted {};
inline Omitted omitted;

/// The base of the types that inspect a fields(). Because of its own base, argument-dependent
/// lookup finds the same functions for them as for a Writer.
struct Inspector : Noop {
    static Omitted& omit(const auto&) { return omitted; }
};

/// Whether X is encoded by a fields(auto&, X&). The braces match only a fields(Writer&, X&), which
/// would take precedence.
template <class X>
concept ListsFields = requires(Inspector& inspector, X& value) {
    fields(inspector, value);
    requires !requires(Writer & writer) { fields({writer}, value); };
};

struct AnyMember {
    template <class Member>
    operator Member() const {
        std::abort();
    }
};
template <class X>
struct AnyEmptyBase {
    template <class Base>
    requires(std::is_base_of_v<Base, X>&& std::is_empty_v<Base>) operator Base() const {
        std::abort();
    }
};
struct Unrelated {};
/// This limit spares the compiler long arrays.
inline constexpr std::size_t members_max = 100;

/// Counts the members of a plain struct. A base class counts as one member, unless it is empty.
template <class X, class... Before>
constexpr std::size_t count_members() {
    constexpr bool takes_anything = requires { X{Before{}..., Unrelated{}}; };
    if constexpr (sizeof...(Before) == members_max)
        return 0;
    else if constexpr (!takes_anything && requires { X{Before{}..., AnyEmptyBase<X>{}}; })
        return count_members<X, Before..., AnyEmptyBase<X>>();
    else if constexpr (requires { X{Before{}..., AnyMember{}}; })
        return 1 + count_members<X, Before..., AnyMember>();
    else
        return 0;
}

struct AnyLeaf {
    template <class Member>
    requires(!std::is_aggregate_v<Member>) operator Member() const { std::abort(); }
};
struct AnyEmptyStruct {
    template <class Member>
    requires(std::is_aggregate_v<Member>&& std::is_empty_v<Member>) operator Member() const {
        std::abort();
    }
};

/// Counts the values in X, with its bases and nested structs flattened. Braces may be left out
/// around those, so each value takes one initializer. The result is at most members_max.
template <class X, class... Before>
constexpr std::size_t count_leaves() {
    if constexpr (!std::is_aggregate_v<X>)
        return 1;
    else if constexpr (sizeof...(Before) == members_max)
        return 0;
    else if constexpr (requires { X{Before{}..., AnyLeaf{}}; })
        return 1 + count_leaves<X, Before..., AnyLeaf>();
    else if constexpr (requires { X{Before{}..., AnyEmptyStruct{}}; })
        return count_leaves<X, Before..., AnyEmptyStruct>();
    else
        return 0;
}

template <class X>
struct MemberCheck : Inspector {
    static const auto& omit(const auto& member) { return member; }
    template <class... Listed>
    void operator()(const Listed&...) {
        static_assert(sizeof...(Listed) >= count_members<X>() &&
                          (std::size_t{0} + ... + count_leaves<Listed>()) >= count_leaves<X>(),
                      "little_raft: fields() must list all members of the struct in one call; to "
                      "leave one out on purpose, list it as bytes.omit(value.member)");
        was_called = true;
    }
    bool was_called = false;
};

/// Safety: a member that fields() omits would reach the leader's state machine, but no other. The
/// compiler finds that mistake, unless fields() makes no call at all.
template <class X>
void check_members([[maybe_unused]] X& value) {
    if constexpr (std::is_aggregate_v<X> && !std::is_empty_v<X> && ListsFields<X>) {
        MemberCheck<X> check;
        fields(check, value);
        if (check.was_called) return;
        std::fputs("little_raft: a fields() function lists none of its struct's members\n", stderr);
        std::abort();
    }
}

template <class Bytes, class X>
void call_fields(Bytes& bytes, X& value) {
    constexpr bool has_fields = requires { fields(bytes, value); };
    static_assert(has_fields,
                  "little_raft: this type cannot be encoded; write void fields(auto& bytes, "
                  "YourType& value) { bytes(value.first, value.second); } in its namespace, or "
                  "serialize it yourself and use a std::string");
    if constexpr (has_fields) fields(bytes, value);
}

}  // namespace encoding_detail

/// Appends values to `bytes`.
struct Writer {
    std::string bytes = {};

    void operator()(const auto&... values) { (write(values), ...); }
    /// Lists a member without encoding it. A decoded value has that member's default.
    static encoding_detail::Omitted& omit(const auto&) { return encoding_detail::omitted; }

    template <class X>
    void write(const X& value) {
        const std::size_t size_before = bytes.size();
        encoding_detail::call_fields(*this, const_cast<X&>(value));  // fields() only reads it here.
        if (bytes.size() == size_before) encoding_detail::check_members(const_cast<X&>(value));
    }
    void write(const encoding_detail::Omitted&) {}
    template <Number N>
    void write(const N& number) {
        bytes.append(reinterpret_cast<const char*>(&number), sizeof(number));
    }
    void write(const Time& time) { write(time.time_since_epoch().count()); }
    void write(const std::string& text) {
        write(std::uint64_t{text.size()});
        bytes += text;
    }
    template <class X>
    void write(const std::vector<X>& items) {
        write(std::uint64_t{items.size()});
        if constexpr (encoding_detail::is_copied_in_bulk<X>)
            bytes.append(reinterpret_cast<const char*>(items.data()), items.size() * sizeof(X));
        else
            for (const X& item : items) write(item);
    }
    template <class K, class V>
    void write(const std::map<K, V>& items) {
        write(std::uint64_t{items.size()});
        for (const auto& item : items) (*this)(item.first, item.second);
    }
    template <class X>
    void write(const std::optional<X>& item) {
        write(item.has_value());
        if (item) write(*item);
    }
    template <class... Xs>
    void write(const std::variant<Xs...>& item) {
        write(static_cast<std::uint8_t>(item.index()));
        std::visit([this](const auto& value) { this->write(value); }, item);
    }
};

/// Takes values from the front of `bytes`. When `good` is false, something was missing or wrong,
/// and the values are meaningless.
struct Reader {
    std::string_view bytes;
    bool good = true;
    bool has_short_lengths = false;  ///< Before 0.8.0, 32-bit hosts wrote lengths as 32 bits.

    void operator()(auto&... values) { (read(values), ...); }
    /// See Writer::omit.
    static encoding_detail::Omitted& omit(const auto&) { return encoding_detail::omitted; }

    template <class X>
    void read(X& value) {
        encoding_detail::call_fields(*this, value);
    }
    void read(encoding_detail::Omitted&) {}
    template <Number N>
    void read(N& number) {
        if (!has(sizeof(N))) return;
        std::memcpy(&number, bytes.data(), sizeof(N));
        bytes.remove_prefix(sizeof(N));
    }
    void read(bool& flag) {
        std::uint8_t byte = 0;
        read(byte);
        good = good && byte <= 1;
        flag = byte == 1;
    }
    void read(Time& time) {
        Duration::rep count = 0;
        read(count);
        time = Time(Duration(count));
    }
    void read(std::string& text) {
        std::size_t size = read_size();
        text = bytes.substr(0, size);
        bytes.remove_prefix(size);
    }
    template <class X>
    void read(std::vector<X>& items) {
        items.clear();
        std::size_t left = read_size();
        if constexpr (encoding_detail::is_copied_in_bulk<X>) {
            if (left == 0 || !has(std::uint64_t{left} * sizeof(X))) return;
            items.resize(left);
            std::memcpy(items.data(), bytes.data(), left * sizeof(X));
            bytes.remove_prefix(left * sizeof(X));
        } else {
            for (; left > 0 && good; --left) read(items.emplace_back());
        }
    }
    template <class K, class V>
    void read(std::map<K, V>& items) {
        items.clear();
        for (std::size_t left = read_size(); left > 0 && good; --left) {
            K key{};
            read(key);
            read(items[std::move(key)]);
        }
    }
    template <class X>
    void read(std::optional<X>& item) {
        bool there = false;
        read(there);
        item.reset();
        if (there) read(item.emplace());
    }
    template <class... Xs>
    void read(std::variant<Xs...>& item) {
        std::uint8_t index = 0;
        read(index);
        std::uint8_t next = 0;
        // Reads the alternative that `index` names.
        bool known = ((next++ == index && (read(item.template emplace<Xs>()), true)) || ...);
        good = good && known;
    }

 private:
    bool has(std::uint64_t size) { return good = good && size <= bytes.size(); }

    /// The number of items that follow. Each takes at least one byte, so a size that is too large
    /// is refused here.
    std::size_t read_size() {
        std::uint32_t low = 0, high = 0;
        read(low);
        if (!has_short_lengths) read(high);
        const std::uint64_t size = std::uint64_t{high} << 32 | low;
        return has(size) ? static_cast<std::size_t>(size) : 0;
    }
};

template <class X>
std::string encode(const X& value) {
    Writer writer;
    writer.bytes.reserve(128);  // Most messages fit, so the string is allocated only once.
    writer(value);
    return std::move(writer.bytes);
}

namespace encoding_detail {

template <class X>
std::optional<X> read_all(Reader reader) {
    std::optional<X> value(std::in_place);
    reader(*value);
    if (!reader.good || !reader.bytes.empty()) value.reset();
    return value;
}

}  // namespace encoding_detail

/// Returns nothing unless the bytes are exactly one X. A 32-bit host also accepts the short lengths
/// that it wrote before 0.8.0.
template <class X>
std::optional<X> decode(std::string_view bytes) {
    std::optional<X> value = encoding_detail::read_all<X>({bytes});
    if constexpr (sizeof(std::size_t) == sizeof(std::uint32_t))
        if (!value)
            return encoding_detail::read_all<X>({.bytes = bytes, .has_short_lengths = true});
    return value;
}

/// How the node's Transport and DiskStorage reach the fields() of a type.
template <class X>
struct RaftFieldsCodec {
    static std::string encode(const X& value) { return little_raft::encode(value); }
    static std::optional<X> decode(std::string_view bytes) { return little_raft::decode<X>(bytes); }
};

// ----- The library's types -----------------------------------------------------------------------

void fields(auto&, Noop&) {}
void fields(auto&, TimeoutNow&) {}
void fields(auto& bytes, ReplicaId& id) { bytes(id.value); }
void fields(auto& bytes, Term& term) { bytes(term.value); }
void fields(auto& bytes, Index& index) { bytes(index.value); }
void fields(auto& bytes, LogPosition& at) { bytes(at.term, at.index); }
void fields(auto& bytes, Member& member) { bytes(member.id, member.address, member.learner); }
void fields(auto& bytes, Membership& all) { bytes(all.members, all.outgoing); }

template <class T, class Config>
void fields(auto& bytes, Entry<T, Config>& entry) {
    bytes(entry.term, entry.command);
}
template <class D, class Config>
void fields(auto& bytes, Snapshot<D, Config>& snapshot) {
    bytes(snapshot.last_included, snapshot.data, snapshot.membership);
}
template <class T, class Config>
void fields(auto& bytes, StoredState<T, Config>& state) {
    bytes(state.term, state.voted_for, state.last_included, state.entries);
}

void fields(auto& bytes, RequestVote& body) { bytes(body.pre_vote, body.last_log, body.transfer); }
void fields(auto& bytes, RequestVoteResponse& body) { bytes(body.pre_vote, body.vote_granted); }
template <class T, class Config>
void fields(auto& bytes, AppendEntries<T, Config>& body) {
    bytes(body.prev_log, body.leader_commit, body.entries, body.sent, body.read);
}
void fields(auto& bytes, AppendEntriesResponse& body) {
    bytes(body.success, body.match_index, body.hint, body.snapshot_offset, body.heard, body.read);
}
template <class D, class Config>
void fields(auto& bytes, InstallSnapshot<D, Config>& body) {
    bytes(body.last_included, body.offset, body.data, body.done, body.sent, body.membership);
}
template <class T, class D, class Config>
void fields(auto& bytes, Message<T, D, Config>& message) {
    bytes(message.from, message.to, message.term, message.body);
}

}  // namespace little_raft

#endif
