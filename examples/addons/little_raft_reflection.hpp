// Finds the members of an aggregate, for the other add-ons and the node. It has no public names.
//
// Boost.PFR does this too, but the add-ons use only the standard library.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_REFLECTION_HPP
#define LITTLE_RAFT_REFLECTION_HPP

#include <cstddef>
#include <cstdlib>
#include <type_traits>
#include <utility>

namespace little_raft::reflection_detail {

inline constexpr std::size_t fields_max = 24;

struct AnyField {
    template <class T>
    operator T() const {
        std::abort();  // Never called, but compilers want a body.
    }
};

/// Only a member that accepts everything, such as a std::any, accepts this.
struct NoField {};

template <class T, class... Initializers>
concept TakesInitializers = requires {
    T{Initializers{}...};
};

/// An aggregate has as many members as it takes initializers. Counting ends just above fields_max.
template <class T, class... Fields>
constexpr std::size_t count_fields() {
    if constexpr (sizeof...(Fields) <= fields_max && TakesInitializers<T, Fields..., AnyField>)
        return count_fields<T, Fields..., AnyField>();
    else
        return sizeof...(Fields);
}

template <std::size_t count>
struct FieldCount {};

/// Calls `use` once, with all members, and returns its result; not for an empty struct. Unless the
/// count is given, T has no base class and no C array.
template <class T, class Use, std::size_t count = count_fields<std::remove_const_t<T>>()>
constexpr auto with_fields(T& value, [[maybe_unused]] Use use, FieldCount<count> = {}) {
    static_assert(
        count <= fields_max,
        "little_raft: a struct has more than 24 members; group some of them into a nested struct");
    static_assert(count > 0 || std::is_empty_v<T>,
                  "little_raft: a member of this struct has no default value");
#define LITTLE_RAFT_FIELDS(number, ...) \
    if constexpr (count == (number)) {  \
        auto& [__VA_ARGS__] = value;    \
        return use(__VA_ARGS__);        \
    }
    LITTLE_RAFT_FIELDS(1, a)
    LITTLE_RAFT_FIELDS(2, a, b)
    LITTLE_RAFT_FIELDS(3, a, b, c)
    LITTLE_RAFT_FIELDS(4, a, b, c, d)
    LITTLE_RAFT_FIELDS(5, a, b, c, d, e)
    LITTLE_RAFT_FIELDS(6, a, b, c, d, e, f)
    LITTLE_RAFT_FIELDS(7, a, b, c, d, e, f, g)
    LITTLE_RAFT_FIELDS(8, a, b, c, d, e, f, g, h)
    LITTLE_RAFT_FIELDS(9, a, b, c, d, e, f, g, h, i)
    LITTLE_RAFT_FIELDS(10, a, b, c, d, e, f, g, h, i, j)
    LITTLE_RAFT_FIELDS(11, a, b, c, d, e, f, g, h, i, j, k)
    LITTLE_RAFT_FIELDS(12, a, b, c, d, e, f, g, h, i, j, k, l)
    LITTLE_RAFT_FIELDS(13, a, b, c, d, e, f, g, h, i, j, k, l, m)
    LITTLE_RAFT_FIELDS(14, a, b, c, d, e, f, g, h, i, j, k, l, m, n)
    LITTLE_RAFT_FIELDS(15, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o)
    LITTLE_RAFT_FIELDS(16, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p)
    LITTLE_RAFT_FIELDS(17, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q)
    LITTLE_RAFT_FIELDS(18, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r)
    LITTLE_RAFT_FIELDS(19, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s)
    LITTLE_RAFT_FIELDS(20, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t)
    LITTLE_RAFT_FIELDS(21, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u)
    LITTLE_RAFT_FIELDS(22, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v)
    LITTLE_RAFT_FIELDS(23, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w)
    LITTLE_RAFT_FIELDS(24, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x)
#undef LITTLE_RAFT_FIELDS
}

/// Reflection sees through a base class only if that holds the struct's one and only member.
template <class Base, class T>
concept OpaqueBaseOf =
    std::is_base_of_v<Base, T> && !std::is_same_v<Base, T> &&
    !(std::is_aggregate_v<Base> && count_fields<Base>() == 1 && count_fields<T>() == 1);

template <class T>
struct AnyOpaqueBase {
    template <OpaqueBaseOf<T> Base>
    operator Base() const;
};

/// The second test excludes a first member whose constructor accepts any argument.
template <class T>
concept HasOpaqueBase = TakesInitializers<T, AnyOpaqueBase<T>> && !TakesInitializers<T, NoField>;

/// Whether T is a struct that with_fields can take apart.
template <class T>
constexpr bool is_reflectable() {
    if constexpr (!std::is_aggregate_v<T> || HasOpaqueBase<T>)
        return false;
    else
        return count_fields<T>() > 0 && count_fields<T>() <= fields_max;
}

/// Unlike braces, parentheses do not spread initializers over the elements of a C array.
template <class T, std::size_t... Each>
constexpr bool has_c_array(std::index_sequence<Each...>) {
#ifdef __cpp_aggregate_paren_init
    return sizeof...(Each) > 1 &&
           !std::is_constructible_v<T, decltype((void(Each), AnyField{}))...>;
#else
    return false;
#endif
}

/// The number of members that with_fields finds in T, or 0 if it cannot take T apart. g++ and
/// clang++ answer that for any type, such as a struct with a reference or an anonymous union.
template <class T>
constexpr std::size_t count_plain_fields() {
    if constexpr (!std::is_class_v<T> || !std::is_aggregate_v<T> ||
                  requires { std::tuple_size<T>::value; })
        return 0;
#ifdef __has_builtin
#if __has_builtin(__builtin_structured_binding_size)
    else if constexpr (!requires { __builtin_structured_binding_size(T); })
        return 0;
    else if constexpr (constexpr std::size_t count = __builtin_structured_binding_size(T); true)
        return count <= fields_max ? count : 0;
#endif
#endif
    else if constexpr (is_reflectable<T>())
        return has_c_array<T>(std::make_index_sequence<count_fields<T>()>()) ? 0
                                                                             : count_fields<T>();
    else
        return 0;
}

}  // namespace little_raft::reflection_detail

#endif  // LITTLE_RAFT_REFLECTION_HPP
