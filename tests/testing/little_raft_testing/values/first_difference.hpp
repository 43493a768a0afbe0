// Finds the first part in which two states, results or messages differ, and describes it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <exception>
#include <functional>
#include <iterator>
#include <limits>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "../util/supported_header.hpp"
#include "comparable.hpp"
#include "likeness.hpp"
#include "printed.hpp"

namespace little_raft::testing::detail {

struct ValueDifference {
    std::string path;  ///< From the outside in, such as "member 2, key 7". Empty for a whole value.
    std::string actual, expected;

    std::string text() const {
        return (path.empty() ? "" : path + ": ") + actual + " instead of " + expected;
    }
};

/// A pointer, an iterator or a view. It differs between correct replicas, and may dangle.
template <class Value>
concept RefersElsewhere =
    std::is_pointer_v<Value> || std::is_same_v<Value, std::exception_ptr> ||
    !std::is_same_v<std::unwrap_reference_t<Value>, Value> ||
    (
        requires(const Value& value) { *value; } &&
        !requires(const Value& value) { value.has_value(); }) ||
    (std::is_trivially_destructible_v<Value> && !std::is_aggregate_v<Value> &&
     (Iterable<Value> || requires(const Value& value) { value.data() + value.size(); }));

template <class Value>
concept KeyedRange = Iterable<Value> &&
    requires(const Value& value, const typename Value::key_type& key) {
    value.count(key) + value.size();
    *value.find(key);
};

template <class Value>
concept StandardType = (compiler_name_of<Value>().starts_with("std::"));

/// Another range is compared element by element only if it has no usable operator==.
template <class Value>
concept Sequence =
    Iterable<Value> && !RangeOfItself<Value> &&
    (StandardType<Value> || !Comparable<Value> ||
     !Comparable<std::remove_cvref_t<decltype(*std::begin(std::declval<const Value&>()))>>);

template <class Value>
concept StandardOptional = StandardType<Value> && requires(const Value& value) {
    value.has_value();
    *value;
};

/// A std::expected, whose value may be void.
template <class Value>
concept StandardExpected = StandardOptional<Value> && requires(const Value& value) {
    value.error();
};

template <class First, class Second>
const std::pair<First, Second>& as_pair(const std::pair<First, Second>& pair) {
    return pair;
}
template <class Value>
concept ExtendsPair = !StandardType<Value> && requires(const Value& value) {
    detail::as_pair(value);
};

/// A tag holds no data, so a template has no reason to compare it.
template <class Argument>
concept TagOrComparable =
    !(requires { sizeof(Argument); }) || std::is_empty_v<Argument> || Comparable<Argument>;
template <class Value>
inline constexpr bool has_comparable_arguments = true;
template <template <class...> class Template, class... Arguments>
inline constexpr bool has_comparable_arguments<Template<Arguments...>> =
    (TagOrComparable<Arguments> && ...);

/// The operator== of a user's template may be declared for arguments with which it cannot compile.
template <class Value>
concept SafelyComparable = Comparable<Value> &&
    (StandardType<Value> || has_comparable_arguments<Value>);

/// Whether first_difference can see anything in a value of this type.
template <class Value>
concept ShowsDifferences =
    !RefersElsewhere<Value> &&
    (SafelyComparable<Value> || ExtendsPair<Value> || IsOrExtendsVariant<Value> ||
     Iterable<Value> || TupleLike<Value> || StandardOptional<Value> || std::is_empty_v<Value> ||
     has_plain_members<Value>());

/// Looks into plain structs, containers, tuples, variants and optionals, and compares other classes
/// with their operator==. It reports only differences that are certain, so it skips whatever
/// RefersElsewhere or cannot be compared, and ignores the order of a hash table.
template <class Value>
std::optional<ValueDifference> first_difference(const Value& actual, const Value& expected);

/// Shortens a text that would bury the rest of a report.
inline std::string abridged(std::string_view text, std::size_t length_max) {
    return std::string(text.substr(0, length_max)) + (text.size() > length_max ? "..." : "");
}

inline std::optional<ValueDifference> within(const std::string& part,
                                             std::optional<ValueDifference> found) {
    if (found) found->path = found->path.empty() ? part : part + ", " + found->path;
    return found;
}

/// Of long texts, it shows only the surroundings of the first character that differs.
inline std::optional<ValueDifference> difference_of_texts(std::string_view actual,
                                                          std::string_view expected) {
    if (actual == expected) return std::nullopt;
    constexpr std::size_t context = 20;
    const auto at = static_cast<std::size_t>(
        std::mismatch(actual.begin(), actual.end(), expected.begin(), expected.end()).first -
        actual.begin());
    const std::size_t from = at > context ? at - context : 0;
    const auto excerpt = [&](std::string_view text) {
        return printed((from > 0 ? "..." : "") + abridged(text.substr(from), 2 * context));
    };
    return ValueDifference{from > 0 ? "character " + std::to_string(at + 1) : "", excerpt(actual),
                           excerpt(expected)};
}

template <class Value>
std::string brief_text(const Value& value) {
    constexpr std::size_t length_max = 100;
    std::ostringstream out;
    if constexpr (std::is_floating_point_v<Value>)
        out.precision(std::numeric_limits<Value>::max_digits10);
    detail::print_value</*is_unasked=*/true>(out, value);
    return abridged(out.str(), length_max);
}

template <class Value>
ValueDifference difference_of_unequal(const Value& actual, const Value& expected) {
    ValueDifference found{"", detail::brief_text(actual), detail::brief_text(expected)};
    if (found.actual != found.expected) return found;
    return {"", "a value of type " + std::string(compiler_name_of<Value>()),
            "one that its operator== finds equal"};
}

inline std::string count_text(std::size_t count) {
    return count == 0 ? "absent" : count == 1 ? "present" : std::to_string(count) + " times";
}

template <KeyedRange Range>
std::optional<ValueDifference> difference_at_key(const Range& actual, const Range& expected,
                                                 const typename Range::key_type& key) {
    const auto count = static_cast<std::size_t>(actual.count(key));
    const auto expected_count = static_cast<std::size_t>(expected.count(key));
    std::optional<ValueDifference> found;
    if (count != expected_count) found = {"", count_text(count), count_text(expected_count)};
    // Only an ordered container keeps the elements with equal keys in a defined order.
    constexpr bool is_ordered = StandardType<Range> && requires { typename Range::key_compare; };
    auto own = actual.find(key), other = expected.find(key);
    if constexpr (is_ordered) {
        own = actual.lower_bound(key);
        other = expected.lower_bound(key);
    }
    for (std::size_t left = is_ordered || count == 1 ? count : 0; left > 0 && !found; --left) {
        if constexpr (requires { typename Range::mapped_type; })
            found = detail::first_difference(own->second, other->second);
        else
            found = detail::first_difference(*own, *other);
        ++own;
        ++other;
    }
    return found ? within("key " + detail::brief_text(key), found) : found;
}

template <KeyedRange Range>
std::optional<ValueDifference> difference_of_keyed([[maybe_unused]] const Range& actual,
                                                   [[maybe_unused]] const Range& expected) {
    if constexpr (!RefersElsewhere<typename Range::key_type>) {
        for (const Range* range : {std::addressof(expected), std::addressof(actual)}) {
            for (const auto& element : *range) {
                std::optional<ValueDifference> found;
                if constexpr (requires { typename Range::mapped_type; })
                    found = detail::difference_at_key(actual, expected, element.first);
                else
                    found = detail::difference_at_key(actual, expected, element);
                if (found) return found;
            }
        }
    }
    return std::nullopt;
}

template <class Range>
std::optional<ValueDifference> difference_of_sequences(const Range& actual, const Range& expected) {
    auto own = std::begin(actual);
    auto other = std::begin(expected);
    for (std::size_t place = 1;; ++place, ++own, ++other) {
        const bool has_own = own != std::end(actual), has_other = other != std::end(expected);
        if (!has_own && !has_other) return std::nullopt;
        const auto found = has_own && has_other
                               ? detail::first_difference(*own, *other)
                               : ValueDifference{"", count_text(has_own), count_text(has_other)};
        if (found) return within("element " + std::to_string(place), found);
    }
}

/// Returns a function that compares `these` members with its arguments.
template <class... Members>
auto member_comparison(const Members&... these) {
    return [&](const Members&... those) {
        std::optional<ValueDifference> found;
        std::size_t place = 0;
        static_cast<void>(((++place, found = detail::first_difference(these, those)) || ...));
        return found && sizeof...(Members) > 1 ? within("member " + std::to_string(place), found)
                                               : found;
    };
}

template <class... Types>
std::optional<ValueDifference> difference_of_variants(const std::variant<Types...>& actual,
                                                      const std::variant<Types...>& expected) {
    if (actual.valueless_by_exception() || expected.valueless_by_exception()) return std::nullopt;
    if (actual.index() != expected.index())
        return ValueDifference{"", detail::name_of_held(actual), detail::name_of_held(expected)};
    const void* other =
        std::visit([](const auto& held) -> const void* { return std::addressof(held); }, expected);
    const auto found = std::visit(
        [&](const auto& held) {
            return detail::first_difference(held,
                                            *static_cast<decltype(std::addressof(held))>(other));
        },
        actual);
    return found ? within(detail::name_of_held(actual), found) : found;
}

template <class Value>
std::optional<ValueDifference> difference_of_expected(const Value& actual, const Value& expected) {
    if (actual.has_value() != expected.has_value())
        return ValueDifference{"", actual ? "a value" : "an error",
                               expected ? "a value" : "an error"};
    if (!actual) return within("error", detail::first_difference(actual.error(), expected.error()));
    if constexpr (std::is_void_v<typename Value::value_type>)
        return std::nullopt;
    else
        return detail::first_difference(*actual, *expected);
}

/// A struct's own operator== may declare a member irrelevant. That of a template is not used,
/// because its body may fail to compile for these arguments.
template <class Value>
std::optional<ValueDifference> difference_of_structs(const Value& actual, const Value& expected) {
    auto found = detail::with_members(actual, [&](const auto&... members) {
        return detail::with_members(expected, detail::member_comparison(members...));
    });
    if constexpr (compiler_name_of<Value>().find('<') == std::string_view::npos) {
        if constexpr (Comparable<Value>)
            if (found && actual == expected) return std::nullopt;
    }
    return found;
}

template <class T, class Config>
std::optional<ValueDifference> difference_of_structs(const Entry<T, Config>& actual,
                                                     const Entry<T, Config>& expected) {
    if (auto found = detail::first_difference(actual.term, expected.term))
        return within("term", found);
    return detail::first_difference(actual.command, expected.command);
}

/// A value with a NaN inside differs even from itself.
template <class Value>
bool are_unequal([[maybe_unused]] const Value& a, [[maybe_unused]] const Value& b) {
    if constexpr (std::is_arithmetic_v<Value>) {
        return detail::likeness_of(a, b) == Likeness::different;
    } else if constexpr (SafelyComparable<Value>) {
        const std::equal_to<Value> equal;
        return !equal(a, b) && equal(a, a);
    } else {
        return false;
    }
}

template <class Value>
std::optional<ValueDifference> first_difference([[maybe_unused]] const Value& actual,
                                                [[maybe_unused]] const Value& expected) {
    if constexpr (RefersElsewhere<Value>) {
        return std::nullopt;
    } else if constexpr (std::is_same_v<Value, std::string>) {
        return difference_of_texts(actual, expected);
    } else if constexpr (IsOrExtendsVariant<Value>) {
        return detail::difference_of_variants(actual, expected);
    } else if constexpr (KeyedRange<Value>) {
        return detail::difference_of_keyed(actual, expected);
    } else if constexpr (Sequence<Value>) {
        return detail::difference_of_sequences(actual, expected);
    } else if constexpr (StandardType<Value> && TupleLike<Value>) {
        return std::apply(
            [&](const auto&... members) {
                return std::apply(detail::member_comparison(members...), expected);
            },
            actual);
    } else if constexpr (ExtendsPair<Value>) {
        return detail::first_difference(detail::as_pair(actual), detail::as_pair(expected));
    } else if constexpr (StandardExpected<Value>) {
        return detail::difference_of_expected(actual, expected);
    } else if constexpr (StandardOptional<Value>) {
        if (actual && expected) return detail::first_difference(*actual, *expected);
        if (!actual && !expected) return std::nullopt;
        return ValueDifference{"", count_text(actual ? 1 : 0), count_text(expected ? 1 : 0)};
    } else if constexpr (!StandardType<Value> && has_plain_members<Value>()) {
        return detail::difference_of_structs(actual, expected);
    } else {
        if (!detail::are_unequal(actual, expected)) return std::nullopt;
        return detail::difference_of_unequal(actual, expected);
    }
}

/// A line for a report, or an empty string.
inline std::string difference_line(const std::optional<ValueDifference>& found) {
    return found ? "First difference: " + found->text() + '\n' : "";
}

}  // namespace little_raft::testing::detail
