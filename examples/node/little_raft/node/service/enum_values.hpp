// Which numbers a client may give for an enum. A number without an enumerator could end `apply`
// after a complete switch, on every replica and at each start.
#ifndef LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP
#define LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP

#include <fmt/format.h>

#include <array>
#include <ranges>
#include <utility>

#include "../codec/shape.hpp"

namespace little_raft::node::detail::web {

/// Programs also use enums as flags or as numbers, whose values need no enumerators.
template <class T>
concept MayBeNumber = std::is_convertible_v<T, std::underlying_type_t<T>> || requires(T a, T b) {
    a | b;
} || requires(T a, T b) {
    a& b;
} || requires(T a, T b) {
    a |= b;
} || requires {
    little_raft_json_number(std::type_identity<T>());
};

template <class T>
auto number_of(T value) {
    return +static_cast<std::underlying_type_t<T>>(value);
}

/// Bit N is set if the compiler has no name for the value First + N.
template <class T, int First, std::size_t... N>
std::uint64_t unnamed_from(std::index_sequence<N...>) {
    std::string signature =
        signature_with_values<enum_with_value<T>(static_cast<std::size_t>(First) + N)...>();
    std::erase(signature, '-');  // The parser knows no negative numbers.
    return ~parse_enumerators(signature);
}

/// The compiler must be asked about each value. These values cover each enum of 8 bits.
template <class T>
bool is_known_as_unnamed(T value) {
    constexpr std::make_index_sequence<enumerator_limit> block;
    static const std::array unnamed = {unnamed_from<T, -128>(block), unnamed_from<T, -64>(block),
                                       unnamed_from<T, 0>(block),    unnamed_from<T, 64>(block),
                                       unnamed_from<T, 128>(block),  unnamed_from<T, 192>(block)};
    const auto number = web::number_of(value);
    if (std::cmp_less(number, -128) || std::cmp_greater(number, 255)) return false;
    const std::size_t at = static_cast<std::size_t>(number) + 128;
    return (unnamed.at(at / enumerator_limit) >> at % enumerator_limit & 1) != 0;
}

/// True only if the enum is a list of consecutive choices, and certainly lacks the value.
template <class T>
bool lacks_enumerator([[maybe_unused]] T value) {
    if constexpr (MayBeNumber<T>) {
        return false;
    } else {
        static const std::uint64_t named = enumerators_of<T>();
        const int count = std::popcount(named);
        return count >= 2 && std::countr_one(named >> std::countr_zero(named)) == count &&
               web::is_known_as_unnamed(value);
    }
}

/// Returns null if T has no default. The value is never destroyed, because the server's thread may
/// read it while the process exits.
template <class T>
const T* default_of() {
    if constexpr (std::is_default_constructible_v<T>) {
        static const T* const value = new T();
        return value;
    } else {
        return nullptr;
    }
}

/// A user's from_json hides its enums from read_json. So this function visits the parts of a
/// command as the codec does. It allows a field's default value, which stays if no client can set
/// the field. `blank` points to that value, or is null if there is no default.
template <class T>
void require_enumerators([[maybe_unused]] const T& value,
                         [[maybe_unused]] const T* blank = nullptr) {
    [[maybe_unused]] const auto in_fields = [&](auto unpack) {
        unpack(value, [&](const auto&... fields) {
            unpack(blank ? *blank : value, [&](const auto&... blanks) {
                (web::require_enumerators(fields, blank ? std::addressof(blanks) : nullptr), ...);
            });
        });
    };
    if constexpr (codec::EncodesItself<T> || std::same_as<T, std::string> || std::is_empty_v<T>) {
        return;
    } else if constexpr (std::is_enum_v<T>) {
        if ((!blank || value != *blank) && web::lacks_enumerator(value))
            throw std::invalid_argument(fmt::format(
                "{} is no enumerator of {}", web::number_of(value), short_name(type_name<T>())));
    } else if constexpr (codec::is_a<T, std::optional>) {
        if (value)
            web::require_enumerators(*value, blank && *blank ? std::addressof(**blank) : nullptr);
    } else if constexpr (codec::is_a<T, std::variant>) {
        const auto address = [](const auto& held) -> const void* { return std::addressof(held); };
        const void* same =
            blank && blank->index() == value.index() ? std::visit(address, *blank) : nullptr;
        std::visit(
            [&]<class Held>(const Held& held) {
                web::require_enumerators(held, static_cast<const Held*>(same));
            },
            value);
    } else if constexpr (codec::Container<T> || (codec::Tuple<T> && std::ranges::range<T>)) {
        auto next_blank = std::begin(blank ? *blank : value);
        for (const auto& item : value) {
            if (blank && next_blank != std::end(*blank)) {
                const auto& blank_item = *next_blank;
                web::require_enumerators(item, std::addressof(blank_item));
                ++next_blank;
            } else {
                web::require_enumerators(item);
            }
        }
    } else if constexpr (codec::Tuple<T>) {
        in_fields([](const auto& whole, auto use) { std::apply(use, whole); });
    } else if constexpr (std::is_aggregate_v<T>) {
        if (!blank) blank = default_of<T>();
        in_fields([](const auto& whole, auto use) { node::with_fields(whole, use); });
    }
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP
