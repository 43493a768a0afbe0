// Sorts types by the way in which the add-ons encode them, and takes them apart. The encoder, the
// decoder, the digest, the size and the layout of a type all follow from this one case analysis.
// It has no public names.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_FORMS_HPP
#define LITTLE_RAFT_FORMS_HPP

#include <array>
#include <chrono>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "little_raft.hpp"
#include "little_raft_reflection.hpp"

namespace little_raft::encoding_detail {

/// Takes the place of a member that is not encoded. It has no members, and so no bytes.
struct Omitted {};
inline Omitted omitted;

/// The base of the types that inspect a fields(). Because of its own base, argument-dependent
/// lookup finds the same functions for them as for a Writer.
struct Inspector : Noop {
    static Omitted& omit(const auto&) { return omitted; }
};

enum class Form {
    number,    ///< Its bytes in memory. Enumerations are numbers too.
    time,      ///< A duration or a time point, as its count.
    text,      ///< The length, and the characters.
    list,      ///< The length, and the items of a sequence, a set or a map.
    array,     ///< The items, without a length.
    optional,  ///< A bool, and the value if there is one.
    variant,   ///< The index in one byte, and that alternative.
    members,   ///< The members of a plain struct, a pair or a tuple, in order.
    fields,    ///< Whatever the type's own fields() does.
    none,      ///< The type cannot be encoded.
};

template <class X, template <class...> class Template>
inline constexpr bool is_a = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool is_a<Template<Arguments...>, Template> = true;

template <class X>
inline constexpr bool is_array = false;
template <class Item, std::size_t size>
inline constexpr bool is_array<std::array<Item, size>> = true;

template <class X>
concept IsTuple = is_a<X, std::pair> || is_a<X, std::tuple>;

/// The order of a set or a map must follow from its type, because only the items are encoded.
template <class X>
concept IsOrdered = (is_a<X, std::set> ||
                     is_a<X, std::map>)&&std::is_empty_v<typename X::key_compare>;

template <class X>
concept IsTime = is_a<X, std::chrono::duration> ||
    std::is_same_v<X, std::chrono::sys_time<typename X::duration>>;

template <class X>
concept IsDefaultVectorOrMap = std::is_same_v<X, std::vector<typename X::value_type>> ||
    std::is_same_v<X, std::map<typename X::key_type, typename X::mapped_type>>;

template <class X, class Bytes>
concept HasFieldsFor = requires(Bytes& bytes, X& value) {
    fields(bytes, value);
};

template <class X>
inline constexpr std::size_t member_count = reflection_detail::count_plain_fields<X>();

/// Returns the form of X, which is `fields` if X has a fields() for any of the `Bytes`. Stored data
/// depends on the order of the cases: a fields() is ignored for the types above that case.
template <class X, class... Bytes>
constexpr Form form_of() {
    if constexpr (std::is_arithmetic_v<X> || std::is_enum_v<X>)
        return Form::number;
    else if constexpr (std::is_same_v<X, Time>)
        return Form::time;
    else if constexpr (std::is_same_v<X, std::string>)
        return Form::text;
    else if constexpr (IsDefaultVectorOrMap<X>)
        return Form::list;
    else if constexpr (is_a<X, std::optional>)
        return Form::optional;
    else if constexpr (is_a<X, std::variant>)
        return Form::variant;
    else if constexpr ((HasFieldsFor<X, Bytes> || ...))
        return Form::fields;
    else if constexpr (IsTime<X>)
        return Form::time;
    else if constexpr (IsOrdered<X> || is_a<X, std::deque> || is_a<X, std::list>)
        return Form::list;
    else if constexpr (is_array<X>)
        return Form::array;
    else if constexpr (IsTuple<X> || member_count<X> != 0 ||
                       (std::is_aggregate_v<X> && std::is_empty_v<X>))
        return Form::members;
    else
        return Form::none;
}

/// Calls `use` once with all members of a plain struct, a pair or a tuple, and returns its result.
template <class X, class Use>
auto with_members(X& value, Use&& use) {
    using Plain = std::remove_const_t<X>;
    [[maybe_unused]] constexpr reflection_detail::FieldCount<member_count<Plain>> count;
    if constexpr (IsTuple<Plain>)
        return std::apply(use, value);
    else if constexpr (member_count<Plain> == 0)
        return use();
    else
        return reflection_detail::with_fields<X, Use&>(value, use, count);
}

template <class... Xs>
struct Types {};
struct ListTypes {
    template <class... Xs>
    Types<Xs...> operator()(const Xs&...) const {
        return {};
    }
};
template <class... Xs>
Types<Xs...> alternatives_of(const std::variant<Xs...>&);

template <class X, Form form>
auto parts_of() {
    if constexpr (form == Form::members)
        return decltype(encoding_detail::with_members(std::declval<const X&>(), ListTypes()))();
    else if constexpr (form == Form::variant)
        return decltype(encoding_detail::alternatives_of(std::declval<const X&>()))();
    else if constexpr (form == Form::list && is_a<X, std::map>)
        return Types<typename X::key_type, typename X::mapped_type>();
    else if constexpr (form == Form::list || form == Form::array || form == Form::optional)
        return Types<typename X::value_type>();
    else
        return Types<>();
}

/// The Types of the members, alternatives or items of X. A map has its key and its value.
template <class X, Form form>
using PartsOf = decltype(parts_of<X, form>());

/// Calls `use` with each item of a container. For a map, it gets the key and the value.
template <class X>
void for_each_item(const X& items, auto& use) {
    if constexpr (is_a<X, std::map>)
        for (const auto& item : items) use(item.first, item.second);
    else
        for (const typename X::value_type& item : items) use(item);
}

auto count_of(const auto& time) {
    if constexpr (requires { time.count(); })
        return time.count();
    else
        return time.time_since_epoch().count();
}

}  // namespace little_raft::encoding_detail

#endif  // LITTLE_RAFT_FORMS_HPP
