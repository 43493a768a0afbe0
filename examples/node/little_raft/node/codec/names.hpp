// The names of types, fields and enumerators. C++20 has no reflection, but g++ and clang++ print a
// function's template arguments in its signature.
#ifndef LITTLE_RAFT_NODE_NAMES_HPP
#define LITTLE_RAFT_NODE_NAMES_HPP

#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "reflection.hpp"

namespace little_raft::node::detail {

/// Returns the name of T as g++ and clang++ print it, without RTTI.
template <class T>
constexpr auto type_name() {
    const std::string_view signature = __PRETTY_FUNCTION__;
    const std::size_t begin = signature.find("T = ") + 4;
    return signature.substr(begin, signature.size() - begin - 1);
}

/// Strips scopes and template arguments, which compilers spell differently. The signatures of
/// stored answers depend on the result.
inline std::string_view short_name(std::string_view name) {
    if (name.ends_with('>')) name = name.substr(0, name.find('<'));
    return name.substr(name.rfind(':') + 1);
}

template <auto... Values>
consteval const char* signature_with_values() {
    return __PRETTY_FUNCTION__;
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
        return std::array<const void*, sizeof...(Fields)>{__builtin_addressof(field)...};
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

template <class T, std::size_t... Field>
consteval const char* signature_with_fields(std::index_sequence<Field...>) {
    constexpr auto addresses = detail::with_fields(Undefined<T>::object.value, ListAddresses());
    return signature_with_values<addresses[Field]...>();
}
#ifdef __clang__
#pragma clang diagnostic pop
#endif

/// Returns the names of a plain struct's fields, or no names if the compiler does not print them.
template <class T>
std::vector<std::string> field_names() {
    constexpr std::size_t count = count_fields<T>();
    return parse_names(signature_with_fields<T>(std::make_index_sequence<count>()), count);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_NAMES_HPP
