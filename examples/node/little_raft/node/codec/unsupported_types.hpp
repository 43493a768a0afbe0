// Refuses a type that the codec cannot store, at compile time and with the remedy for its case.
#ifndef LITTLE_RAFT_NODE_UNSUPPORTED_TYPES_HPP
#define LITTLE_RAFT_NODE_UNSUPPORTED_TYPES_HPP

#include "kind.hpp"

namespace little_raft::node::detail::codec {

/// The deduced return type makes the compiler report this error before those of the caller.
template <class T>
auto refuse_unsupported() {
    constexpr bool never = kind_of<T> != Kind::unsupported;
    if constexpr (std::is_class_v<T> && type_name<T>().starts_with("std::"))
        static_assert(never,
                      "little_raft: this standard type cannot be stored. Use a std::deque for a "
                      "queue or stack, a std::multiset for a priority_queue, a std::array<bool, N> "
                      "for a bitset, and a std::string for a string_view. Wrap any other in a "
                      "class of your own that has encode and decode");
    else if constexpr (!std::is_array_v<T> && (!std::is_aggregate_v<T> || std::is_union_v<T>))
        static_assert(never,
                      "little_raft: this type is not a plain struct, so it needs encode and "
                      "decode, as members or in a NodeCodec");
    else if constexpr (!std::is_array_v<T> && HasOpaqueBase<T>)
        static_assert(never,
                      "little_raft: a struct with a base class cannot be stored. Make the base a "
                      "member, or give the struct encode and decode");
    else if constexpr (std::is_array_v<T> ||
                       (count_plain_fields<T>() > 0 && count_fields<T>() > count_plain_fields<T>()))
        static_assert(never, "little_raft: a C array cannot be stored; use a std::array");
    else if constexpr (count_fields<T>() > reflection_detail::fields_max)
        static_assert(never,
                      "little_raft: a struct has more than 24 members; group some of them into a "
                      "nested struct");
    else
        static_assert(never,
                      "little_raft: a member of this struct has no default value, or is a "
                      "reference or an anonymous union");
}

/// The compiler names the fields by their addresses, which a bit-field does not have.
template <class T, std::size_t count = count_plain_fields<T>()>
inline constexpr bool has_bit_field =
    *reflection_detail::signature_with_fields<T>(std::make_index_sequence<count>()) == '\0';
template <class T>
inline constexpr bool has_bit_field<T, 0> = false;

}  // namespace little_raft::node::detail::codec

#endif  // LITTLE_RAFT_NODE_UNSUPPORTED_TYPES_HPP
