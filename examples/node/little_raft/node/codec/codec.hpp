// Your values as bytes, and back: to_bytes(value), from_bytes<T>(bytes).
//
// A value is a number, an enum, a string, a duration, a time point, or an optional, variant, pair,
// tuple, array, container or plain struct of values. Any other has a NodeCodec, or two members:
//
//     std::string encode() const;
//     static std::optional<T> decode(std::string_view bytes);
//
// A struct may grow at its end: a reader skips members that it does not know, and leaves those that
// are absent at their defaults. Nothing is reserved for a count that was merely read.
#ifndef LITTLE_RAFT_NODE_CODEC_HPP
#define LITTLE_RAFT_NODE_CODEC_HPP

#include <bit>
#include <chrono>
#include <optional>
#include <tuple>
#include <utility>
#include <variant>

#include "container_check.hpp"
#include "msgpack_io.hpp"
#include "reflection.hpp"
#include "tree_prefetcher.hpp"
#include "user_codec.hpp"

namespace little_raft::node {

namespace detail {

/// Calls `use` with a blank T, which is on the heap if it is large.
template <class T>
decltype(auto) with_blank(auto use) {
    constexpr std::size_t stack_bytes_max = 1024;
    if constexpr (sizeof(T) <= stack_bytes_max) {
        T value = T();
        return use(value);
    } else {
        const auto value = std::make_unique<T>();
        return use(*value);
    }
}

namespace codec {

/// Of structs within structs. Safety: no input can exhaust the stack with a recursive type.
inline constexpr int depth_max = 200;

template <class T, template <class...> class Template>
inline constexpr bool is_a = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool is_a<Template<Arguments...>, Template> = true;

template <class T>
concept Container = requires(T& all, typename T::value_type item) {
    all.clear();
    all.insert(all.end(), std::move(item));
};
/// Such as boost::circular_buffer. A container with reserve(count) grows when it is full.
template <class T>
concept BoundedContainer = Container<T> && requires(const T& all) {
    all.full();
    static_cast<std::size_t>(all.capacity());
} && !requires(T & all, std::size_t count) {
    all.reserve(count);
};
template <class T>
concept Tuple = requires {
    std::tuple_size<T>::value;
};
template <class T>
concept Scalar = std::is_arithmetic_v<T> || std::is_enum_v<T>;

template <Scalar T>
std::uint64_t to_number(T value) {
    static_assert(sizeof(T) <= 8, "little_raft: numbers wider than 64 bits cannot be serialized");
    if constexpr (std::is_enum_v<T>) {
        return codec::to_number(static_cast<std::underlying_type_t<T>>(value));
    } else if constexpr (std::is_floating_point_v<T>) {
        return std::bit_cast<std::uint64_t>(static_cast<double>(value));
    } else if constexpr (std::is_same_v<T, char>) {  // Its sign differs between processors.
        return static_cast<unsigned char>(value);
    } else if constexpr (std::is_signed_v<T>) {  // The sign goes last, so that -1 is short.
        std::uint64_t doubled = static_cast<std::uint64_t>(value) << 1;
        return value < 0 ? ~doubled : doubled;
    } else {
        return value;
    }
}

template <Scalar T>
T from_number(std::uint64_t number) {
    if constexpr (std::is_enum_v<T>)
        return static_cast<T>(from_number<std::underlying_type_t<T>>(number));
    else if constexpr (std::is_floating_point_v<T>)
        return static_cast<T>(std::bit_cast<double>(number));
    else if constexpr (std::is_signed_v<T> && !std::is_same_v<T, char>)
        return static_cast<T>(number % 2 == 0 ? number >> 1 : ~(number >> 1));
    else
        return static_cast<T>(number);
}

}  // namespace codec

template <class T>
concept WrittenAsIs = std::is_same_v<T, std::string> || std::is_same_v<T, SharedBytes>;

template <bool InContainer = false, class T>
std::size_t least_size(const T& value);

template <bool InContainer = false, class T>
std::size_t least_size_of_fields(const T& value) {
    if constexpr (std::is_aggregate_v<T> && !std::is_empty_v<T>)
        return detail::with_fields(
            value, [](auto&... field) { return (detail::least_size<InContainer>(field) + ...); });
    else
        return 0;
}

/// A cheap lower bound of what codec::put writes, case by case, and exact for most commands. It
/// calls no encode(), and visits the items only of contiguous containers that are in no other.
template <bool InContainer, class T>
std::size_t least_size(const T& value) {
    const auto size_of = [](const auto& part) { return detail::least_size<InContainer>(part); };
    if constexpr (WrittenAsIs<T>) {
        return size_of_bytes(value.size());
    } else if constexpr (codec::EncodesItself<T>) {
        return size_of_bytes(0);
    } else if constexpr (codec::Scalar<T>) {
        return size_of_number(codec::to_number(value));
    } else if constexpr (codec::is_a<T, std::chrono::duration>) {
        return size_of(value.count());
    } else if constexpr (codec::is_a<T, std::chrono::time_point>) {
        return size_of(value.time_since_epoch());
    } else if constexpr (codec::is_a<T, std::optional>) {
        return 1 + (value ? size_of(*value) : 0);
    } else if constexpr (codec::is_a<T, std::variant>) {
        return 1 + std::visit(size_of, value);
    } else if constexpr (codec::Container<T> || (codec::Tuple<T> && requires { value.size(); })) {
        const auto count = static_cast<std::size_t>(value.size());
        if constexpr (!InContainer && requires { value.data(); }) {
            std::size_t size = size_of_number(count);
            for (const typename T::value_type& item : value) size += detail::least_size<true>(item);
            return size;
        } else {
            return size_of_number(count) + count;
        }
    } else if constexpr (codec::Tuple<T>) {
        return std::apply(
            [&](const auto&... item) { return (std::size_t{1} + ... + size_of(item)); }, value);
    } else {
        return size_of_bytes(detail::least_size_of_fields<InContainer>(value));
    }
}

namespace codec {

/// Each value takes at least one byte. Out is a Writer or a StreamWriter.
template <class T, class Out>
void put(Out& out, const T& value, [[maybe_unused]] int depth) {
    if constexpr (WrittenAsIs<T>) {
        out.bytes(value);
    } else if constexpr (EncodesItself<T>) {
        const auto& bytes = detail::encode_by_user(value);
        // Safety: a stream is a snapshot or a backup, which replaces the earlier copy of the state.
        if constexpr (!std::is_same_v<Out, Writer>) detail::require_decodable<T>(bytes);
        out.bytes(bytes);
    } else if constexpr (Scalar<T>) {
        out.number(codec::to_number(value));
    } else if constexpr (is_a<T, std::chrono::duration>) {
        codec::put(out, value.count(), depth);
    } else if constexpr (is_a<T, std::chrono::time_point>) {
        codec::put(out, value.time_since_epoch(), depth);
    } else if constexpr (is_a<T, std::optional>) {
        out.number(value.has_value());
        if (value) codec::put(out, *value, depth);
    } else if constexpr (is_a<T, std::variant>) {
        out.number(value.index());
        std::visit([&](const auto& held) { codec::put(out, held, depth); }, value);
    } else if constexpr (Container<T> || (Tuple<T> && requires { value.size(); })) {
        if constexpr (Container<T>) detail::require_plain_container<T>();
        out.number(static_cast<std::uint64_t>(value.size()));
        auto prefetcher = detail::prefetcher_of(value);
        for (const typename T::value_type& item : value) {
            prefetcher.advance();
            codec::put(out, item, depth);
        }
    } else if constexpr (Tuple<T>) {
        out.number(std::tuple_size_v<T>);
        std::apply([&](const auto&... item) { (codec::put(out, item, depth), ...); }, value);
    } else {
        static_assert(std::is_aggregate_v<T>,
                      "little_raft: this type is not a plain struct, so it needs encode and "
                      "decode, as members or in a NodeCodec");
        if (depth >= depth_max) throw std::length_error("structs are nested too deeply");
        const auto put_fields = [&] {
            detail::with_fields(value,
                                [&](auto&... field) { (codec::put(out, field, depth + 1), ...); });
        };
        if constexpr (std::is_same_v<Out, Writer>)
            out.nested(detail::least_size_of_fields(value), put_fields);
        else
            out.nested(put_fields);
    }
}

/// In is a Reader or a StreamReader.
template <class T, class In>
void take(In& in, T& value, int depth);

template <std::size_t Kind = 0, class T, class In>
void take_variant(In& in, std::uint64_t kind, T& value, int depth) {
    using Held = std::variant_alternative_t<Kind, T>;
    if (kind == Kind)
        return detail::with_blank<Held>([&](Held& blank) {
            codec::take(in, value.template emplace<Kind>(std::move(blank)), depth);
        });
    if constexpr (Kind + 1 < std::variant_size_v<T>)
        codec::take_variant<Kind + 1>(in, kind, value, depth);
    else
        in.refuse();
}

/// The key of a map's own items cannot be written to.
template <class T>
auto blank_item() {
    if constexpr (requires { typename T::mapped_type; })
        return std::pair<typename T::key_type, typename T::mapped_type>();
    else
        return typename T::value_type();
}

/// Grows a full ring buffer that still has to take `count` items, and returns false if it cannot.
template <BoundedContainer T>
bool grow_if_full(T& all, [[maybe_unused]] std::size_t count) {
    if constexpr (requires { all.set_capacity(count); })
        if (all.full()) all.set_capacity(all.size() + std::min(count, all.size() + 1));
    return !all.full();
}

/// A singly linked list would be walked from its start for each insertion at end().
template <class T>
auto appender_to(T& all) {
    if constexpr (requires { all.before_begin(); })
        return [&all, last = all.before_begin()](auto& item) mutable {
            last = all.insert_after(last, std::move(item));
        };
    else
        return [&all](auto& item) { all.insert(all.end(), std::move(item)); };
}

template <class T, class In>
void take_container(In& in, T& all, int depth) {
    detail::require_plain_container<T>();
    using Item = decltype(blank_item<T>());
    all.clear();
    auto append = codec::appender_to(all);
    for (auto count = in.number_below(in.remaining()); count > 0 && !in.failed(); --count) {
        // A stream is a snapshot, whose capacities must match those of a replay of the log.
        if constexpr (BoundedContainer<T> && std::is_same_v<In, Reader>)
            if (!codec::grow_if_full(all, static_cast<std::size_t>(count))) return in.refuse();
        detail::with_blank<Item>([&](Item& item) {
            codec::take(in, item, depth);
            append(item);
        });
    }
}

template <class T, class In>
void take_struct(In& in, T& value, int depth) {
    if (depth >= depth_max) return in.refuse();
    in.nested([&](In& inner) {
        auto take_if_there = [&](auto& field) {
            if (inner.has_more()) codec::take(inner, field, depth + 1);
        };
        detail::with_fields(value, [&](auto&... field) { (take_if_there(field), ...); });
    });
}

template <class T, class In>
void take(In& in, T& value, [[maybe_unused]] int depth) {
    if constexpr (EncodesItself<T>) {
        std::optional<T> decoded = detail::decode_by_user<T>(in.bytes());
        if (!decoded) return in.refuse();
        value = std::move(*decoded);
    } else if constexpr (Scalar<T>) {
        std::uint64_t number = in.number();
        value = from_number<T>(number);
        if (codec::to_number(value) != number) in.refuse();  // It does not fit.
    } else if constexpr (std::is_same_v<T, std::string>) {
        value = std::string(in.bytes());  // Assigning would grow it, which costs more.
    } else if constexpr (is_a<T, std::chrono::duration>) {
        typename T::rep count{};
        codec::take(in, count, depth);
        value = T(count);
    } else if constexpr (is_a<T, std::chrono::time_point>) {
        typename T::duration since{};
        codec::take(in, since, depth);
        value = T(since);
    } else if constexpr (is_a<T, std::optional>) {
        value.reset();
        using Held = typename T::value_type;
        if (in.number_below(2) == 1)
            detail::with_blank<Held>(
                [&](Held& blank) { codec::take(in, value.emplace(std::move(blank)), depth); });
    } else if constexpr (is_a<T, std::variant>) {
        codec::take_variant(in, in.number(), value, depth);
    } else if constexpr (Container<T>) {
        codec::take_container(in, value, depth);
    } else if constexpr (Tuple<T>) {
        if (in.number() != std::tuple_size_v<T>) return in.refuse();
        if constexpr (requires { value.size(); })
            for (auto& item : value) codec::take(in, item, depth);
        else
            std::apply([&](auto&... item) { (codec::take(in, item, depth), ...); }, value);
    } else {
        codec::take_struct(in, value, depth);
    }
}

}  // namespace codec

/// As `out.bytes(to_bytes(value))`, without the string in between.
template <class T>
void put_as_bytes(Writer& out, const T& value) {
    out.nested(detail::least_size(value), [&] { codec::put(out, value, 0); });
}

/// Members that the bytes lack keep their values. False: these bytes are no T.
template <class T>
bool decode_into(T& value, std::string_view bytes) {
    Reader in(bytes);
    codec::take(in, value, 0);
    return in.complete();
}

template <class T>
concept IntegerOrString =
    !codec::EncodesItself<T> && (std::is_integral_v<T> || std::is_same_v<T, std::string>);

struct AreIntegersOrStrings {
    template <class... Fields>
    auto operator()(Fields&...) const {
        return std::bool_constant<(IntegerOrString<Fields> && ...)>();
    }
};

/// True for an integer, a string, and a plain struct of those. Whatever was written for such a type
/// can be read again.
template <class T>
constexpr bool always_decodes() {
    if constexpr (codec::EncodesItself<T> || codec::Container<T> || codec::Tuple<T> ||
                  !std::is_aggregate_v<T> || std::is_empty_v<T>)
        return IntegerOrString<T>;
    else
        return decltype(detail::with_fields(std::declval<T&>(), AreIntegersOrStrings()))::value;
}

/// For bytes that were written for a T.
template <class T>
bool decodes(std::string_view bytes) {
    if (detail::always_decodes<T>()) return true;
    return with_blank<T>([bytes](T& value) { return detail::decode_into(value, bytes); });
}

}  // namespace detail

/// Appends to_bytes(value) to `bytes`, which is no part of the value. If it throws, `bytes` is as
/// before.
template <class T>
void append_bytes(std::string& bytes, const T& value) {
    const std::size_t size_before = bytes.size();
    try {
        detail::Writer out(bytes);
        detail::codec::put(out, value, 0);
    } catch (...) {
        bytes.resize(size_before);
        throw;
    }
}

/// Never empty. Throws std::length_error for a value that could not be read again.
template <class T>
std::string to_bytes(const T& value) {
    std::string bytes;
    detail::Writer out(bytes);
    detail::codec::put(out, value, 0);
    return bytes;
}

/// Nothing if these bytes are no T.
template <class T>
std::optional<T> from_bytes(std::string_view bytes) {
    return detail::with_blank<T>([bytes](T& value) -> std::optional<T> {
        if (!detail::decode_into(value, bytes)) return std::nullopt;
        return std::optional<T>(std::in_place, std::move(value));
    });
}

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_CODEC_HPP
