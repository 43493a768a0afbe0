// The user's types as JSON. examples/guide/node_service.md has the table.
// Results are converted in the server's thread. json_reading.hpp also writes values, to check that
// a user's from_json has lost nothing.
#ifndef LITTLE_RAFT_NODE_SERVICE_JSON_WRITING_HPP
#define LITTLE_RAFT_NODE_SERVICE_JSON_WRITING_HPP

#include <functional>
#include <nlohmann/json.hpp>

#include "../codec/borrowed_parts.hpp"
#include "enum_values.hpp"
#include "marked_fields.hpp"
#include "timestamps.hpp"

namespace little_raft::node::detail::web {

using codec::is_a;
using nlohmann::json;

/// A result that has no exact response. The client gets the text.
struct Unsendable : std::runtime_error {
    using runtime_error::runtime_error;
};

/// A conversion that takes this text shows what it makes of a mistake.
inline constexpr const char* nonsense = "no such value?";

/// LITTLE_RAFT_JSON lists its fields.
template <class T>
concept HasListedFields = requires(T& value) {
    little_raft_json_fields(std::type_identity<T>(), value, 0);
};
template <class T>
concept HasOnlyCaller = HasCallerField<T> && sizeof(T) == sizeof(std::string);
template <class T>
concept JsonStruct = HasListedFields<T> || HasOnlyCaller<T> ||
    (std::is_empty_v<T> && !std::same_as<T, std::monostate>);
template <class T>
concept JsonMap = requires {
    typename T::mapped_type;
}
&&requires(T& map, typename T::key_type key) { map.at(key); }
&&(std::same_as<typename T::key_type, std::string> || std::integral<typename T::key_type>);
template <class T>
concept JsonList = !std::same_as<T, json> && !std::same_as<T, std::string> && codec::Container<T>;
/// A std::expected counts, unless the user has written a conversion for it.
template <class T>
concept JsonVariant = is_a<T, std::variant> ||
    (codec::Expected<T> && !std::is_constructible_v<json, const T&>);
template <class T>
concept WallClockTime = std::same_as<T, std::chrono::sys_time<typename T::duration>>;
/// As a field, it is missing, null, or a value.
template <class T>
concept NestedOptional = is_a<T, std::optional> && is_a<typename T::value_type, std::optional>;
template <class T>
concept HasFromJson = requires(const json& from, T& value) {
    nlohmann::adl_serializer<T>::from_json(from, value);
};

/// Calls `use(name, field)`.
template <class T>
void for_each_field([[maybe_unused]] T& value, [[maybe_unused]] const auto& use) {
    using Plain = std::remove_const_t<T>;
    if constexpr (HasListedFields<Plain>)
        little_raft_json_fields(std::type_identity<Plain>(), value, use);
}

/// Calls `use(name, std::type_identity<Field>())`. A result's type may have no default value.
template <class T>
void for_each_field_type([[maybe_unused]] const auto& use) {
    [[maybe_unused]] T* no_value = nullptr;
    if constexpr (HasListedFields<T>)
        little_raft_json_fields(std::type_identity<T>(), no_value, use);
}

template <class T>
std::string name_of() {
    return std::string(short_name(type_name<T>()));
}

/// Strings are checked later, when the JSON becomes text.
template <class T>
json write_json(const T& value);

template <class T>
json write_alternative(const T& held) {
    if constexpr (JsonStruct<T>)
        return json::object({{name_of<T>(), web::write_json(held)}});
    else
        return web::write_json(held);
}

template <class T>
json write_struct(const T& value) {
    json to(json::value_t::object);
    web::for_each_field(value, [&]<class Field>(const char* name, const Field& field) {
        if constexpr (NestedOptional<Field>)
            if (!field) return;
        to.get_ref<json::object_t&>().emplace(name, web::write_json(field));
    });
    return to;
}

template <class T>
json write_json([[maybe_unused]] const T& value) {
    static_assert(!PointsElsewhere<T>,
                  "little_raft: a result must not point into the state; return a copy");
    json to;
    if constexpr (JsonStruct<T>) {
        to = web::write_struct(value);
    } else if constexpr (is_a<T, std::optional>) {
        if (value) to = web::write_json(*value);
    } else if constexpr (JsonVariant<T>) {
        to = codec::with_held(value, [](const auto& held) { return web::write_alternative(held); });
    } else if constexpr (WallClockTime<T>) {
        to = Timestamp::of(value.time_since_epoch()).text();
    } else if constexpr (is_a<T, std::chrono::duration>) {
        to = value.count();
    } else if constexpr (JsonMap<T>) {
        to = json::object();
        for (const auto& [key, item] : value) to[fmt::to_string(key)] = web::write_json(item);
    } else if constexpr (JsonList<T>) {
        to = json::array();
        for (const auto& item : value) to.push_back(web::write_json<typename T::value_type>(item));
    } else if constexpr (codec::Tuple<T>) {
        to = std::apply([](const auto&... item) { return json::array({web::write_json(item)...}); },
                        value);
    } else if constexpr (std::is_constructible_v<json, const T&>) {
        if constexpr (std::is_enum_v<T>)
            if (web::is_missing_from_names(value))
                throw Unsendable(
                    fmt::format("NLOHMANN_JSON_SERIALIZE_ENUM does not list the value {} of {}",
                                detail::number_of(value), name_of<T>()));
        to = value;
    } else {
        static_assert(
            std::same_as<T, std::monostate>,
            "little_raft: list the fields of this type with LITTLE_RAFT_JSON, in its namespace");
    }
    return to;
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_JSON_WRITING_HPP
