// Messages, log entries and your own types as bytes, for networks and disks.
//
//     struct Put { std::uint64_t id; std::string key, value; ... };
//
//     std::string frame = little_raft::encode(message);
//     std::optional<Message> received = little_raft::decode<Message>(frame);  // nullopt: damaged
//
// A plain struct is encoded member by member, and guide/messages.md lists the other supported
// types. decode() never reads past the end and refuses what encode() cannot have written. It does
// not know who sent the bytes, and it does not notice every damaged byte: the transport checks
// that.
//
// To encode a class, or to leave out a member, list the members in the type's namespace:
//
//     void fields(auto& bytes, Put& put) { bytes(put.id, put.key, bytes.omit(put.connection)); }
//
// For any other format, write one fields() that takes a Writer& and one that takes a Reader&.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_ENCODING_HPP
#define LITTLE_RAFT_ENCODING_HPP

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "little_raft_fields_check.hpp"
#include "little_raft_forms.hpp"

namespace little_raft {

static_assert(std::endian::native == std::endian::little,
              "this encoding requires a little-endian platform");

struct Writer;
struct Reader;

namespace encoding_detail {

/// A fields() for only one direction counts, so that the other does not derive different bytes.
template <class X>
inline constexpr Form form = form_of<X, Writer, Reader>();

template <class X>
concept Number = (form<X> == Form::number);

/// Whether X is encoded by a fields(auto&, X&). The braces match only a fields(Writer&, X&), which
/// would take precedence.
template <class X>
concept ListsFields = HasFieldsFor<X, Inspector> && !requires(Writer & writer, X& value) {
    fields({writer}, value);
};

/// Whether the bytes of an X in memory are its encoding, and any such bytes are a valid X. That
/// rules out padding, a bool, and a tuple, whose members may be in any order. An integer may be a
/// bit-field with unused bits, which the compiler can rule out only in a struct without floats.
template <class X>
constexpr bool is_packed() {
    if constexpr (Number<X>)
        return !std::is_same_v<X, bool>;
    else if constexpr (!std::is_trivially_copyable_v<X> || !std::is_copy_assignable_v<X>)
        return false;
    else if constexpr (form<X> == Form::time)
        return Number<typename X::rep> && sizeof(X) == sizeof(typename X::rep);
    else if constexpr (form<X> == Form::array)
        return is_packed<typename X::value_type>() &&
               sizeof(X) == std::tuple_size_v<X> * sizeof(typename X::value_type);
    else if constexpr (form<X> == Form::members && !IsTuple<X>)
        return []<class... Parts>(Types<Parts...>) {
            constexpr bool has_integer =
                ((Number<Parts> && !std::is_floating_point_v<Parts>) || ...);
            if (has_integer && !std::has_unique_object_representations_v<X>) return false;
            return (is_packed<Parts>() && ...) &&
                   sizeof(X) == (std::size_t{0} + ... + sizeof(Parts));
        }(PartsOf<X, form<X>>());
    else
        return false;
}

/// Whether the items of a container are copied at once.
template <class X>
concept IsCopiedInBulk = (is_a<X, std::vector> || is_array<X>)&&is_packed<typename X::value_type>();

template <class X>
void refuse_type() {
    constexpr bool is_unordered = requires { typename X::hasher; };
    constexpr bool refers =
        std::is_pointer_v<X> || (requires { typename X::element_type; }) || requires(X & view) {
        view.remove_prefix(1);
    };
    static_assert(!is_unordered,
                  "little_raft: an unordered container cannot be encoded, because its order "
                  "differs between replicas; use a std::map or a std::set");
    static_assert(!refers,
                  "little_raft: a pointer or a view cannot be encoded; use the value itself, a "
                  "std::optional, a std::string or a std::vector");
    static_assert(!std::is_array_v<X>,
                  "little_raft: a C array cannot be encoded; use a std::array");
    constexpr bool is_explained = is_unordered || refers || std::is_array_v<X>;
    static_assert(is_explained,
                  "little_raft: this type cannot be encoded, as it is not a plain struct of up to "
                  "24 members; write void fields(auto& bytes, T& value) { bytes(value.a, value.b); "
                  "} in its namespace, and list a base class there as static_cast<Base&>(value)");
}

template <class Bytes, class X>
void call_fields(Bytes& bytes, X& value) {
    static_assert(HasFieldsFor<X, Bytes>,
                  "little_raft: this type has a fields() for only one direction; write one that "
                  "takes a Writer& and one that takes a Reader&, in the type's namespace");
    if constexpr (ListsFields<X>)
        encoding_detail::check_members(value, std::is_same_v<Bytes, Writer>);
    if constexpr (HasFieldsFor<X, Bytes>) fields(bytes, value);
}

template <class Item, class X = std::remove_const_t<Item>>
constexpr bool takes_no_bytes() {
    if constexpr (form<X> == Form::members)
        return []<class... Parts>(Types<Parts...>) {
            return (takes_no_bytes<Parts>() && ...);
        }(PartsOf<X, form<X>>());
    else if constexpr (form<X> == Form::array)
        return std::tuple_size_v<X> == 0 || takes_no_bytes<typename X::value_type>();
    else
        return false;
}

/// A length could not be checked against the remaining bytes if the items took none.
template <class X>
void check_items() {
    static_assert(!takes_no_bytes<typename X::value_type>(),
                  "little_raft: a container of empty structs cannot be encoded; use a number");
}

/// Passes the numbers that make up a value to `sink`, which has () and write() for any values, and
/// write_packed() for a string or a container that is copied in bulk.
template <class Sink, class X>
void write_parts(Sink& sink, const X& value) {
    if constexpr (form<X> == Form::time) {
        sink.write(encoding_detail::count_of(value));
    } else if constexpr (form<X> == Form::text || form<X> == Form::list || form<X> == Form::array) {
        if constexpr (form<X> != Form::array) sink.write(std::uint64_t{value.size()});
        if constexpr (form<X> == Form::list) check_items<X>();
        if constexpr (form<X> == Form::text || IsCopiedInBulk<X>)
            sink.write_packed(value.data(), value.size());
        else
            encoding_detail::for_each_item(value, sink);
    } else if constexpr (form<X> == Form::optional) {
        sink.write(value.has_value());
        if (value) sink.write(*value);
    } else if constexpr (form<X> == Form::variant) {
        static_assert(std::variant_size_v<X> <= 256,
                      "little_raft: a variant may have at most 256 alternatives; nest variants");
        sink.write(static_cast<std::uint8_t>(value.index()));
        std::visit(sink, value);
    } else if constexpr (form<X> == Form::members) {
        encoding_detail::with_members(value, sink);
    } else {
        encoding_detail::call_fields(sink, const_cast<X&>(value));  // fields() only reads it here.
    }
}

}  // namespace encoding_detail

/// Appends values to `bytes`.
struct Writer {
    std::string bytes = {};  ///< The encoding of all values so far.

