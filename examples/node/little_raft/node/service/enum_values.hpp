// Which numbers a client may give for an enum. A number without an enumerator could end `apply`
// after a complete switch, on every replica and at each start. So the server's thread checks the
// numbers before it submits a command.
#ifndef LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP
#define LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP

#include <fmt/format.h>

#include <utility>

#include "command_parts.hpp"
#include "enum_names.hpp"

namespace little_raft::node::detail::web {

/// Programs also use enums as flags or as numbers, whose values need no enumerators.
template <class T>
concept HasBitOperators = requires(T a, T b) {
    a | b;
}
|| requires(T a, T b) { a& b; }
|| requires(T a, T b) { a |= b; };
template <class T>
concept UnscopedEnum = std::is_convertible_v<T, std::underlying_type_t<T>>;
template <class T>
concept DeclaredAsNumber = (!UnscopedEnum<T> && HasBitOperators<T>) || requires {
    little_raft_json_number(std::type_identity<T>());
};
template <class T>
concept MayBeNumber = UnscopedEnum<T> || DeclaredAsNumber<T>;

/// nlohmann-json declares a from_json for an enum of bool, but cannot compile it.
template <class T>
concept ReadableEnum = std::is_enum_v<T> && !std::same_as<std::underlying_type_t<T>, bool> &&
                       requires(const nlohmann::json& from, T& value) {
    nlohmann::adl_serializer<T>::from_json(from, value);
};

template <class T>
bool is_examined(T value) {
    return std::cmp_greater_equal(detail::number_of(value), examined_min) &&
           std::cmp_less_equal(detail::number_of(value), examined_max);
}

/// Whether the enum's from_json passes on a number that has no enumerator, as the default one does.
template <class T>
bool converts_any_number() {
    if constexpr (ReadableEnum<T>) {
        int unnamed = 0;
        while (examined_enumerators<T>().contains(unnamed)) ++unnamed;
        try {
            return std::cmp_equal(detail::number_of(nlohmann::json(unnamed).get<T>()), unnamed);
        } catch (const std::exception&) {
            return false;
        }
    } else {
        return false;
    }
}

/// Returns true unless the value is known to have an enumerator, or to need none. Beyond the
/// examined values, only the program's own conversion can vouch for it.
template <class T>
bool lacks_enumerator([[maybe_unused]] T value) {
    if constexpr (DeclaredAsNumber<T>) {
        return false;
    } else {
        if (web::is_examined(value))
            return !examined_enumerators<T>().contains(static_cast<int>(detail::number_of(value)));
        return web::row_of(value) ? web::is_missing_from_names(value) : converts_any_number<T>();
    }
}

/// Whether the program must say which numbers it expects. An enum with fewer than two examined
/// enumerators may be a type of ids, or have enumerators that the compiler does not show.
template <class T>
bool is_unchecked_enum() {
    if constexpr (std::is_enum_v<T>)
        if constexpr (!DeclaredAsNumber<T>)
            return (UnscopedEnum<T> || examined_enumerators<T>().size() < 2) &&
                   converts_any_number<T>();
    return false;
}

/// Continues a sentence about a value for which lacks_enumerator() holds.
template <class T>
std::string why_no_enumerator(T value) {
    return fmt::format("is not an enumerator of {}{}", short_name(type_name<T>()),
                       web::is_examined(value) ? "" : " that this service accepts");
}

/// Checks the enums that a user's from_json hides from read_json. It allows a field's default
/// value, which stays if no client can set the field.
template <class Command>
void require_enumerators(const Command& command) {
    web::for_each_part(
        command, []<class T>([[maybe_unused]] const T& part, [[maybe_unused]] const T* initial) {
            if constexpr (std::is_enum_v<T> && !codec::EncodesItself<T>)
                if ((!initial || part != *initial) && web::lacks_enumerator(part))
                    throw std::invalid_argument(fmt::format("{} {}", detail::number_of(part),
                                                            web::why_no_enumerator(part)));
        });
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP
