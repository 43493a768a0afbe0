// Which small values of an enum have a name. ShapeBuilder records the result, so that a program can
// notice an enumerator that it lacks, or that has another value.
#ifndef LITTLE_RAFT_NODE_ENUMERATORS_HPP
#define LITTLE_RAFT_NODE_ENUMERATORS_HPP

#include <cstdint>

#include "reflection.hpp"

namespace little_raft::node::detail {

/// Bit N is set if the value N has a name.
inline std::uint64_t named_values(const std::vector<std::string>& names) {
    std::uint64_t named = 0;
    for (std::size_t value = 0; value < names.size(); ++value)
        if (!names[value].empty()) named |= std::uint64_t{1} << value;
    return named;
}

/// Bit N is set if value N of the signature is a name. Returns 0 for an unexpected signature.
inline std::uint64_t parse_enumerators(std::string_view signature) {
    return named_values(parse_names(signature, enumerator_limit));
}

/// Bit N is set if the value N has an enumerator. 0 also means that the compiler does not tell.
template <class Enum>
std::uint64_t enumerators_of() {
    return named_values(enumerator_names<Enum>());
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ENUMERATORS_HPP
