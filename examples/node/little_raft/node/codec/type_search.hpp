// Whether a certain kind of type occurs anywhere within another type.
#ifndef LITTLE_RAFT_NODE_TYPE_SEARCH_HPP
#define LITTLE_RAFT_NODE_TYPE_SEARCH_HPP

#include "codec.hpp"

namespace little_raft::node::detail {

/// Whether `Wanted<Part>::value` holds for T or for a part of it at any depth. `Outer` are the
/// types around T, so that a recursive type ends the search.
template <template <class> class Wanted, class T, template <class> class PartsOf = codec::Parts,
          class... Outer>
constexpr bool has_part() {
    if constexpr ((std::is_same_v<T, Outer> || ...))
        return false;
    else if constexpr (Wanted<T>::value)
        return true;
    else
        return []<class... Part>(codec::TypeList<Part...>) {
            return (has_part<Wanted, Part, PartsOf, T, Outer...>() || ...);
        }(PartsOf<T>());
}

template <class T>
struct IsBounded : std::bool_constant<codec::BoundedContainer<T>> {};

template <class T>
constexpr bool has_bounded_container() {
    return has_part<IsBounded, T>();
}

template <class T>
concept HashTable = (codec::kind_of<T> == codec::Kind::container) &&
                    ((requires { typename T::hasher; }) ||
                     (requires(const T& all) { all.bucket_count(); }) ||
                     has_further_hashed_index<T>);
template <class T>
struct IsHashTable : std::bool_constant<HashTable<T>> {};

template <class T>
constexpr bool has_unordered_container() {
    return has_part<IsHashTable, T>();
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_TYPE_SEARCH_HPP
