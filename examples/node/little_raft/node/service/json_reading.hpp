// The user's types from JSON. The conversions of nlohmann-json would ignore unknown fields, change
// numbers that do not fit, and name no field in their errors.
#ifndef LITTLE_RAFT_NODE_SERVICE_JSON_READING_HPP
#define LITTLE_RAFT_NODE_SERVICE_JSON_READING_HPP

#include <cmath>
#include <utility>

#include "json_writing.hpp"

namespace little_raft::node::detail::web {

/// Where a value stands in a request.
struct Place {
    const Place* outer = nullptr;
    std::string_view name = {};
    std::optional<std::size_t> index = {};

    /// Such as /items/0/price.
    std::string path() const {
        return outer ? outer->path() + '/' + (index ? std::to_string(*index) : std::string(name))
                     : "";
    }
    [[noreturn]] void refuse(const std::string& why) const {
        throw std::invalid_argument((outer ? "the field " + path() : "the body") + ' ' + why);
    }
    void require(bool holds, const char* why) const {
        if (!holds) refuse(why);
    }
};

/// A parameter of the URL has no type until its field is known. No body yields a binary value, so
/// such a value stands for a parameter.
inline json as_parameter(std::string_view text) { return json::binary({text.begin(), text.end()}); }
/// The text as JSON if it may be JSON and is valid, and otherwise as a string. service.cpp defines
/// this function, so that users' files compile no parser.
json value_of_parameter(const json& parameter, bool may_be_json);

/// Throws std::invalid_argument.
template <class T>
void read_json(const json& from, T& value, const Place& place);

template <std::integral T>
void read_value(const json& from, T& value, const Place& place) {
    constexpr auto min = +std::numeric_limits<T>::min(), max = +std::numeric_limits<T>::max();
    const auto take = [&](auto number) {
        value = static_cast<T>(number);
        return std::cmp_less_equal(min, number) && std::cmp_less_equal(number, max);
    };
    const auto is_exact = [](double number) {
        return std::abs(number) < 0x1p53 && std::trunc(number) == number;
    };
    const bool is_whole = from.is_number_float() ? is_exact(from.get<double>()) : from.is_number();
    if (from.is_number_unsigned() ? take(from.get<std::uint64_t>())
                                  : is_whole && take(from.get<std::int64_t>()))
        return;
    place.refuse(fmt::format("must be a whole number from {} to {}", min, max));
}

template <std::floating_point T>
void read_value(const json& from, T& value, const Place& place) {
    place.require(from.is_number(), "must be a number");
    place.require(
        std::abs(from.get<double>()) <= static_cast<double>(std::numeric_limits<T>::max()),
        "is too large");
    value = from.get<T>();
}

inline void read_value(const json& from, bool& value, const Place& place) {
    place.require(from.is_boolean(), "must be true or false");
    from.get_to(value);
}

inline void read_value(const json& from, std::string& value, const Place& place) {
    place.require(from.is_string(), "must be a string");
    from.get_to(value);
}

inline void read_value(const json& from, std::monostate&, const Place& place) {
    place.require(from.is_null(), "must be null");
}

template <class Count, class Period>
void read_value(const json& from, std::chrono::duration<Count, Period>& value, const Place& place) {
    Count count{};
    web::read_json(from, count, place);
    value = std::chrono::duration<Count, Period>(count);
}

template <WallClockTime T>
void read_value(const json& from, T& value, const Place& place) {
    using Unit = typename T::duration;
    const auto time = Timestamp::parse(from.is_string() ? from.get<std::string>() : "");
    place.require(time.has_value(), "must be a time such as \"2030-01-31T12:00:00Z\"");
    place.require(
        abs(time->seconds) + std::chrono::seconds(1) < std::chrono::duration<double>(Unit::max()),
        "is too far from the year 1970");
    value = T(std::chrono::floor<Unit>(time->seconds) + std::chrono::floor<Unit>(time->fraction));
}

template <JsonStruct T>
void read_value(const json& from, T& value, const Place& place) {
    place.require(from.is_object(), "must be a JSON object");
    for (const auto& given : from.get_ref<const json::object_t&>()) {
        bool is_known = false;
        web::for_each_field(value,
                            [&](const char* name, auto&) { is_known |= given.first == name; });
        Place{&place, given.first}.require(is_known, "is unknown");
    }
    web::for_each_field(value, [&]<class Field>(const char* name, Field& field) {
        const Place inner{&place, name};
        if (const auto found = from.find(name); found != from.end())
            web::read_json(*found, field, inner);
        else
            inner.require(is_a<Field, std::optional>, "is missing");
    });
}

/// False: the value is meant for another alternative.
template <class T>
bool read_alternative(const json& from, T& held, const Place& place) {
    if constexpr (JsonStruct<T>) {
        const std::string name = name_of<T>();
        if (!from.contains(name) || from.size() != 1) return false;
        web::read_json(from.front(), held, {&place, name});
    } else {
        try {
            web::read_json(from, held, place);
        } catch (const std::invalid_argument&) {
            return false;
        }
    }
    return true;
}

template <class... Types>
void read_value(const json& from, std::variant<Types...>& value, const Place& place) {
    if ((web::read_alternative(from, value.template emplace<Types>(), place) || ...)) return;
    std::string forms;
    ((forms += JsonStruct<Types> ? " {\"" + name_of<Types>() + "\": {...}}" : ""), ...);
    place.refuse("fits no alternative" + (forms.empty() ? "" : ", such as" + forms));
}

template <class T>
struct ItemOf {
    using Type = typename T::value_type;
};
template <class T>
requires requires { typename T::mapped_type; }
struct ItemOf<T> {
    using Type = std::pair<typename T::key_type, typename T::mapped_type>;
};

template <JsonList T>
void read_value(const json& from, T& value, const Place& place) {
    place.require(JsonMap<T> ? from.is_object() : from.is_array(),
                  JsonMap<T> ? "must be a JSON object" : "must be a list");
    value.clear();
    for (auto given = from.begin(); given != from.end(); ++given) {
        const std::size_t count = value.size();
        const Place inner = JsonMap<T> ? Place{&place, given.key()} : Place{&place, {}, count};
        typename ItemOf<T>::Type item{};
        if constexpr (JsonMap<T>) {
            web::read_json(as_parameter(given.key()), item.first, inner);
            web::read_json(*given, item.second, inner);
        } else {
            web::read_json(*given, item, inner);
        }
        value.insert(value.end(), std::move(item));
        inner.require(value.size() > count, "is given twice");
    }
}

template <codec::Tuple T>
void read_value(const json& from, T& value, const Place& place) {
    if (!from.is_array() || from.size() != std::tuple_size_v<T>)
        place.refuse(fmt::format("must be a list of {} items", std::tuple_size_v<T>));
    std::size_t index = 0;
    std::apply(
        [&](auto&... item) {
            ((web::read_json(from[index], item, {&place, {}, index}), ++index), ...);
        },
        value);
}

/// `kept` is what a conversion has made of `given`.
inline void require_kept(const json& given, const json& kept, const Place& place) {
    if (given.is_object()) {
        for (const auto& [name, field] : given.get_ref<const json::object_t&>()) {
            Place{&place, name}.require(kept.contains(name), "is unknown");
            require_kept(field, kept[name], {&place, name});
        }
    } else if (given.is_array() && kept.is_array() && given.size() == kept.size()) {
        for (std::size_t i = 0; i < given.size(); ++i)
            require_kept(given[i], kept[i], {&place, {}, i});
    } else {
        // The library finds -1 equal to the largest unsigned number.
        const bool is_same =
            given == kept && (!kept.is_number_unsigned() || given.get<double>() >= 0);
        place.require(is_same || (given.is_number() && kept.is_number_float()),
                      "cannot have that value");
    }
}

/// Enums, and types with their own from_json and to_json.
template <class T>
void read_value(const json& from, T& value, const Place& place) {
    constexpr bool has_conversion = std::same_as<T, json> || requires {
        nlohmann::adl_serializer<T>::from_json(from, value);
    };
    static_assert(
        has_conversion,
        "little_raft: list the fields of this type with LITTLE_RAFT_JSON, in its namespace");
    if constexpr (has_conversion) {
        try {
            value = from.get<T>();
        } catch (const std::exception& mistake) {
            place.refuse(std::string("is wrong: ") + mistake.what());
        }
        require_kept(from, web::write_json(value), place);
    }
}

template <class T>
void read_json(const json& from, T& value, const Place& place) {
    if constexpr (is_a<T, std::optional>) {
        value.reset();
        if (!from.is_null()) web::read_json(from, value.emplace(), place);
    } else if (from.is_binary()) {
        const json parsed = value_of_parameter(from, !std::same_as<T, std::string>);
        try {
            web::read_value(parsed, value, place);
        } catch (const std::invalid_argument&) {
            if (parsed.is_structured()) throw;
            web::read_value(value_of_parameter(from, false), value,
                            place);  // Such as the id "123".
        }
    } else {
        web::read_value(from, value, place);
    }
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_JSON_READING_HPP
