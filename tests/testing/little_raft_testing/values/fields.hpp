// Reflection on the members of plain structs and on type names. The node's test kit uses it too.
#pragma once

#include <cstddef>
#include <cstdlib>
#include <initializer_list>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "little_raft.hpp"

// Not named `detail`, which would be ambiguous in a node test that has a `using namespace` for
// `testing` and its own `detail` namespace.
namespace little_raft::testing::value_detail {

/// MSVC writes a signature as "... compiler_name_of<struct Name>(void)".
constexpr std::string_view name_in_msvc_signature(std::string_view signature) {
    const std::size_t begin = signature.find('<') + 1;
    std::string_view name = signature.substr(begin, signature.rfind('>') - begin);
    for (const std::string_view keyword : {"struct ", "class ", "union ", "enum "})
        if (name.starts_with(keyword)) name.remove_prefix(keyword.size());
    if (name.ends_with(' ')) name.remove_suffix(1);
    return name;
}

template <class T>
constexpr auto compiler_name_of() {
#if defined(_MSC_VER) && !defined(__clang__)
    return name_in_msvc_signature(__FUNCSIG__);
#else
    // "... [with T = Name]" or "... [T = Name]".
    const std::string_view signature = __PRETTY_FUNCTION__;
    const std::size_t begin = signature.find("T = ") + 4;
    return signature.substr(begin, signature.size() - begin - 1);
#endif
}

/// Recognizes how clang++, g++ and MSVC, in this order, print a struct that has no name.
constexpr bool is_unnamed_struct(std::string_view name) {
    return name.ends_with(')') || name.ends_with("<unnamed struct>") ||
           name.find("::<unnamed-") != std::string_view::npos;
}

struct Unrelated {};
template <class T>
concept TakesAnything = std::is_convertible_v<Unrelated, T>;

/// Converts to any type that `accepts` allows, to probe an aggregate's initializers. The conversion
/// is never called, but compilers require it to have a body.
template <class Choice>
struct Probe {
    template <class T>
    requires(Choice::template accepts<T>) operator T() const& { std::abort(); }
    /// Keeps the probe from being passed to a constructor that accepts any type. Compilers might
    /// instantiate that constructor, and its body might not compile.
    template <TakesAnything T>
    operator T() && = delete;
};

template <std::size_t>
struct All {
    template <class>
    static constexpr bool accepts = true;
};
template <class Derived>
struct BasesOf {
    template <class T>
    static constexpr bool accepts = std::is_base_of_v<T, Derived> && !std::is_same_v<T, Derived>;
};
struct MaybeAnonymous {
    template <class T>
    static constexpr bool accepts = std::is_union_v<T> ||
                                    (std::is_class_v<T> &&
                                     is_unnamed_struct(compiler_name_of<T>()));
};
struct WithoutDefault {
    template <class T>
    static constexpr bool accepts = !std::is_default_constructible_v<T>;
};
template <std::size_t place>
using AnyMember = Probe<All<place>>;

struct AnyReference {
    template <class T>
    operator T&() const {
        std::abort();
    }
};

inline constexpr std::size_t members_max = 24;

template <class T, std::size_t... Each>
constexpr bool takes_initializers(std::index_sequence<Each...>) {
    return requires { T{AnyMember<Each>{}...}; };
}

/// The largest number of initializers that an aggregate accepts, up to members_max + 1. It counts
/// downwards, because a shorter list is rejected if a member has no default constructor.
template <class T, std::size_t count = members_max + 1>
constexpr std::size_t count_initializers() {
    if constexpr (count == 0 || takes_initializers<T>(std::make_index_sequence<count>()))
        return count;
    else
        return count_initializers<T, count - 1>();
}

/// Whether the initializer between `Before` and `After` belongs to an ordinary named member. For
/// the first element of a C array, braces initialize the whole array, which leaves too many
/// initializers after them.
template <class T, std::size_t... Before, std::size_t... After>
constexpr bool has_named_member_between(std::index_sequence<Before...>,
                                        std::index_sequence<After...>) {
    if constexpr (requires {
                      T{AnyMember<Before>{}..., Probe<MaybeAnonymous>{}, AnyMember<After>{}...};
                  })
        return false;
    else if constexpr (requires { T{AnyMember<Before>{}..., {}, AnyMember<After>{}...}; })
        return true;
    else
        return requires {
            T{AnyMember<Before>{}..., {Probe<WithoutDefault>{}}, AnyMember<After>{}...};
        };
}

/// Whether each initializer corresponds to exactly one member. This needs checking because
/// count_initializers stops early at a reference, and at a member that accepts any type.
template <class T, std::size_t... Each>
constexpr bool has_one_member_for_each(std::index_sequence<Each...>) {
    if constexpr (requires { T{AnyMember<Each>{}..., {}}; })
        return false;
    else if constexpr (requires { T{AnyMember<Each>{}..., AnyReference{}}; })
        return false;
    else
        return (
            has_named_member_between<T>(std::make_index_sequence<Each>(),
                                        std::make_index_sequence<sizeof...(Each) - Each - 1>()) &&
            ...);
}

/// Whether with_members compiles. It does not for a struct with a base, a C array or a union.
template <class T>
constexpr bool has_plain_members() {
    if constexpr (!std::is_aggregate_v<T> || !std::is_class_v<T>) {
        return false;
    } else if constexpr (
        requires { std::tuple_size<T>::value; } || requires { T{Probe<BasesOf<T>>{}}; }) {
        return false;
    } else {
        constexpr std::size_t count = count_initializers<T>();
        return count > 0 && count <= members_max &&
               has_one_member_for_each<T>(std::make_index_sequence<count>());
    }
}

template <class T>
constexpr bool has_several_members() {
    if constexpr (has_plain_members<T>())
        return count_initializers<T>() > 1;
    else
        return false;
}

/// Calls `use` once with all members. `use` must take them by const reference, so that bit-fields
/// can bind.
template <class T, class Use>
auto with_members(const T& value, Use use) {
    constexpr std::size_t count = count_initializers<T>();
#define LITTLE_RAFT_BIND(number, ...)      \
    if constexpr (count == (number)) {     \
        const auto& [__VA_ARGS__] = value; \
        return use(__VA_ARGS__);           \
    }
    LITTLE_RAFT_BIND(1, a)
    LITTLE_RAFT_BIND(2, a, b)
    LITTLE_RAFT_BIND(3, a, b, c)
    LITTLE_RAFT_BIND(4, a, b, c, d)
    LITTLE_RAFT_BIND(5, a, b, c, d, e)
    LITTLE_RAFT_BIND(6, a, b, c, d, e, f)
    LITTLE_RAFT_BIND(7, a, b, c, d, e, f, g)
    LITTLE_RAFT_BIND(8, a, b, c, d, e, f, g, h)
    LITTLE_RAFT_BIND(9, a, b, c, d, e, f, g, h, i)
    LITTLE_RAFT_BIND(10, a, b, c, d, e, f, g, h, i, j)
    LITTLE_RAFT_BIND(11, a, b, c, d, e, f, g, h, i, j, k)
    LITTLE_RAFT_BIND(12, a, b, c, d, e, f, g, h, i, j, k, l)
    LITTLE_RAFT_BIND(13, a, b, c, d, e, f, g, h, i, j, k, l, m)
    LITTLE_RAFT_BIND(14, a, b, c, d, e, f, g, h, i, j, k, l, m, n)
    LITTLE_RAFT_BIND(15, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o)
    LITTLE_RAFT_BIND(16, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p)
    LITTLE_RAFT_BIND(17, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q)
    LITTLE_RAFT_BIND(18, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r)
    LITTLE_RAFT_BIND(19, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s)
    LITTLE_RAFT_BIND(20, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t)
    LITTLE_RAFT_BIND(21, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u)
    LITTLE_RAFT_BIND(22, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v)
    LITTLE_RAFT_BIND(23, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w)
    LITTLE_RAFT_BIND(24, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x)
#undef LITTLE_RAFT_BIND
}

}  // namespace little_raft::testing::value_detail
