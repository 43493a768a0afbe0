// The names of types, members and enumerators, for the other add-ons and the node. It has no public
// names itself.
//
// C++20 has no reflection, but g++ and clang++ print a function's template arguments in its
// signature. With other compilers, all names are empty.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_NAMES_HPP
#define LITTLE_RAFT_NAMES_HPP

#include <array>
#include <bit>
#include <charconv>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "little_raft_reflection.hpp"

#if defined(__GNUC__) || defined(__clang__)
#define LITTLE_RAFT_SIGNATURE __PRETTY_FUNCTION__
#else
#define LITTLE_RAFT_SIGNATURE ""
#endif

namespace little_raft::reflection_detail {

/// Returns the name of T as g++ and clang++ print it, without RTTI.
template <class T>
constexpr auto type_name() {
    const std::string_view signature = LITTLE_RAFT_SIGNATURE;
    if (signature.find("T = ") == signature.npos) return std::string_view();
    const std::size_t begin = signature.find("T = ") + 4;
    return signature.substr(begin, signature.size() - begin - 1);
}

template <auto... Values>
consteval const char* signature_with_values() {
    return LITTLE_RAFT_SIGNATURE;
}

/// Returns the identifier in which a printed value ends, such as `red7` for `Colour::red7`, or
/// `balance` for `(& object.Account::balance)`. It is empty for a number, such as `(Colour)7`.
inline std::string_view final_identifier(std::string_view value) {
    value = value.substr(0, value.find_last_not_of(')') + 1);
    value.remove_prefix(value.find_last_of(":.) ") + 1);
    return value.find_first_of("-0123456789") == 0 ? std::string_view() : value;
}

/// Returns the final identifier of each value in a signature_with_values(), or no names at all if
/// the signature does not have `count` values.
inline std::vector<std::string> parse_names(std::string_view signature, std::size_t count) {
    constexpr std::string_view label = "Values = ", opening = "<({", closing = ">)}";
    const std::size_t label_at = signature.find(label);
    if (label_at == signature.npos) return {};
    std::vector<std::string> names;
    std::size_t begin = label_at + label.size() + 1;
    int depth = 1;
    for (std::size_t at = begin; at < signature.size() && depth > 0; ++at) {
        if (opening.find(signature[at]) != opening.npos) ++depth;
        if (closing.find(signature[at]) != closing.npos) --depth;
        if (depth > 1 || (depth == 1 && signature[at] != ',')) continue;
        names.emplace_back(final_identifier(signature.substr(begin, at - begin)));
        begin = at + 1;
    }
    if (names.size() != count) names.clear();
    return names;
}

struct ListAddresses {
    template <class... Fields>
    constexpr auto operator()(const Fields&... field) const {
        return std::array<const void*, sizeof...(Fields)>{
            const_cast<const std::remove_cv_t<Fields>*>(std::addressof(field))...};
    }
};

#ifdef __clang__
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wundefined-internal"
#pragma clang diagnostic ignored "-Wundefined-internal-type"
#pragma clang diagnostic ignored "-Wundefined-var-template"
#endif
/// The object is never defined, because only the compiler uses the addresses of its fields.
template <class T>
struct Undefined {
    T value;
    static const Undefined object;
};

template <class T, std::size_t count>
consteval std::array<const void*, count> addresses_of_fields() {
    return reflection_detail::with_fields(Undefined<T>::object.value, ListAddresses(),
                                          FieldCount<count>());
}

/// A bit-field has no address, so a struct that has one gets no names.
template <class T, std::size_t... Field>
consteval const char* signature_with_fields(std::index_sequence<Field...>) {
    constexpr std::size_t count = sizeof...(Field);
    if constexpr (requires { signature_with_values<addresses_of_fields<T, count>()[Field]...>(); })
        return signature_with_values<addresses_of_fields<T, count>()[Field]...>();
    else
        return "";
}
#ifdef __clang__
#pragma clang diagnostic pop
#endif

/// Returns the names of a plain struct's fields, or no names if the compiler does not print them.
template <class T, std::size_t count = count_fields<T>()>
std::vector<std::string> field_names() {
    return parse_names(signature_with_fields<T>(std::make_index_sequence<count>()), count);
}

/// The values from 0 to below this limit are stored as bits, and by their positions.
inline constexpr std::size_t enumerator_limit = 64;

/// A static_cast beyond the range of an enum would be no constant expression.
template <class Enum>
constexpr Enum enum_with_value(std::size_t value) {
    return std::bit_cast<Enum>(static_cast<std::underlying_type_t<Enum>>(value));
}

/// C++20 cannot list enumerators, so the compiler is asked to print each value in this range. It
/// prints an enumerator by its name, and another value as a number.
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
        if (std::cmp_equal(reflection_detail::number_of(enum_with_value<Enum>(bits)), limit))
            return limit;
    if constexpr (limit != 0) return clamp_to_range<Enum, limit / 2>();
    return 0;
}

/// This runs for over a thousand values of each enum. With `auto` parameters, or with a call of
/// std::bit_cast for each value, it would take several times as long to compile.
template <class Enum, Enum... Values>
consteval const char* signature_with_enumerators() {
    return LITTLE_RAFT_SIGNATURE;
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

/// This is a stored format. First comes the name of each value below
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

/// No enumerators are stored for an enum of bool.
template <class Enum>
inline constexpr bool is_boolean_enum = std::is_same_v<std::underlying_type_t<Enum>, bool>;

template <class Enum>
std::vector<std::string> stored_enumerator_names() {
    if (is_boolean_enum<Enum>) return {};
    return stored_names_of(examined_enumerators<Enum>());
}

/// Reverses stored_names_of(). In any other list, a name gets its position.
inline Enumerators parse_stored_names(const std::vector<std::string>& names) {
    Enumerators found;
    for (int position = 0; const std::string& name : names) {
        int value = position++;
        const std::size_t sign = name.rfind('=');
        const bool has_value =
            sign != name.npos &&
            std::from_chars(name.data() + sign + 1, name.data() + name.size(), value).ec ==
                std::errc();
        if (!name.empty()) found.emplace(value, has_value ? name.substr(0, sign) : name);
    }
    return found;
}

}  // namespace little_raft::reflection_detail

#undef LITTLE_RAFT_SIGNATURE
#endif  // LITTLE_RAFT_NAMES_HPP
