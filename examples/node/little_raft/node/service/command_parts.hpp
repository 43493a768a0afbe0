// Visits the parts of a command as the codec does. It reaches the parts that a user's from_json
// hides from read_json, but not the inside of a type with its own codec. It runs in the server's
// thread, before the command is submitted.
#ifndef LITTLE_RAFT_NODE_SERVICE_COMMAND_PARTS_HPP
#define LITTLE_RAFT_NODE_SERVICE_COMMAND_PARTS_HPP

#include <ranges>

#include "../codec/shape.hpp"

namespace little_raft::node::detail::web {

/// Calls `visit(part, initial)` for the value and for each part at any depth. `initial` points to
/// the part's default value, or is null if there is no default.
template <class T, class Visit>
void for_each_part(const T& value, const Visit& visit, const T* initial = nullptr) {
    visit(value, initial);
    [[maybe_unused]] const auto in_fields = [&](auto unpack) {
        unpack(value, [&](const auto&... fields) {
            unpack(initial ? *initial : value, [&](const auto&... initials) {
                (web::for_each_part(fields, visit, initial ? std::addressof(initials) : nullptr),
                 ...);
            });
        });
    };
    if constexpr (codec::EncodesItself<T> || std::same_as<T, std::string> || std::is_empty_v<T>) {
        return;
    } else if constexpr (codec::is_a<T, std::optional>) {
        if (value)
            web::for_each_part(*value, visit,
                               initial && *initial ? std::addressof(**initial) : nullptr);
    } else if constexpr (codec::is_a<T, std::variant>) {
        const auto address = [](const auto& held) -> const void* { return std::addressof(held); };
        const void* same =
            initial && initial->index() == value.index() ? std::visit(address, *initial) : nullptr;
        std::visit(
            [&]<class Held>(const Held& held) {
                web::for_each_part(held, visit, static_cast<const Held*>(same));
            },
            value);
    } else if constexpr (codec::Container<T> || (codec::Tuple<T> && std::ranges::range<T>)) {
        auto next_initial = std::begin(initial ? *initial : value);
        for (const auto& item : value) {
            if (initial && next_initial != std::end(*initial)) {
                const auto& initial_item = *next_initial;
                web::for_each_part(item, visit, std::addressof(initial_item));
                ++next_initial;
            } else {
                web::for_each_part(item, visit);
            }
        }
    } else if constexpr (codec::Tuple<T>) {
        in_fields([](const auto& whole, auto use) { std::apply(use, whole); });
    } else if constexpr (std::is_aggregate_v<T>) {
        if (!initial) initial = default_of<T>();
        in_fields([](const auto& whole, auto use) { detail::with_fields(whole, use); });
    }
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_COMMAND_PARTS_HPP
