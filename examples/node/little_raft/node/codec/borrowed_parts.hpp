// Finds the pointers, references, views and iterators in the result of a read. The caller would use
// them in another thread, after later commands have changed or freed what they point to.
#ifndef LITTLE_RAFT_NODE_BORROWED_PARTS_HPP
#define LITTLE_RAFT_NODE_BORROWED_PARTS_HPP

#include <ranges>
#include <vector>

#include "type_search.hpp"

namespace little_raft::node::detail {

template <class T>
constexpr bool has_constant_addresses() {
    using Fields = std::make_index_sequence<reflection_detail::count_plain_fields<T>()>;
    return !std::string_view(reflection_detail::signature_with_fields<T>(Fields())).empty();
}

/// Parts shows a reference member as a value, but its address is not a constant. Nor is that of a
/// bit-field, so the struct must also have the other two traits that a reference gives it.
template <class T>
concept HasReferenceMember = (codec::structure_of<T> == codec::Kind::plain_struct) &&
                             !std::is_move_assignable_v<T> && !std::is_standard_layout_v<T> &&
                             !detail::has_constant_addresses<T>();

/// With libc++, even a const vector returns such a proxy.
template <class T>
inline constexpr bool is_bit_reference = std::is_class_v<T> &&
                                         (std::is_same_v<T, std::vector<bool>::reference> ||
                                          std::is_same_v<T, std::vector<bool>::const_reference>);

template <class T>
concept PointsToData = std::is_pointer_v<T> && !std::is_function_v<std::remove_pointer_t<T>>;

template <class T>
concept PointsElsewhere = PointsToData<T> || std::is_reference_v<T> ||
                          codec::is_a<T, std::reference_wrapper> || std::input_iterator<T> ||
                          HasReferenceMember<T> ||
                          (std::ranges::view<T> && !codec::is_a<T, std::optional>) ||
                          is_bit_reference<T>;

template <class T>
struct IsBorrowed : std::bool_constant<PointsElsewhere<std::remove_all_extents_t<T>>> {};

/// It cannot look into a class with private members, a constructor or a base class.
template <class T>
inline constexpr bool has_borrowed_part = has_part<IsBorrowed, T, codec::PartsInMemory>();

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_BORROWED_PARTS_HPP
