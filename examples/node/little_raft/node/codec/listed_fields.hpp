// Lets Transport and DiskStorage carry types that were written for little_raft_encoding.hpp, with a
// function fields(). They use that function only for a type that the node's own codec cannot
// encode, because every other type already has a format on the wire and on disk, which must not
// change.
#ifndef LITTLE_RAFT_NODE_LISTED_FIELDS_HPP
#define LITTLE_RAFT_NODE_LISTED_FIELDS_HPP

#include "type_search.hpp"

namespace little_raft {

/// Defined in little_raft_encoding.hpp. The node does not include that file, because both have a
/// Writer and a Reader, which would clash in a program that uses both namespaces.
template <class T>
struct RaftFieldsCodec;

namespace node::detail {

/// Safety: this set of types must not shrink when the codec learns a type, such as std::expected,
/// because that would change the format of a type that contains it.
template <class T>
struct NeedsListedFields : std::bool_constant<codec::kind_of<T> == codec::Kind::unsupported ||
                                              (codec::Expected<T> && !codec::EncodesItself<T>)> {};
template <class T>
requires(codec::kind_of<T> == codec::Kind::plain_struct &&
         !std::is_empty_v<T>) struct NeedsListedFields<T> : std::bool_constant<HasOpaqueBase<T>> {
};

/// Without little_raft_encoding.hpp this is false, and the node's codec reports what the type
/// lacks.
template <class T>
concept UsesListedFields = has_part<NeedsListedFields, T>() && requires {
    sizeof(RaftFieldsCodec<T>);
};

/// Returns the value itself, or else its listed fields as a string.
template <class T>
decltype(auto) to_encodable(const T& value) {
    if constexpr (UsesListedFields<T>)
        return RaftFieldsCodec<T>::encode(value);
    else
        return value;
}

/// Reads what codec::put has written for to_encodable(value).
template <class T>
void take_encodable(Reader& in, T& value) {
    if constexpr (!UsesListedFields<T>)
        codec::take(in, value, 0);
    else if (std::optional<T> decoded = RaftFieldsCodec<T>::decode(in.bytes()))
        value = std::move(*decoded);
    else
        in.refuse();
}

/// Reverses to_bytes(to_encodable(value)).
template <class T>
std::optional<T> from_encodable_bytes(std::string_view bytes) {
    if constexpr (UsesListedFields<T>) {
        const std::optional<std::string> listed = from_bytes<std::string>(bytes);
        return listed ? RaftFieldsCodec<T>::decode(*listed) : std::nullopt;
    } else {
        return from_bytes<T>(bytes);
    }
}

}  // namespace node::detail

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_LISTED_FIELDS_HPP
