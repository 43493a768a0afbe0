// The codec saves only a container's items, so any other state of its class would be lost. This
// file refuses, at compile time, every container that is not known to have no such state.
#ifndef LITTLE_RAFT_NODE_CONTAINER_CHECK_HPP
#define LITTLE_RAFT_NODE_CONTAINER_CHECK_HPP

#include <algorithm>
#include <deque>
#include <list>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "holds_only_elements.hpp"
#include "multi_index.hpp"

namespace little_raft::node::detail {

template <template <class...> class Standard, class... Arguments>
constexpr std::size_t size_as(const Standard<Arguments...>*) {
    return sizeof(Standard<Arguments...>);
}

template <class T, template <class...> class Standard>
constexpr std::size_t size_of_base() {
    if constexpr (requires(const T* value) { detail::size_as<Standard>(value); })
        return detail::size_as<Standard>(static_cast<const T*>(nullptr));
    else
        return 0;
}

template <class T, template <class...> class... Standard>
inline constexpr std::size_t size_of_any_base = std::max({size_of_base<T, Standard>()...});

/// The size of the standard container that T is or publicly derives from, or else 0.
template <class T>
inline constexpr std::size_t size_of_public_container =
    size_of_any_base<T, std::basic_string, std::vector, std::deque, std::list, std::set,
                     std::multiset, std::map, std::multimap, std::unordered_set,
                     std::unordered_multiset, std::unordered_map, std::unordered_multimap>;

template <class Owner>
std::type_identity<Owner> owner_of(void (Owner::*)() noexcept) {
    return {};
}

template <class T, class Base>
constexpr std::size_t size_if_base() {
    if constexpr (std::is_base_of_v<Base, T>)
        return sizeof(Base);
    else
        return 0;
}

template <class T, class... Base>
inline constexpr std::size_t size_among = std::max({size_if_base<T, Base>()...});

/// The size of a base, public or not, that is a standard container with default arguments.
template <class T, class Item = typename T::value_type>
inline constexpr std::size_t size_of_default_container =
    size_among<T, std::basic_string<Item>, std::vector<Item>, std::deque<Item>, std::list<Item>,
               std::set<Item>, std::multiset<Item>, std::unordered_set<Item>,
               std::unordered_multiset<Item>>;
template <class T, class Key, class Value>
inline constexpr std::size_t size_of_default_container<T, std::pair<const Key, Value>> =
    size_among<T, std::map<Key, Value>, std::multimap<Key, Value>, std::unordered_map<Key, Value>,
               std::unordered_multimap<Key, Value>>;

/// A private base with other arguments shows only in a member that T has made public by `using`.
template <class T>
constexpr std::size_t size_of_standard_container() {
    constexpr std::size_t found =
        std::max(size_of_public_container<T>, size_of_default_container<T>);
    if constexpr (found == 0 && requires { detail::owner_of(&T::clear); })
        return size_of_public_container<typename decltype(detail::owner_of(&T::clear))::type>;
    else
        return found;
}

/// The names stand in for the templates, whose headers the node does not need.
template <class T>
constexpr bool is_of_known_library() {
    constexpr std::string_view name = type_name<T>();
    return name.starts_with("std::") || name.starts_with("boost::container::") ||
           name.starts_with("boost::circular_buffer<") ||
           name.starts_with("boost::circular_buffer_space_optimized<");
}

/// The size of the known container that T is or derives from, or else 0.
template <class T>
constexpr std::size_t size_of_known_container() {
    if constexpr (node_holds_only_elements<T> || is_of_known_library<T>()) {
        return sizeof(T);
    } else if constexpr (size_of_standard_container<T>() != 0) {
        return size_of_standard_container<T>();
    } else if constexpr (requires { detail::owner_of(&T::clear); }) {
        // A declared base does not count, because a member can hide in its tail padding. A larger T
        // may still add nothing, because small_vector inherits `clear` from a smaller class.
        using Owner = typename decltype(detail::owner_of(&T::clear))::type;
        return is_of_known_library<Owner>() && sizeof(Owner) == sizeof(T) ? sizeof(T) : 0;
    } else {
        return 0;
    }
}

/// A container that is read back gets a default comparator and hash function, unless it is a member
/// that is read in place.
template <class T>
constexpr bool has_stateful_functions() {
    if constexpr (requires { typename T::key_compare; })
        return !std::is_empty_v<typename T::key_compare>;
    else if constexpr (requires { typename std::pair<typename T::hasher, typename T::key_equal>; })
        return !std::is_empty_v<typename T::hasher> || !std::is_empty_v<typename T::key_equal>;
    else
        return false;
}

/// A private base shows only in a member that T has made public by `using`.
template <class T>
constexpr bool has_base_with_stateful_functions() {
    if constexpr (requires { detail::owner_of(&T::clear); })
        return has_stateful_functions<typename decltype(detail::owner_of(&T::clear))::type>();
    else
        return false;
}

template <class T>
constexpr void require_plain_container() {
    constexpr std::size_t base = size_of_known_container<T>();
    constexpr bool is_own_item = std::is_same_v<typename T::value_type, T>;
    static_assert(base == 0 || base == sizeof(T),
                  "little_raft: this type adds members to a container, and they would not be "
                  "saved. Make the container a member, or give the type encode and decode");
    static_assert(base != 0 || !is_own_item,
                  "little_raft: this type is its own value_type, as a JSON value is. Give it a "
                  "NodeCodec");
    static_assert(!has_second_order<T>,
                  "little_raft: only the order of this container's first index would be saved. "
                  "Make each other index unique, for example with a composite_key that ends with "
                  "an id, and neither sequenced nor random_access");
    static_assert(base != 0 || is_own_item || has_second_order<T>,
                  "little_raft: only the elements of this container would be saved. If they are "
                  "its whole state, specialize little_raft::node_holds_only_elements as true for "
                  "it. Otherwise give it a NodeCodec");
    static_assert(!has_stateful_functions<T>() && !has_base_with_stateful_functions<T>(),
                  "little_raft: this container's comparator or hash function has state, which "
                  "would not be saved. Use a function object without data members");
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CONTAINER_CHECK_HPP
