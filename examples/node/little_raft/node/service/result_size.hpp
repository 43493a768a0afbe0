// Estimates the memory of a result, at less cost than a copy, in the thread that has the machine.
#ifndef LITTLE_RAFT_NODE_SERVICE_RESULT_SIZE_HPP
#define LITTLE_RAFT_NODE_SERVICE_RESULT_SIZE_HPP

#include "json_writing.hpp"

namespace little_raft::node::detail::web {

/// It follows write_json, but cannot look into a type with its own conversion.
template <class T>
std::size_t bytes_in([[maybe_unused]] const T& value) {
    std::size_t sum = 0;
    [[maybe_unused]] const auto add = [&](const auto&... parts) {
        ((sum += web::bytes_in(parts)), ...);
    };
    if constexpr (JsonStruct<T>) {
        web::for_each_field(value, [&](const char*, const auto& field) { add(field); });
    } else if constexpr (std::same_as<T, std::string>) {
        sum = value.size();
    } else if constexpr (std::same_as<T, json>) {
        if (value.is_string()) add(value.template get_ref<const json::string_t&>());
        if (value.is_array()) add(value.template get_ref<const json::array_t&>());
        if (value.is_object()) add(value.template get_ref<const json::object_t&>());
    } else if constexpr (is_a<T, std::optional>) {
        if (value) add(*value);
    } else if constexpr (JsonVariant<T>) {
        codec::with_held(value, add);
    } else if constexpr (JsonMap<T> || JsonList<T>) {
        for (const auto& item : value) add(item);
    } else if constexpr (codec::Tuple<T>) {
        std::apply(add, value);
    }
    return std::max(sum, sizeof(T));
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_RESULT_SIZE_HPP
