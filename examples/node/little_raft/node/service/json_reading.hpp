// The user's types from JSON. The conversions of nlohmann-json would ignore unknown fields, change
// numbers that do not fit, and name no field in their errors. All reading runs in the server's
// thread, before the node sees the request.
#ifndef LITTLE_RAFT_NODE_SERVICE_JSON_READING_HPP
#define LITTLE_RAFT_NODE_SERVICE_JSON_READING_HPP

#include <charconv>
#include <cmath>
#include <utility>

#include "json_place.hpp"

namespace little_raft::node::detail::web {

/// A parameter of the URL has no type until its field is known. No body yields a binary value, so
/// such a value stands for a parameter.
inline json as_parameter(std::string_view text) { return json::binary({text.begin(), text.end()}); }
/// A key that the query repeats is a list of parameters.
inline bool is_repeated_parameter(const json& value) {
    return value.is_array() && !value.empty() && value.front().is_binary();
}
/// The text as JSON if it may be JSON and is valid, and otherwise as a string. service.cpp defines
/// this function, so that users' files compile no parser.
json value_of_parameter(const json& parameter, bool may_be_json);
/// The same, but JSON that the parser refuses, as for a repeated key, is a string too.
inline json value_if_json(const json& parameter) {
    try {
        return value_of_parameter(parameter, true);
    } catch (const std::invalid_argument&) {
        return value_of_parameter(parameter, false);
    }
}

/// `kept` is what the conversion has made of `given`. service.cpp defines this function with a
/// ConversionCheck. It returns as read_json does.
bool check_kept(const json& given, const json& kept, Conversion convert, const Place& place);

/// Throws std::invalid_argument. If the place is an attempt, it may return false instead.
template <class T>
bool read_json(const json& from, T& value, const Place& place);

template <std::integral T>
bool read_value(const json& from, T& value, const Place& place) {
    constexpr auto min = +std::numeric_limits<T>::min(), max = +std::numeric_limits<T>::max();
    // JavaScript's numbers have only 53 bits, so its programs send such integers as strings.
    if constexpr (sizeof(T) == 8) {
        if (from.is_string() && !place.is_strict) {
            const auto& text = from.get_ref<const std::string&>();
            std::from_chars(text.data(), text.data() + text.size(), value);
            if (std::to_string(value) == text) return true;
        }
    }
    const auto take = [&](auto number) {
        value = static_cast<T>(number);
        return std::cmp_less_equal(min, number) && std::cmp_less_equal(number, max);
    };
    const auto is_exact = [&](double number) {
        return !place.is_strict && std::abs(number) < 0x1p53 && std::trunc(number) == number;
    };
    const bool is_whole = from.is_number_float() ? is_exact(from.get<double>()) : from.is_number();
    if (from.is_number_unsigned() ? take(from.get<std::uint64_t>())
                                  : is_whole && take(from.get<std::int64_t>()))
        return true;
    if (place.is_attempt) return false;
    place.refuse(fmt::format("must be an integer from {} to {}", min, max));
}

template <std::floating_point T>
bool read_value(const json& from, T& value, const Place& place) {
    constexpr auto max = static_cast<double>(std::numeric_limits<T>::max());
    if (!place.expect(from.is_number(), "must be a number") ||
        !place.expect(std::abs(from.get<double>()) <= max, "is too large"))
        return false;
    value = from.get<T>();
    return place.expect(!place.is_strict || value != 0 || from.get<double>() == 0,
                        "is too close to 0");
}

inline bool read_value(const json& from, bool& value, const Place& place) {
    if (from.is_boolean()) from.get_to(value);
    return place.expect(from.is_boolean(), "must be true or false");
}

inline bool read_value(const json& from, std::string& value, const Place& place) {
    if (from.is_string()) from.get_to(value);
    return place.expect(from.is_string(), "must be a string");
}

inline bool read_value(const json& from, std::monostate&, const Place& place) {
    return place.expect(from.is_null(), "must be null");
}

template <class Count, class Period>
bool read_value(const json& from, std::chrono::duration<Count, Period>& value, const Place& place) {
    Count count{};
    if (!web::read_json(from, count, place)) return false;
    value = std::chrono::duration<Count, Period>(count);
    return true;
}

template <WallClockTime T>
bool read_value(const json& from, T& value, const Place& place) {
    using Unit = typename T::duration;
    std::string text = from.is_string() ? from.get<std::string>() : "";
    constexpr bool is_date =
        std::ratio_greater_equal_v<typename T::period, std::chrono::days::period>;
    if (is_date && !place.is_strict && text.find(':') == text.npos) text += "T00:00:00Z";
    const std::optional<Timestamp> time = Timestamp::parse(text);
    if (!place.expect(time.has_value(), "must be a time such as \"2030-01-31T12:00:00Z\""))
        return false;
    const std::optional<Unit> since_epoch = time->as<Unit>();
    place.require(since_epoch.has_value(), "is too far from the year 1970");
    value = T(*since_epoch);
    // Other times are rounded down. A date is not, or a client's time zone could shift its day.
    if constexpr (std::integral<typename T::rep>)
        return place.expect(Timestamp::of(*since_epoch) == time || (!is_date && !place.is_strict),
                            is_date
                                ? "must be a date such as \"2030-01-31\", or its midnight in UTC"
                                : "is more precise than its time unit allows");
    return true;
}

template <JsonStruct T>
bool read_value(const json& from, T& value, const Place& place) {
    if (!place.expect(from.is_object(), "must be a JSON object")) return false;
    for (const auto& given : from.get_ref<const json::object_t&>()) {
        bool is_known = false;
        web::for_each_field(value,
                            [&](const char* name, auto&) { is_known |= given.first == name; });
        if (!Place{&place, given.first}.expect(is_known, "is unknown")) return false;
    }
    if constexpr (HasCallerField<T>)
        web::set_caller(value.*little_raft_json_caller(&value).second, place.caller);
    const auto read_field = [&]<class Field>(const char* name, Field& field) {
        const bool is_body = !place.outer && name == body_field_of<T>();
        const Place inner = is_body ? place : Place{&place, name};
        const auto found = from.find(name);
        if (name == caller_field_of<T>())
            return inner.expect(found == from.end(),
                                "holds the caller's identity, which clients cannot set");
        if (found == from.end()) return inner.expect(is_a<Field, std::optional>, "is missing");
        if constexpr (NestedOptional<Field>)
            return web::read_json(*found, field.emplace(), inner);
        else
            return web::read_json(*found, field, inner);
    };
    bool fits = true;
    web::for_each_field(
        value, [&](const char* name, auto& field) { fits = fits && read_field(name, field); });
    return fits;
}

template <class T>
bool try_to_read(const json& from, T& value, Place place) {
    place.is_attempt = true;
    try {
        return web::read_json(from, value, place);
    } catch (const std::invalid_argument&) {
        return false;
    }
}

/// Returns nothing if the value is meant for another alternative. The name of a struct leaves no
/// doubt, so a struct needs no strict attempt.
template <class T>
std::optional<bool> read_alternative(const json& from, T& held, const Place& place,
                                     [[maybe_unused]] bool is_strict) {
    if constexpr (JsonStruct<T>) {
        static const std::string name = name_of<T>();
        if (!from.contains(name) || from.size() != 1) return std::nullopt;
        return web::read_json(from.front(), held, {&place, name});
    } else {
        if (web::try_to_read(from, held, is_strict ? place.strictly() : place)) return true;
        return std::nullopt;
    }
}

template <class... Types>
bool read_value(const json& from, std::variant<Types...>& value, const Place& place) {
    std::optional<bool> fits;
    const auto finds_alternative = [&](bool is_strict) {
        return (
            (fits = web::read_alternative(from, value.template emplace<Types>(), place, is_strict))
                .has_value() ||
            ...);
    };
    if (finds_alternative(true) || (!place.is_strict && finds_alternative(false))) return *fits;
    if (place.is_attempt) return false;
    std::string forms;
    ((forms += JsonStruct<Types> ? " {\"" + name_of<Types>() + "\": {...}}" : ""), ...);
    place.refuse("does not match any alternative" + (forms.empty() ? "" : ", such as" + forms));
}

/// A key is read like a parameter of a URL. The usual spellings need no parser.
template <class Key>
bool read_key(const std::string& text, Key& key, const Place& place) {
    if constexpr (std::same_as<Key, std::string>) {
        key = text;
        return true;
    } else if constexpr (std::integral<Key> && !std::same_as<Key, bool>) {
        std::int64_t number = 0;
        std::from_chars(text.data(), text.data() + text.size(), number);
        const bool is_plain = std::to_string(number) == text;
        return web::read_json(is_plain ? json(number) : as_parameter(text), key, place);
    } else {
        return web::read_json(as_parameter(text), key, place);
    }
}

template <JsonList T>
bool read_value(const json& from, T& value, const Place& of_list) {
    Place place = of_list;
    if (!place.expect(JsonMap<T> ? from.is_object() : from.is_array(),
                      JsonMap<T> ? "must be a JSON object" : "must be a JSON array"))
        return false;
    std::vector<Conversion> checking;
    if (!place.checking) place.checking = &checking;
    value.clear();
    auto append = codec::appender_to(value);
    for (auto given = from.begin(); given != from.end(); ++given) {
        const std::size_t count = value.size();
        const Place inner = JsonMap<T> ? Place{&place, given.key()} : Place{&place, {}, count};
        codec::Item<T> item{};
        if constexpr (JsonMap<T>) {
            if (!web::read_key(given.key(), item.first, inner) ||
                !web::read_json(*given, item.second, inner))
                return false;
        } else if (!web::read_json(*given, item, inner)) {
            return false;
        }
        append(item);
        inner.require(value.size() > count, "is given more than once");
    }
    return true;
}

template <codec::Tuple T>
bool read_value(const json& from, T& value, const Place& place) {
    if (!from.is_array() || from.size() != std::tuple_size_v<T>) {
        if (place.is_attempt) return false;
        place.refuse(fmt::format("must be a JSON array of {} items", std::tuple_size_v<T>));
    }
    std::size_t next = 0;
    [[maybe_unused]] const auto read_item = [&](auto& item) {
        const std::size_t index = next++;
        return web::read_json(from[index], item, {&place, {}, index});
    };
    return std::apply([&](auto&... items) { return (read_item(items) && ...); }, value);
}

inline bool read_value(const json& from, json& value, const Place&) {
    value = from;
    return true;
}

/// Reads enums, and types with their own from_json and to_json.
template <class T>
bool read_value(const json& from, T& value, const Place& place) {
    static_assert(
        HasFromJson<T>,
        "little_raft: list the fields of this type with LITTLE_RAFT_JSON, in its namespace");
    static_assert(!HasCallerField<T>,
                  "little_raft: a struct with a caller field needs LITTLE_RAFT_JSON");
    if constexpr (HasFromJson<T>) {
        json kept;
        try {
            value = from.get<T>();
            kept = web::write_json(value);
        } catch (const std::exception& mistake) {
            place.refuse(std::string("is invalid: ") + mistake.what());
        }
        const Conversion convert = [](const json& other) {
            return web::write_json(other.get<T>());
        };
        if (!check_kept(from, kept, convert, place)) return false;
        if constexpr (std::is_enum_v<T>)
            if (web::lacks_enumerator(value)) place.refuse(web::why_no_enumerator(value));
    }
    return true;
}

template <class T>
concept JsonArray = (JsonList<T> && !JsonMap<T>) || codec::Tuple<T>;

/// The OpenAPI description has JSON in a URL only for a structured type, and otherwise plain text.
template <class T>
inline constexpr bool is_structured = JsonStruct<T> || JsonList<T> || codec::Tuple<T>;
template <class T>
inline constexpr bool is_structured<std::optional<T>> = is_structured<T>;
template <class... Types>
inline constexpr bool is_structured<std::variant<Types...>> = (is_structured<Types> || ...);

/// Reads what libraries for URLs write instead of JSON. Returns false for any other spelling.
template <class T>
bool read_query_spelling(const json& from, [[maybe_unused]] T& value,
                         [[maybe_unused]] const Place& place) {
    const std::string text(from.get_binary().begin(), from.get_binary().end());
    if constexpr (std::same_as<T, bool>) {
        value = text == "True" || text == "1";
        return value || text == "False" || text == "0";
    } else if constexpr (JsonArray<T>) {
        if (place.index) return false;  // An item becomes no further list.
        const json parsed = value_if_json(from), one_item = json::array({from});
        if (parsed.is_array())
            return web::try_to_read(parsed, value, place) ||
                   web::try_to_read(one_item, value, place);
        return web::read_value(one_item, value, place.finally());
    } else if constexpr (is_a<T, std::variant>) {
        if (is_structured<T> && (text.starts_with('[') || text.starts_with('{'))) return false;
        return web::read_value(from, value, place.finally());
    } else {
        return false;
    }
}

/// Whether a variant of plain values may read the text as this JSON. Many strings look like JSON,
/// so it must be spelt as in a response, except that clients differ in how they spell a
/// floating-point number. Quotes count only around a text that would need them.
inline bool is_meant_as_json(const json& parsed, const json& text) {
    if (parsed.is_number_float())
        return text.get_ref<const std::string&>().find_first_of(" \t\r\n") == std::string::npos;
    if (!parsed.is_string()) return parsed.is_structured() || text == parsed.dump();
    const json inner = value_if_json(as_parameter(parsed.get_ref<const std::string&>()));
    return inner.is_primitive() && !inner.is_string() && is_meant_as_json(inner, parsed);
}

/// A URL does not tell the number 5 from the string "5", so the field's type decides.
template <class T>
bool read_parameter(const json& from, T& value, const Place& place) {
    if (!place.is_strict && (web::try_to_read(from, value, place.strictly()) ||
                             web::read_query_spelling(from, value, place)))
        return true;
    const json text = value_of_parameter(from, false);  // An id may look like a number.
    if constexpr (std::same_as<T, std::string>) return web::read_value(text, value, place);
    const json parsed = is_structured<T> ? value_of_parameter(from, true) : value_if_json(from);
    if (is_structured<T> && parsed.is_structured()) return web::read_value(parsed, value, place);
    const bool is_plain_variant = is_a<T, std::variant> && !is_structured<T>;
    if ((!is_plain_variant || is_meant_as_json(parsed, text)) &&
        web::try_to_read(parsed, value, place))
        return true;
    if (web::try_to_read(text, value, place)) return true;
    const bool blames_json = std::is_scalar_v<T> || parsed.is_structured();
    return web::read_value(blames_json ? parsed : text, value, place);  // It throws the reason.
}

template <class T>
bool read_json(const json& from, T& value, const Place& place) {
    if constexpr (is_a<T, std::optional>) {
        value.reset();
        return from.is_null() || web::read_json(from, value.emplace(), place);
    } else if (from.is_binary()) {
        return web::read_parameter(from, value, place);
    } else {
        place.require(JsonArray<T> || is_a<T, std::variant> || !is_repeated_parameter(from),
                      "is given more than once");
        return web::read_value(from, value, place);
    }
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_JSON_READING_HPP
