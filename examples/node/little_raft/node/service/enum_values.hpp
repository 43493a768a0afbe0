// Which numbers a client may give for an enum. A number without an enumerator could end `apply`
// after a complete switch, on every replica and at each start. So the server's thread checks the
// numbers before it submits a command.
#ifndef LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP
#define LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP

#include <fmt/format.h>

#include <array>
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

template <class T>
auto number_of(T value) {
    return +static_cast<std::underlying_type_t<T>>(value);
}

/// Bit N is set if the compiler has no name for the value First + N.
template <class T, int First, std::size_t... N>
std::uint64_t unnamed_from(std::index_sequence<N...>) {
    return ~parse_enumerators(
        signature_with_values<enum_with_value<T>(static_cast<std::size_t>(First) + N)...>());
}

/// The compiler must be asked about each value. These values cover each enum of 8 bits.
template <class T>
bool is_examined(T value) {
    return std::cmp_greater_equal(web::number_of(value), -128) &&
           std::cmp_less_equal(web::number_of(value), 255);
}

/// The value must be one of those that are examined.
template <class T>
bool is_known_as_unnamed(T value) {
    constexpr std::make_index_sequence<enumerator_limit> block;
    static const std::array unnamed = {unnamed_from<T, -128>(block), unnamed_from<T, -64>(block),
                                       unnamed_from<T, 0>(block),    unnamed_from<T, 64>(block),
                                       unnamed_from<T, 128>(block),  unnamed_from<T, 192>(block)};
    const std::size_t at = static_cast<std::size_t>(web::number_of(value)) + 128;
    return (unnamed.at(at / enumerator_limit) >> at % enumerator_limit & 1) != 0;
}

/// Whether the program itself says how this value is spelled in JSON.
template <class T>
bool has_json_name(T value) {
    if (web::row_of(value)) return !web::is_missing_from_names(value);
    if constexpr (std::is_constructible_v<nlohmann::json, T>)
        return !nlohmann::json(value).is_number();
    else
        return false;
}

/// Returns true if the enum is a list of consecutive choices, and is not known to have the value.
template <class T>
bool lacks_enumerator([[maybe_unused]] T value) {
    if constexpr (MayBeNumber<T>) {
        return false;
    } else {
        static const std::uint64_t named = enumerators_of<T>();
        const int count = std::popcount(named);
        return count >= 2 && std::countr_one(named >> std::countr_zero(named)) == count &&
               (web::is_examined(value) ? web::is_known_as_unnamed(value)
                                        : !web::has_json_name(value));
    }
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
                    throw std::invalid_argument(
                        fmt::format("{} {}", web::number_of(part), web::why_no_enumerator(part)));
        });
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP
