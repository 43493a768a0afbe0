// Prints states, transitions and answers for reports.
#pragma once

#include <iterator>
#include <ostream>
#include <sstream>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "alternatives.hpp"
#include "fields.hpp"

namespace little_raft::testing::detail {

using namespace value_detail;

/// Values that are unsafe to print: a pointer may dangle and differs from run to run, and a
/// character array may not be null-terminated.
template <class Value>
concept PointerOrArray = std::is_pointer_v<std::decay_t<Value>> || std::is_null_pointer_v<Value> ||
    requires(const Value& value, typename Value::element_type* element) {
    element = value.get();
};

template <class... Types>
const std::variant<Types...>& as_variant(const std::variant<Types...>& value) {
    return value;
}

namespace own_streaming {
/// Only an operator<< for exactly the value's type is a better match than this overload.
template <class Value>
void operator<<(std::ostream&, const Value&) = delete;

/// The braces exclude an operator<< that is a template over the stream, such as a serializer's.
template <class Value>
concept Exists = requires(std::ostream& out, const Value& value) {
    operator<<({out}, value);
};
}  // namespace own_streaming

template <class Value>
concept HasOwnStreaming = (compiler_name_of<Value>().find('<') == std::string_view::npos) &&
                          (compiler_name_of<Value>().starts_with("std::") ||
                           own_streaming::Exists<Value>);

/// A concept stops at the first false operand, so an excluded operator<< is never instantiated.
template <class Value, bool is_unasked>
concept MayStream = (!is_unasked || HasOwnStreaming<Value>)&&requires(std::ostream& out,
                                                                      const Value& value) {
    out << value;
};

/// Requires real iterators, because a time interval may also have a `begin` and an `end`.
template <class Value>
concept Iterable = requires(const Value& value, decltype(std::begin(value)) place) {
    place != std::end(value);
    *place;
    ++place;
};

/// std::get<0> of an empty tuple is a compile error, even in a requirement.
template <class Value>
concept TupleLike = (std::tuple_size<Value>::value > 0) && requires(const Value& value) {
    std::get<0>(value);
};

/// A JSON number is a range of itself, so printing its elements would never end.
template <class Value>
concept RangeOfItself = requires(const Value& value) {
    requires std::is_same_v<std::remove_cvref_t<decltype(*std::begin(value))>, Value>;
};

/// A zero byte would cut off a report that is printed as a C string.
inline void print_quoted(std::ostream& out, std::string_view text) {
    out << '"';
    for (const char& letter : text) out << (letter == 0 ? "\\0" : std::string_view(&letter, 1));
    out << '"';
}

/// Prints numbers, strings, times, types with an operator<<, and plain structs, containers, tuples,
/// variants and optionals of these. Any other value is a question mark.
///
/// `is_unasked` means that the user did not choose the value for printing, as with the members of a
/// struct. Pointers are then not followed, and the operator<< of a template is not used, because
/// its body may fail to compile for these arguments.
template <bool is_unasked, class Value>
void print_value(std::ostream& out, const Value& value) {
    constexpr bool opens_unasked = is_unasked || IsOrExtendsVariant<Value>;
    [[maybe_unused]] const char* separator = "";
    [[maybe_unused]] auto print_element = [&](const auto& element) {
        out << separator;
        separator = ", ";
        detail::print_value<opens_unasked>(out, element);
    };
    if constexpr (is_unasked && PointerOrArray<Value>) {
        out << '?';
    } else if constexpr (std::is_convertible_v<const Value&, std::string_view>) {
        print_quoted(out, std::string_view(value));
    } else if constexpr (std::is_arithmetic_v<Value> && requires { out << +value; }) {
        out << +value;
    } else if constexpr (MayStream<Value, is_unasked>) {
        out << value;
    } else if constexpr (std::is_enum_v<Value>) {
        print_element(static_cast<std::underlying_type_t<Value>>(value));
    } else if constexpr (requires { value.time_since_epoch().count(); }) {
        print_element(value.time_since_epoch());
    } else if constexpr (requires {
                             typename Value::period;
                             value.count();
                         }) {
        print_element(value.count());
    } else if constexpr (IsOrExtendsVariant<Value>) {
        const auto& variant = detail::as_variant(value);
        if (variant.valueless_by_exception()) return void(out << '?');
        out << detail::name_of_held(variant) << ' ';
        std::visit(print_element, variant);
    } else if constexpr (is_unasked && RangeOfItself<Value>) {
        out << '?';
    } else if constexpr (Iterable<Value>) {
        out << '{';
        for (const auto& element : value) print_element(element);
        out << '}';
    } else if constexpr (TupleLike<Value>) {
        out << '(';
        std::apply([&](const auto&... elements) { (print_element(elements), ...); }, value);
        out << ')';
    } else if constexpr (requires { value.has_value(), &*value; }) {
        if (value.has_value()) return print_element(*value);
        out << "none";
    } else if constexpr (has_plain_members<Value>()) {
        out << '{';
        detail::with_members(value, [&](const auto&... members) {
            ((out << std::exchange(separator, ", "), detail::print_value<true>(out, members)), ...);
        });
        out << '}';
    } else if constexpr (std::is_aggregate_v<Value> && std::is_empty_v<Value>) {
        out << "{}";
    } else {
        out << '?';
    }
}

template <bool is_unasked = false, class Value>
std::string printed(const Value& value) {
    std::ostringstream out;
    detail::print_value<is_unasked>(out, value);
    return out.str();
}

}  // namespace little_raft::testing::detail
