// Compares two values field by field, without an operator==.
#pragma once

#include <algorithm>
#include <cmath>
#include <iterator>
#include <memory>
#include <tuple>
#include <type_traits>
#include <variant>
#include <vector>

#include "printed.hpp"

namespace little_raft::testing::detail {

/// The result for two values is the maximum of the results for their parts.
enum class Likeness { same, unknown, different };

/// Looks into plain structs, and into the standard library's containers, tuples, variants and
/// optionals. The likeness of pointers and of other classes is unknown.
template <class Value>
Likeness likeness_of(const Value& a, const Value& b);

inline Likeness same_if(bool is_same) { return is_same ? Likeness::same : Likeness::different; }

/// Returns a function that compares its arguments with `these`.
template <class... Parts>
auto comparison_with(const Parts&... these) {
    return [&](const Parts&... those) {
        return (std::max)({Likeness::same, detail::likeness_of(these, those)...});
    };
}

template <class Range>
Likeness likeness_of_ranges(const Range& a, const Range& b) {
    Likeness found = Likeness::same;
    auto other = std::begin(b);
    for (auto own = std::begin(a); own != std::end(a); ++own, ++other) {
        if (other == std::end(b)) return Likeness::different;
        found = (std::max)(found, detail::likeness_of(*own, *other));
    }
    // Equal hash tables may list their elements in different orders.
    if constexpr (requires { typename Range::hasher; })
        found = (std::min)(found, Likeness::unknown);
    return other == std::end(b) ? found : Likeness::different;
}

template <class Value>
Likeness likeness_of_standard([[maybe_unused]] const Value& a, [[maybe_unused]] const Value& b) {
    if constexpr (IsOrExtendsVariant<Value>) {
        if (a.index() != b.index()) return Likeness::different;
        const void* other =
            std::visit([](const auto& held) -> const void* { return std::addressof(held); }, b);
        return std::visit(
            [&](const auto& held) {
                return detail::likeness_of(held,
                                           *static_cast<decltype(std::addressof(held))>(other));
            },
            a);
    } else if constexpr (Iterable<Value> && !RangeOfItself<Value>) {
        return detail::likeness_of_ranges(a, b);
    } else if constexpr (TupleLike<Value>) {
        return std::apply(
            [&](const auto&... parts) { return std::apply(detail::comparison_with(parts...), b); },
            a);
    } else if constexpr (requires { a.has_value(), &*a; }) {
        return a && b ? detail::likeness_of(*a, *b) : same_if(!a && !b);
    } else {
        return Likeness::unknown;
    }
}

template <class Value>
Likeness likeness_of([[maybe_unused]] const Value& a, [[maybe_unused]] const Value& b) {
    if constexpr (std::is_floating_point_v<Value>) {
        return same_if(!std::islessgreater(a, b) && std::isnan(a) == std::isnan(b));
    } else if constexpr (std::is_integral_v<Value> || std::is_enum_v<Value>) {
        return same_if(a == b);
    } else if constexpr (std::is_same_v<Value, std::vector<bool>::const_reference>) {
        return same_if(bool(a) == bool(b));  // In libc++, this type is a class.
    } else if constexpr (std::is_empty_v<Value>) {
        return Likeness::same;
    } else if constexpr (compiler_name_of<Value>().starts_with("std::")) {
        return detail::likeness_of_standard(a, b);
    } else if constexpr (has_plain_members<Value>()) {
        return detail::with_members(a, [&](const auto&... members) {
            return detail::with_members(b, detail::comparison_with(members...));
        });
    } else {
        return Likeness::unknown;
    }
}

}  // namespace little_raft::testing::detail
