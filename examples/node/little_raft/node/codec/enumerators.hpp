// Which values of an enum have a name. ShapeBuilder records the result, so that a program can
// notice an enumerator that it lacks, or that has another value.
#ifndef LITTLE_RAFT_NODE_ENUMERATORS_HPP
#define LITTLE_RAFT_NODE_ENUMERATORS_HPP

#include <charconv>
#include <cstdint>
#include <map>
#include <span>

#include "reflection.hpp"

namespace little_raft::node::detail {

/// Bit N is set if the value N has a name.
inline std::uint64_t named_values(const std::vector<std::string>& names) {
    std::uint64_t named = 0;
    for (std::size_t value = 0; value < names.size(); ++value)
        if (!names[value].empty()) named |= std::uint64_t{1} << value;
    return named;
}

/// Bit N is set if the value N has an enumerator. 0 also means that the compiler does not tell.
template <class Enum>
std::uint64_t enumerators_of() {
    return named_values(enumerator_names<Enum>());
}

/// C++20 cannot list enumerators, so the compiler is asked for the name of each value in this
/// range.
inline constexpr int examined_min = -128, examined_max = 1023;

/// Names by their values.
using Enumerators = std::map<int, std::string>;

/// A char counts as unsigned, because its sign differs between processors.
template <class Enum>
constexpr auto number_of(Enum value) {
    using Number = std::underlying_type_t<Enum>;
    return +static_cast<std::conditional_t<std::is_same_v<Number, char>, unsigned char, Number>>(
        value);
}

/// Halves `limit` until the enum can have that value. The range of an enum ends at a power of two.
template <class Enum, int limit>
consteval int clamp_to_range() {
    constexpr auto bits = static_cast<std::size_t>(limit);
    if constexpr (requires { signature_with_values<enum_with_value<Enum>(bits)>(); })
        if (std::cmp_equal(detail::number_of(enum_with_value<Enum>(bits)), limit)) return limit;
    if constexpr (limit != 0) return clamp_to_range<Enum, limit / 2>();
    return 0;
}

template <class Enum, std::size_t first, std::size_t... Offset>
consteval const char* signature_from(std::index_sequence<Offset...>) {
    using Number = std::underlying_type_t<Enum>;
    // This cast compiles much faster, but only an enum with a fixed type allows it for any value.
    if constexpr (requires { Enum{Number()}; })
        return signature_with_values<static_cast<Enum>(static_cast<Number>(first + Offset))...>();
    else
        return signature_with_values<enum_with_value<Enum>(first + Offset)...>();
}

inline Enumerators parse_enumerators(std::string_view signature, int first, std::size_t count) {
    Enumerators found;
    for (std::string& name : parse_names(signature, count)) {
        if (!name.empty()) found.emplace(first, std::move(name));
        ++first;
    }
    return found;
}

/// Returns the enumerators from examined_min to examined_max. The result is never destroyed,
/// because another thread may read it while the process exits.
template <class Enum>
const Enumerators& examined_enumerators() {
    constexpr int first = clamp_to_range<Enum, examined_min>();
    constexpr std::size_t count = clamp_to_range<Enum, examined_max>() - first + 1;
    static const auto* const found = new Enumerators(parse_enumerators(
        signature_from<Enum, static_cast<std::size_t>(first)>(std::make_index_sequence<count>()),
        first, count));
    return *found;
}

/// Returns the ShapePart::inner_names of an enum. First comes the name of each value below
/// enumerator_limit, and then "name=value" for each other enumerator, which release 0.8.0 ignores.
template <class Enum>
std::vector<std::string> stored_enumerator_names() {
    std::vector<std::string> names = enumerator_names<Enum>();
    for (const auto& [value, name] : examined_enumerators<Enum>())
        if (value < 0 || std::cmp_greater_equal(value, enumerator_limit))
            names.push_back(name + '=' + std::to_string(value));
    return names;
}

/// Reverses stored_enumerator_names().
inline Enumerators parse_stored_enumerators(std::span<const std::string> names) {
    Enumerators found;
    for (int position = 0; const std::string& name : names) {
        int value = position++;
        const std::size_t sign = name.find('=');
        if (sign != name.npos) std::from_chars(&name[sign + 1], name.data() + name.size(), value);
        if (!name.empty()) found.emplace(value, name.substr(0, sign));
    }
    return found;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ENUMERATORS_HPP
