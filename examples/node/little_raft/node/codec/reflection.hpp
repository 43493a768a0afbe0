// The add-ons' reflection on members and names, and what only the node needs of it.
#ifndef LITTLE_RAFT_NODE_REFLECTION_HPP
#define LITTLE_RAFT_NODE_REFLECTION_HPP

// A checkout builds with `-I. -Iexamples/node` alone, which does not find the add-ons by name.
#if __has_include("../../../../addons/little_raft_names.hpp")
#include "../../../../addons/little_raft_names.hpp"  // IWYU pragma: export
#else
#include <little_raft_names.hpp>  // IWYU pragma: export
#endif

namespace little_raft::node::detail {

using reflection_detail::count_fields;
using reflection_detail::count_plain_fields;
using reflection_detail::field_names;
using reflection_detail::FieldCount;
using reflection_detail::HasOpaqueBase;
using reflection_detail::NoField;
using reflection_detail::TakesInitializers;
using reflection_detail::type_name;
using reflection_detail::with_fields;

/// Strips scopes and template arguments, which compilers spell differently. The signatures of
/// stored answers depend on the result.
inline std::string_view short_name(std::string_view name) {
    if (name.ends_with('>')) name = name.substr(0, name.find('<'));
    return name.substr(name.rfind(':') + 1);
}

template <class Base, class T>
concept IsUnpackedBase =
    std::is_base_of_v<Base, T> && std::is_aggregate_v<Base> && !std::is_empty_v<Base>;

/// It does not convert to a base class, so brace elision passes it on to the members of that class.
template <class T>
struct AnyFieldOf {
    template <class Member>
    requires(!IsUnpackedBase<Member, T>) operator Member() const { std::abort(); }
};

/// Counts the members of an aggregate that accept `Wanted`, including those of its base classes.
/// The limit keeps a long C array from exhausting the compiler.
template <class T, class Wanted, class... Before>
constexpr int count_fields_accepting() {
    if constexpr (!std::is_aggregate_v<T> || sizeof...(Before) >= 128)
        return 0;
    else if constexpr (TakesInitializers<T, Before..., AnyFieldOf<T>>)
        return count_fields_accepting<T, Wanted, Before..., AnyFieldOf<T>>() +
               (TakesInitializers<T, Before..., Wanted> &&
                !TakesInitializers<T, Before..., NoField>);
    else
        return 0;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_REFLECTION_HPP
