// Prints the value that a subject's `state` returns.
#pragma once

#include <iterator>
#include <ostream>
#include <sstream>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

// It has a namespace `testing` within its inline one, which must be seen first.
#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// Prints numbers, strings, types with an operator<<, and containers, tuples and optionals of
/// these. Any other value is a question mark.
template <class Value>
void print_value(std::ostream& out, const Value& value) {
    [[maybe_unused]] const char* separator = "";
    [[maybe_unused]] auto print_element = [&](const auto& element) {
        out << separator;
        separator = ", ";
        detail::print_value(out, element);
    };
    if constexpr (std::is_convertible_v<Value, std::string_view>) {
        out << '"' << std::string_view(value) << '"';
    } else if constexpr (std::is_arithmetic_v<Value>) {
        out << +value;
    } else if constexpr (requires { out << value; }) {
        out << value;
    } else if constexpr (std::is_enum_v<Value>) {
        out << +static_cast<std::underlying_type_t<Value>>(value);
    } else if constexpr (requires { std::begin(value) != std::end(value); }) {
        out << '{';
        for (const auto& element : value) print_element(element);
        out << '}';
    } else if constexpr (requires { std::tuple_size<Value>::value, std::get<0>(value); }) {
        out << '(';
        std::apply([&](const auto&... elements) { (print_element(elements), ...); }, value);
        out << ')';
    } else if constexpr (requires { value.has_value(), *value; }) {
        if (value.has_value()) return print_element(*value);
        out << "none";
    } else {
        out << '?';
    }
}

template <class Value>
std::string printed(const Value& value) {
    std::ostringstream out;
    detail::print_value(out, value);
    return out.str();
}

}  // namespace little_raft::testing::detail