    /// Appends the values in order.
    void operator()(const auto&... values) { (write(values), ...); }
    /// Lists a member without encoding it. A decoded value has that member's default.
    static encoding_detail::Omitted& omit(const auto&) { return encoding_detail::omitted; }

    /// Appends one value.
    template <class X>
    void write(const X& value) {
        if constexpr (encoding_detail::Number<X> || encoding_detail::is_packed<X>())
            write_whole(value);
        else if constexpr (encoding_detail::form<X> == encoding_detail::Form::none)
            encoding_detail::refuse_type<X>();
        else
            encoding_detail::write_parts(*this, value);
    }
    /// Appends the memory of `count` items, without their number.
    void write_packed(const auto* items, std::size_t count) {
        bytes.append(reinterpret_cast<const char*>(items), count * sizeof(*items));
    }

 private:
    /// g++ would otherwise call append(), which has to copy a size that varies. With the test of
    /// the capacity, it also leaves out the code that grows the string.
#if __has_cpp_attribute(gnu::flatten)
    [[gnu::flatten]]
#endif
    void
    write_whole(const auto& value) {
        if (bytes.size() + sizeof(value) > bytes.capacity())
            return grow_by(std::addressof(value), sizeof(value));
        write_packed(std::addressof(value), 1);
    }
#if __has_cpp_attribute(gnu::noinline)
    [[gnu::noinline]]
#endif
    void
    grow_by(const void* more, std::size_t size) {
        bytes.append(static_cast<const char*>(more), size);
    }
};

/// Takes values from the front of `bytes`. When `good` is false, something was missing or wrong,
/// and the values are meaningless.
struct Reader {
    std::string_view bytes;          ///< The input that has not been read yet.
    bool good = true;                ///< False once a value could not be decoded.
    bool has_short_lengths = false;  ///< Before 0.8.0, 32-bit hosts wrote lengths as 32 bits.

    /// Reads the values in order.
    void operator()(auto&... values) { (read(values), ...); }
    /// See Writer::omit.
    static encoding_detail::Omitted& omit(const auto&) { return encoding_detail::omitted; }

