// Lets Transport and DiskStorage carry types that were written for little_raft_encoding.hpp, with a
// function fields(). They use that function only for a type that the node's own codec cannot
// encode, because every other type already has a format on the wire and on disk, which must not
// change.
#ifndef LITTLE_RAFT_NODE_LISTED_FIELDS_HPP
#define LITTLE_RAFT_NODE_LISTED_FIELDS_HPP

#include "codec.hpp"

namespace little_raft {

/// Defined in little_raft_encoding.hpp. The node does not include that file, because both have a
/// Writer and a Reader, which would clash in a program that uses both namespaces.
template <class T>
struct RaftFieldsCodec;

namespace node::detail {

/// Whether codec::put compiles for a type; the cases are in the same order as there. Outer are the
/// types that contain it, which ends the search in a recursive type.
template <class... Outer>
struct Encodable {
    template <class T>
    static constexpr bool check() {
        using codec::is_a;
        using Inner = Encodable<T, Outer...>;
        if constexpr (WrittenAsIs<T> || codec::EncodesItself<T> || codec::Scalar<T> ||
                      is_a<T, std::chrono::duration> || is_a<T, std::chrono::time_point> ||
                      (std::is_same_v<T, Outer> || ...))
            return true;
        else if constexpr (is_a<T, std::variant>)
            return Inner::check_alternatives(static_cast<T*>(nullptr));
        else if constexpr (is_a<T, std::optional> || codec::Container<T> ||
                           (codec::Tuple<T> && requires(T array) { array.size(); }))
            return Inner::template check_all<typename T::value_type>();
        else if constexpr (codec::Tuple<T>)
            return decltype(std::apply(Inner(), std::declval<T&>()))::value;
        else if constexpr (is_reflectable<T>())
            return decltype(detail::with_fields(std::declval<T&>(), Inner()))::value;
        else
            return std::is_aggregate_v<T> && std::is_empty_v<T>;
    }

    template <class... Parts>
    static constexpr bool check_all() {
        return (check<std::remove_const_t<Parts>>() && ...);
    }
    template <class... Alternatives>
    static constexpr bool check_alternatives(std::variant<Alternatives...>*) {
        return check_all<Alternatives...>();
    }
    template <class... Parts>
    auto operator()(Parts&...) const {
        return std::bool_constant<check_all<Parts...>()>();
    }
};

/// Without little_raft_encoding.hpp this is false, and the node's codec reports what the type
/// lacks.
template <class T>
concept UsesListedFields = !Encodable<>::check<T>() && requires {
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
