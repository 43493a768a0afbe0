// Which small values of an enum have a name. g++ and clang++ print a template argument as its
// enumerator if there is one, and otherwise as a number. ShapeBuilder records the result, so that a
// program can notice an enumerator that it lacks, or that has another value.
#ifndef LITTLE_RAFT_NODE_ENUMERATORS_HPP
#define LITTLE_RAFT_NODE_ENUMERATORS_HPP

#include <bit>
#include <cstdint>
#include <type_traits>

#include "names.hpp"

namespace little_raft::node::detail {

/// The values from 0 to below this limit are examined.
inline constexpr std::size_t enumerator_limit = 64;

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

/// A static_cast beyond the range of an enum would be no constant expression.
template <class Enum>
constexpr Enum enum_with_value(std::size_t value) {
    return std::bit_cast<Enum>(static_cast<std::underlying_type_t<Enum>>(value));
}

/// clang++ refuses values beyond the range of an enum without a fixed type. That range ends at a
/// power of two, so halving the values finds it.
template <class Enum, std::size_t... Value>
std::vector<std::string> names_among(std::index_sequence<Value...>) {
    constexpr std::size_t count = sizeof...(Value);
    if constexpr (count == 0 || std::is_same_v<std::underlying_type_t<Enum>, bool>)
        return {};
    else if constexpr (requires { signature_with_values<enum_with_value<Enum>(Value)...>(); })
        return parse_names(signature_with_values<enum_with_value<Enum>(Value)...>(), count);
    else
        return names_among<Enum>(std::make_index_sequence<count / 2>());
}

/// Returns the name of each value up to the last enumerator. A value without one has an empty name.
template <class Enum>
std::vector<std::string> enumerator_names() {
    auto names = names_among<Enum>(std::make_index_sequence<enumerator_limit>());
    while (!names.empty() && names.back().empty()) names.pop_back();
    return names;
}

/// Bit N is set if the value N has an enumerator. 0 also means that the compiler does not tell.
template <class Enum>
std::uint64_t enumerators_of() {
    return named_values(enumerator_names<Enum>());
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ENUMERATORS_HPP
