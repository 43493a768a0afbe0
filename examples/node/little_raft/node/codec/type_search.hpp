// Whether the codec meets a certain kind of type anywhere within another type.
#ifndef LITTLE_RAFT_NODE_TYPE_SEARCH_HPP
#define LITTLE_RAFT_NODE_TYPE_SEARCH_HPP

#include "codec.hpp"

namespace little_raft::node::detail {

/// Whether `Wanted<Part>::value` holds for T or any part of it. It does not look into a type with
/// its own encoding. `Outer` are the types around T, so that a recursive type ends the search.
template <template <class> class Wanted, class T, class... Outer>
constexpr bool has_part();

template <template <class> class Wanted, class... Outer>
struct SearchParts {
    template <class... Parts>
    auto operator()(const Parts&...) const {
        return std::bool_constant<(has_part<Wanted, Parts, Outer...>() || ...)>();
    }
    template <class... Parts>
    static constexpr bool of_variant(const std::variant<Parts...>*) {
        return (has_part<Wanted, std::remove_const_t<Parts>, Outer...>() || ...);
    }
};

template <template <class> class Wanted, class T, class... Outer>
constexpr bool has_part() {
    using Search = SearchParts<Wanted, T, Outer...>;
    if constexpr ((std::is_same_v<T, Outer> || ...) || WrittenAsIs<T> || codec::EncodesItself<T> ||
                  std::is_empty_v<T>)
        return false;
    else if constexpr (Wanted<T>::value)
        return true;
    else if constexpr (codec::is_a<T, std::optional> || codec::Container<T> ||
                       (codec::Tuple<T> && requires(T & all) { all.size(); }))
        return has_part<Wanted, std::remove_const_t<typename T::value_type>, T, Outer...>();
    else if constexpr (codec::is_a<T, std::variant>)
        return Search::of_variant(static_cast<const T*>(nullptr));
    else if constexpr (codec::Tuple<T>)
        return decltype(std::apply(Search(), std::declval<const T&>()))::value;
    else if constexpr (std::is_aggregate_v<T>)
        return decltype(detail::with_fields(std::declval<const T&>(), Search()))::value;
    else
        return false;
}

template <class T>
struct IsBounded : std::bool_constant<codec::BoundedContainer<T>> {};

template <class T>
constexpr bool has_bounded_container() {
    return has_part<IsBounded, T>();
}

template <class T>
concept HashTable = codec::Container<T> &&
    ((requires { typename T::hasher; }) || (requires(const T& all) { all.bucket_count(); }));
template <class T>
struct IsHashTable : std::bool_constant<HashTable<T>> {};

template <class T>
constexpr bool has_unordered_container() {
    return has_part<IsHashTable, T>();
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_TYPE_SEARCH_HPP
