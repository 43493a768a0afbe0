// Finds the pointers, references, views and iterators in the result of a read. The caller would use
// them in another thread, after later commands have changed or freed what they point to.
#ifndef LITTLE_RAFT_NODE_BORROWED_PARTS_HPP
#define LITTLE_RAFT_NODE_BORROWED_PARTS_HPP

#include <ranges>

#include "type_search.hpp"

namespace little_raft::node::detail {

template <class... Members>
constexpr bool have_defaults(codec::TypeList<Members...>) {
    return (reflection_detail::TakesInitializers<std::array<Members, 1>> && ...);
}

/// Parts shows a reference member as a value, but such a struct cannot be made from defaults.
template <class T>
concept HasReferenceMember =
    (codec::structure_of<T> == codec::Kind::plain_struct) && !std::is_move_assignable_v<T> &&
    !(requires { T{}; }) && detail::have_defaults(codec::PartsInMemory<T>());

template <class T>
concept PointsToData = std::is_pointer_v<T> && !std::is_function_v<std::remove_pointer_t<T>>;

template <class T>
concept PointsElsewhere = PointsToData<T> || std::is_reference_v<T> ||
    codec::is_a<T, std::reference_wrapper> || std::input_iterator<T> || HasReferenceMember<T> ||
    (std::ranges::view<T> && !codec::is_a<T, std::optional>);

template <class T>
struct IsBorrowed : std::bool_constant<PointsElsewhere<std::remove_all_extents_t<T>>> {};

/// It cannot look into a class with private members, a constructor or a base class.
template <class T>
inline constexpr bool has_borrowed_part = has_part<IsBorrowed, T, codec::PartsInMemory>();

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_BORROWED_PARTS_HPP
