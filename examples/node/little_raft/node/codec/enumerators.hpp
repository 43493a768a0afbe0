// Which values of an enum have a name. ShapeBuilder records the result, so that a program can
// notice an enumerator that it lacks, or that has another value.
#ifndef LITTLE_RAFT_NODE_ENUMERATORS_HPP
#define LITTLE_RAFT_NODE_ENUMERATORS_HPP

#include <bit>
#include <charconv>
#include <cstdint>
#include <map>
#include <span>

#include "reflection.hpp"

namespace little_raft::node::detail {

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

/// This runs for over a thousand values of each enum. With `auto` parameters, or with a call of
/// std::bit_cast for each value, it would take several times as long to compile.
template <class Enum, Enum... Values>
consteval const char* signature_with_enumerators() {
    return __PRETTY_FUNCTION__;
}
template <class Enum, class Number, Number... numbers>
consteval const char* signature_with_numbers(std::integer_sequence<Number, numbers...>) {
    return signature_with_enumerators<Enum, __builtin_bit_cast(Enum, numbers)...>();
}
/// Enums with the same underlying type share this list.
template <class Number, int first, int... offsets>
std::integer_sequence<Number, static_cast<Number>(first + offsets)...> numbers_from(
    std::integer_sequence<int, offsets...>);

inline Enumerators parse_enumerators(std::string_view signature, int first, std::size_t count) {
    Enumerators found;
    for (std::string& name : parse_names(signature, count)) {
        if (!name.empty()) found.emplace(first, std::move(name));
        ++first;
    }
    return found;
}

/// The result is never destroyed, because another thread may read it while the process exits.
inline const Enumerators& keep_enumerators(const char* signature, int first, std::size_t count) {
    return *new Enumerators(parse_enumerators(signature, first, count));
}

/// Returns the enumerators from examined_min to examined_max.
template <class Enum>
const Enumerators& examined_enumerators() {
    constexpr int first = clamp_to_range<Enum, examined_min>();
    constexpr int count = clamp_to_range<Enum, examined_max>() - first + 1;
    using Numbers = decltype(numbers_from<std::underlying_type_t<Enum>, first>(
        std::make_integer_sequence<int, count>()));
    static const Enumerators& found =
        keep_enumerators(signature_with_numbers<Enum>(Numbers()), first, count);
    return found;
}

inline bool has_bit(int value) { return 0 <= value && std::cmp_less(value, enumerator_limit); }

/// Bit N is set if the value N has an enumerator. 0 also means that the compiler does not tell.
inline std::uint64_t bits_of(const Enumerators& all) {
    std::uint64_t bits = 0;
    for (const auto& [value, name] : all)
        if (has_bit(value)) bits |= std::uint64_t{1} << value;
    return bits;
}

/// Returns the ShapePart::inner_names of an enum. First comes the name of each value below
/// enumerator_limit, and then "name=value" for each other enumerator, which release 0.8.0 ignores.
inline std::vector<std::string> stored_names_of(const Enumerators& all) {
    std::vector<std::string> names(static_cast<std::size_t>(std::bit_width(bits_of(all))));
    for (const auto& [value, name] : all)
        if (has_bit(value))
            names[static_cast<std::size_t>(value)] = name;
        else
            names.push_back(name + '=' + std::to_string(value));
    return names;
}

/// Stored shapes have no enumerators for an enum of bool.
template <class Enum>
inline constexpr bool is_boolean_enum = std::is_same_v<std::underlying_type_t<Enum>, bool>;

template <class Enum>
std::uint64_t enumerators_of() {
    return is_boolean_enum<Enum> ? 0 : bits_of(examined_enumerators<Enum>());
}
template <class Enum>
std::vector<std::string> stored_enumerator_names() {
    if (is_boolean_enum<Enum>) return {};
    return stored_names_of(examined_enumerators<Enum>());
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
