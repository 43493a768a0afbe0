// Which numbers a client may give for an enum. A number without an enumerator could end `apply`
// after a complete switch, on every replica and at each start.
#ifndef LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP
#define LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP

#include <fmt/format.h>

#include <ranges>

#include "../codec/shape.hpp"

namespace little_raft::node::detail::web {

/// Programs also use enums as flags or as numbers, whose values need no enumerators.
template <class T>
concept MayBeNumber = std::is_convertible_v<T, std::underlying_type_t<T>> || requires(T value) {
    value | value;
} || requires(T value) {
    value& value;
} || requires(T value) {
    value |= value;
} || requires {
    little_raft_json_number(std::type_identity<T>());
};

template <class T>
auto number_of(T value) {
    return +static_cast<std::underlying_type_t<T>>(value);
}

/// True only if the enum is a list of consecutive choices, and certainly lacks the value.
template <class T>
bool lacks_enumerator([[maybe_unused]] T value) {
    if constexpr (MayBeNumber<T>) {
        return false;
    } else {
        static const std::uint64_t named = enumerators_of<T>();
        const auto number = static_cast<std::uint64_t>(web::number_of(value));
        const int count = std::popcount(named);
        return count >= 2 && std::countr_one(named >> std::countr_zero(named)) == count &&
               number < enumerator_limit && (named >> number & 1) == 0;
    }
}

/// A user's from_json hides its enums from read_json. So this function visits the parts of a
/// command as the codec does. It allows 0, which a field has if no client can set it.
template <class T>
void require_enumerators([[maybe_unused]] const T& value) {
    [[maybe_unused]] const auto in_each = [](const auto&... parts) {
        (web::require_enumerators(parts), ...);
    };
    if constexpr (codec::EncodesItself<T> || std::same_as<T, std::string>) {
        return;
    } else if constexpr (std::is_enum_v<T>) {
        if (value != T{} && web::lacks_enumerator(value))
            throw std::invalid_argument(fmt::format(
                "{} is no enumerator of {}", web::number_of(value), short_name(type_name<T>())));
    } else if constexpr (codec::is_a<T, std::optional>) {
        if (value) in_each(*value);
    } else if constexpr (codec::is_a<T, std::variant>) {
        std::visit(in_each, value);
    } else if constexpr (codec::Container<T> || (codec::Tuple<T> && std::ranges::range<T>)) {
        for (const auto& item : value) in_each(item);
    } else if constexpr (codec::Tuple<T>) {
        std::apply(in_each, value);
    } else if constexpr (std::is_aggregate_v<T> && !std::is_empty_v<T>) {
        node::with_fields(value, in_each);
    }
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ENUM_VALUES_HPP
