// A boost::multi_index_container is saved in the order of its first index. Loading it restores
// another index only if the elements alone decide that order.
#ifndef LITTLE_RAFT_NODE_MULTI_INDEX_HPP
#define LITTLE_RAFT_NODE_MULTI_INDEX_HPP

#include "reflection.hpp"

namespace little_raft::node::detail {

/// The names of the indexes' classes stand in for the classes, whose headers the node does not
/// need.
template <class T>
constexpr bool has_further_index([[maybe_unused]] std::string_view index_class) {
    if constexpr (requires {
                      typename T::index_type_list;
                      typename T::template nth_index<0>;
                  }) {
        const auto count_in = [index_class](std::string_view name) {
            int count = 0;
            for (std::size_t at = 0; (at = name.find(index_class, at)) != name.npos; ++at) ++count;
            return count;
        };
        return count_in(type_name<typename T::index_type_list>()) >
               count_in(type_name<typename T::template nth_index<0>::type>());
    } else {
        return false;
    }
}

/// Whether the order of an index other than the first depends on the order of past insertions.
template <class T>
inline constexpr bool has_second_order =
    has_further_index<T>("::sequenced_index<") || has_further_index<T>("::random_access_index<") ||
    has_further_index<T>("::ordered_non_unique_tag");

template <class T>
inline constexpr bool has_further_hashed_index = has_further_index<T>("::hashed_index<");

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_MULTI_INDEX_HPP
