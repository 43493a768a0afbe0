// Visits the parts of a command as the codec does. It reaches the parts that a user's from_json
// hides from read_json, but not the inside of a type with its own codec. It runs in the server's
// thread, before the command is submitted.
#ifndef LITTLE_RAFT_NODE_SERVICE_COMMAND_PARTS_HPP
#define LITTLE_RAFT_NODE_SERVICE_COMMAND_PARTS_HPP

#include "../codec/shape.hpp"

namespace little_raft::node::detail::web {

/// Calls `visit(part, initial)` for the value and for each part at any depth. `initial` points to
/// the part's default value, or is null if there is no default.
template <class T, class Visit>
void for_each_part(const T& value, const Visit& visit, const T* initial = nullptr) {
    using codec::Kind;
    constexpr Kind kind = codec::kind_of<T>;
    visit(value, initial);
    if (kind == Kind::plain_struct && !initial) initial = default_of<T>();
    if (!initial)
        return codec::for_each_part(value,
                                    [&](const auto& part) { web::for_each_part(part, visit); });
    const auto visit_both = [&](const auto& part, const auto& its_default) {
        web::for_each_part(part, visit, std::addressof(its_default));
    };
    if constexpr (codec::ReadInPlace<T>) {
        codec::for_each_part(value, *initial, visit_both);
    } else if constexpr (kind == Kind::container) {
        auto next_initial = std::begin(*initial);
        codec::for_each_part(value, [&]<class Item>(const Item& item) {
            if (next_initial == std::end(*initial)) return web::for_each_part(item, visit);
            visit_both(item, static_cast<const Item&>(*next_initial++));
        });
    } else {
        codec::for_each_part(value, [&]<class Held>(const Held& held) {
            const Held* same = nullptr;
            codec::for_each_part(*initial, [&]<class Other>(const Other& other) {
                if constexpr (std::same_as<Other, Held> && !std::is_empty_v<Held>)
                    same = std::addressof(other);
            });
            web::for_each_part(held, visit, same);
        });
    }
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_COMMAND_PARTS_HPP