    /// Reads one value.
    template <class X>
    void read(X& value) {
        static_assert(!std::is_const_v<X>,
                      "little_raft: a const member cannot be decoded; remove the const, or write a "
                      "fields() that lists it as bytes.omit(value.member)");
        if constexpr (!std::is_const_v<X>) read_as<encoding_detail::form<X>>(value);
    }

 private:
    using Form = encoding_detail::Form;

    template <Form form, class X>
    void read_as(X& value) {
        if constexpr (encoding_detail::is_packed<X>()) {
            read_packed(std::addressof(value), 1);
        } else if constexpr (form == Form::number) {
            read_flag(value);
        } else if constexpr (form == Form::time) {
            read_time(value);
        } else if constexpr (form == Form::text) {
            const std::size_t size = read_size();
            value.clear();
            value.append(bytes.data(), size);
            bytes.remove_prefix(size);
        } else if constexpr (form == Form::list) {
            read_list(value);
        } else if constexpr (form == Form::array) {
            for (auto& item : value) read(item);
        } else if constexpr (form == Form::optional) {
            bool is_there = false;
            read(is_there);
            value.reset();
            if (is_there) read(value.emplace());
        } else if constexpr (form == Form::variant) {
            read_variant(value, std::make_index_sequence<std::variant_size_v<X>>());
        } else if constexpr (form == Form::members) {
            encoding_detail::with_members(value, *this);
        } else if constexpr (form == Form::fields) {
            static_assert(!encoding_detail::TakesCopy<X, Reader>,
                          "little_raft: fields() must take its value as YourType&, or decoding "
                          "cannot fill it in");
            encoding_detail::call_fields(*this, value);
        } else {
            encoding_detail::refuse_type<X>();
        }
    }

    void read_flag(bool& flag) {
        std::uint8_t byte = 0;
        read(byte);
        good = good && byte <= 1;
        flag = byte == 1;
    }
    void read_packed(auto* items, std::size_t count) {
        if (count == 0 || !has(count * sizeof(*items))) return;
        std::memcpy(static_cast<void*>(items), bytes.data(), count * sizeof(*items));
        bytes.remove_prefix(count * sizeof(*items));
    }

    template <class X>
    void read_time(X& time) {
        typename X::rep count = {};
        read(count);
        time = X(std::chrono::duration<typename X::rep, typename X::period>(count));
    }

    template <class X>
    void read_list(X& items) {
        using Item = typename X::value_type;
        items.clear();
        const std::size_t count = read_size();
        if constexpr (encoding_detail::IsCopiedInBulk<X>) {
            if (!has(std::uint64_t{count} * sizeof(Item))) return;
            items.resize(count);
            read_packed(items.data(), count);
        } else {
            for (std::size_t left = count; left > 0 && good; --left) {
                if constexpr (encoding_detail::is_a<X, std::vector>) make_room(items, count);
                read_item(items);
            }
            good = good && items.size() == count;  // No key is repeated.
        }
    }

    /// The count may be wrong, so it is trusted only in proportion to what has been read.
    template <class X>
    static void make_room(X& items, std::size_t count) {
        constexpr std::size_t at_first = (std::size_t{64} << 10) / sizeof(typename X::value_type);
        if (items.size() == items.capacity())
            items.reserve((std::min)(count, (std::max)(at_first, 8 * items.size())));
    }

    template <class X>
    void read_item(X& items) {
        if constexpr (encoding_detail::is_a<X, std::map>) {
            typename X::key_type key{};
            read(key);
            read(items.try_emplace(items.end(), std::move(key))->second);
        } else if constexpr (encoding_detail::is_a<X, std::set> ||
                             std::is_same_v<X, std::vector<bool>>) {
            typename X::value_type item{};
            read(item);
            items.insert(items.end(), std::move(item));
        } else {
            read(items.emplace_back());
        }
    }

    template <std::size_t... Each>
    void read_variant(auto& value, std::index_sequence<Each...>) {
        std::uint8_t index = 0;
        read(index);
        const bool is_known =
            ((Each == index && (read(value.template emplace<Each>()), true)) || ...);
        good = good && is_known;
    }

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

/// Returns the bytes from which decode() restores the value.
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

/// How the node's Transport and DiskStorage reach this encoding.
template <class X>
struct RaftFieldsCodec {
    /// Calls little_raft::encode().
    static std::string encode(const X& value) { return little_raft::encode(value); }
    /// Calls little_raft::decode().
    static std::optional<X> decode(std::string_view bytes) { return little_raft::decode<X>(bytes); }
};

}  // namespace little_raft

#endif
