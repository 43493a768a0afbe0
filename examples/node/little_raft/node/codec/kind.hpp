// Classifies types for all code that walks a value or searches a type: the kind of a type, the list
// of its parts, and a way to visit them.
#ifndef LITTLE_RAFT_NODE_KIND_HPP
#define LITTLE_RAFT_NODE_KIND_HPP

#include <chrono>
#include <tuple>
#include <variant>
#include <version>
#ifdef __cpp_lib_expected
#include <expected>
#endif

#include "user_codec.hpp"

namespace little_raft::node::detail::codec {

enum class Kind {
    unsupported,
    custom,  ///< The user's code encodes it.
    string,
    number,  ///< An enum is a number too.
    time,    ///< A duration or a time point.
    // Only the following kinds have parts.
    optional,
    variant,  ///< A std::expected counts as a variant of its value and its error.
    container,
    array,
    tuple,
    plain_struct,
};

template <class T, template <class...> class Template>
inline constexpr bool is_a = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool is_a<Template<Arguments...>, Template> = true;

#ifdef __cpp_lib_expected
template <class T>
concept Expected = is_a<T, std::expected>;
#else
template <class T>
concept Expected = false;
#endif

template <class T>
concept Container = requires(T& all, typename T::value_type item) {
    all.clear();
    all.insert(all.end(), std::move(item));
};
template <class T>
concept Tuple = requires {
    std::tuple_size<T>::value;
};
template <class T>
concept HasValueType = requires {
    typename T::value_type;
};

template <class T>
consteval Kind find_structure() {
    if constexpr (std::is_arithmetic_v<T> || std::is_enum_v<T>)
        return Kind::number;
    else if constexpr (std::is_same_v<T, std::string>)
        return Kind::string;
    else if constexpr (is_a<T, std::chrono::duration> || is_a<T, std::chrono::time_point>)
        return Kind::time;
    else if constexpr (is_a<T, std::optional>)
        return Kind::optional;
    else if constexpr (is_a<T, std::variant> || Expected<T>)
        return Kind::variant;
    else if constexpr (Container<T>)
        return Kind::container;
    else if constexpr (Tuple<T>)
        return HasValueType<T> ? Kind::array : Kind::tuple;
    else if constexpr (std::is_aggregate_v<T> && std::is_empty_v<T>)
        return Kind::plain_struct;
    else
        return count_plain_fields<T>() > 0 ? Kind::plain_struct : Kind::unsupported;
}

/// What a type is in memory, whether or not it has a custom encoding.
template <class T>
inline constexpr Kind structure_of = find_structure<std::remove_cv_t<T>>();

template <class T>
consteval Kind find_kind() {
    if constexpr (EncodesItself<T>) return Kind::custom;
    // The counts differ for a base class, a C array, or a member without a default value.
    else if constexpr (structure_of<T> == Kind::plain_struct && !std::is_empty_v<T>)
        return count_fields<T>() == count_plain_fields<T>() ? Kind::plain_struct
                                                            : Kind::unsupported;
    else
        return structure_of<T>;
}

/// What a type is to the codec.
template <class T>
inline constexpr Kind kind_of = find_kind<std::remove_cv_t<T>>();

/// Whether the codec reads the parts of a T in place. It reads all others into blank values.
template <class T>
concept ReadInPlace = (kind_of<T> == Kind::array || kind_of<T> == Kind::tuple ||
                       kind_of<T> == Kind::plain_struct);

/// Calls `use` once, with all members of a struct or all elements of a tuple. The visitors are
/// always inlined, because a further call would keep the compiler from inlining `use`.
template <class T, class Use>
[[gnu::always_inline]] constexpr auto with_members(T& value, Use use) {
    if constexpr (structure_of<T> != Kind::plain_struct)
        return std::apply(use, value);
    else if constexpr (std::is_empty_v<T>)
        return use();
    else
        return detail::with_fields(value, use,
                                   FieldCount<count_plain_fields<std::remove_const_t<T>>()>());
}

template <class... Types>
struct TypeList {
    using Variant = std::variant<Types...>;
};

struct ListTypes {
    template <class... Types>
    TypeList<Types...> operator()(const Types&...) const {
        return {};
    }
    template <class... Types>
    static TypeList<std::remove_cv_t<Types>...> alternatives_of(const std::variant<Types...>*);
    template <class T, std::size_t... Index>
    static TypeList<std::remove_cv_t<std::tuple_element_t<Index, T>>...> elements_of(
        std::index_sequence<Index...>);
};

/// The type as which an item is read, because the key of a map's own items cannot be written to.
template <class T>
struct ItemOf : std::remove_cv<typename T::value_type> {};
template <class T>
requires requires { typename T::mapped_type; }
struct ItemOf<T> : std::type_identity<std::pair<typename T::key_type, typename T::mapped_type>> {};
template <class T>
using Item = typename ItemOf<T>::type;

template <class T, Kind kind>
auto list_parts() {
    if constexpr (kind == Kind::optional || kind == Kind::container || kind == Kind::array)
        return TypeList<Item<T>>();
    else if constexpr (kind == Kind::variant && Expected<T>)
        return TypeList<std::conditional_t<std::is_void_v<Item<T>>, std::monostate, Item<T>>,
                        typename T::error_type>();
    else if constexpr (kind == Kind::variant)
        return decltype(ListTypes::alternatives_of(std::declval<T*>()))();
    else if constexpr (kind == Kind::tuple)
        return decltype(ListTypes::elements_of<T>(
            std::make_index_sequence<std::tuple_size_v<T>>()))();
    else if constexpr (kind == Kind::plain_struct)
        return decltype(codec::with_members(std::declval<const T&>(), ListTypes()))();
    else
        return TypeList<>();
}

/// The TypeList of the parts that the codec sees.
template <class T>
using Parts = decltype(list_parts<T, kind_of<T>>());
/// The same, but it also looks into a type with a custom encoding.
template <class T>
using PartsInMemory = decltype(list_parts<T, structure_of<T>>());

template <class T>
constexpr auto ticks_of(const T& time) {
    if constexpr (is_a<T, std::chrono::duration>)
        return time.count();
    else
        return time.time_since_epoch().count();
}

/// Which alternative a variant holds.
template <class T>
constexpr std::size_t index_of(const T& value) {
    if constexpr (Expected<T>)
        return value.has_value() ? 0 : 1;
    else
        return value.index();
}

/// Returns `use(held)` for the alternative that a variant holds.
template <class T, class Use>
constexpr auto with_held(const T& value, Use&& use) {
    if constexpr (!Expected<T>)
        return std::visit(use, value);
    else if constexpr (std::is_void_v<Item<T>>)
        return value ? use(std::monostate()) : use(value.error());
    else
        return value ? use(*value) : use(value.error());
}

/// Calls `use(part)` for each part that the value holds, in the order in which they are encoded.
template <class T, class Use>
[[gnu::always_inline]] constexpr void for_each_part([[maybe_unused]] const T& value,
                                                    [[maybe_unused]] Use use) {
    if constexpr (kind_of<T> == Kind::optional) {
        if (value) use(*value);
    } else if constexpr (kind_of<T> == Kind::variant) {
        codec::with_held(value, use);
    } else if constexpr (kind_of<T> == Kind::container || kind_of<T> == Kind::array) {
        for (const typename T::value_type& item : value) use(item);
    } else if constexpr (ReadInPlace<T>) {
        codec::with_members(value, [&](const auto&... member) { (use(member), ...); });
    }
}

/// Calls `use(part, other_part)` for the parts at each position of two values.
template <ReadInPlace T, class Use>
[[gnu::always_inline]] constexpr void for_each_part(const T& value, const T& other,
                                                    [[maybe_unused]] Use use) {
    if constexpr (kind_of<T> == Kind::array)
        for (std::size_t i = 0; i < value.size(); ++i) use(value[i], other[i]);
    else
        codec::with_members(value, [&](const auto&... parts) {
            codec::with_members(other, [&](const auto&... others) { (use(parts, others), ...); });
        });
}

}  // namespace little_raft::node::detail::codec

#endif  // LITTLE_RAFT_NODE_KIND_HPP
