// Which values of an enum have a name. ShapeBuilder records the result, so that a program can
// notice an enumerator that it lacks, or that has another value.
#ifndef LITTLE_RAFT_NODE_ENUMERATORS_HPP
#define LITTLE_RAFT_NODE_ENUMERATORS_HPP

#include "reflection.hpp"

namespace little_raft::node::detail {

using reflection_detail::enumerator_limit;
using reflection_detail::Enumerators;
using reflection_detail::examined_enumerators;
using reflection_detail::examined_max;
using reflection_detail::examined_min;
using reflection_detail::number_of;
using reflection_detail::parse_stored_names;
using reflection_detail::stored_enumerator_names;

/// Bit N is set if the value N has an enumerator. 0 also means that the compiler does not tell.
template <class Enum>
std::uint64_t enumerators_of() {
    if (reflection_detail::is_boolean_enum<Enum>) return 0;
    return reflection_detail::bits_of(examined_enumerators<Enum>());
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ENUMERATORS_HPP
