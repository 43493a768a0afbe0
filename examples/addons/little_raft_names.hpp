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

/// An enumerator is printed by its name, and another value as a number. The values from 0 to below
/// this limit are examined.
inline constexpr std::size_t enumerator_limit = 64;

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

}  // namespace little_raft::reflection_detail

#undef LITTLE_RAFT_SIGNATURE
#endif  // LITTLE_RAFT_NAMES_HPP
