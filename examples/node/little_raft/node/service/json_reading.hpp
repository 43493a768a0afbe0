// The user's types from JSON. The conversions of nlohmann-json would ignore unknown fields, change
// numbers that do not fit, and name no field in their errors. All reading runs in the server's
// thread, before the node sees the request.
#ifndef LITTLE_RAFT_NODE_SERVICE_JSON_READING_HPP
#define LITTLE_RAFT_NODE_SERVICE_JSON_READING_HPP

#include <charconv>
#include <cmath>
#include <utility>

#include "json_writing.hpp"

namespace little_raft::node::detail::web {

/// Where a value stands in a request.
struct Place {
    const Place* outer = nullptr;
    std::string_view name = {};
    std::optional<std::size_t> index = {};
    /// Only the spelling that write_json uses is taken. Where several readings could fit, a strict
    /// attempt comes first. So a further spelling never changes the meaning of a valid request.
    bool is_strict = outer && outer->is_strict;
    std::string_view caller = outer ? outer->caller : std::string_view();

    Place strictly() const {
        return {.outer = outer, .name = name, .index = index, .is_strict = true, .caller = caller};
    }
    /// Returns a text such as /items/0/price.
    std::string path() const {
        return outer ? outer->path() + '/' + (index ? std::to_string(*index) : std::string(name))
                     : "";
    }
    [[noreturn]] void refuse(const std::string& why) const {
        throw std::invalid_argument((outer ? "the field " + path() : "the request body") + ' ' +
                                    why);
    }
    void require(bool holds, const char* why) const {
        if (!holds) refuse(why);
    }
};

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

/// Runs a user's from_json, and then the matching to_json.
using Conversion = json (*)(const json&);
/// `kept` is what the conversion has made of `given`. service.cpp defines this function with a
/// ConversionCheck.
void require_kept(const json& given, const json& kept, Conversion convert, const Place& place);

/// Throws std::invalid_argument.
template <class T>
void read_json(const json& from, T& value, const Place& place);

template <std::integral T>
void read_value(const json& from, T& value, const Place& place) {
    constexpr auto min = +std::numeric_limits<T>::min(), max = +std::numeric_limits<T>::max();
    // JavaScript's numbers have only 53 bits, so its programs send such integers as strings.
    if constexpr (sizeof(T) == 8) {
        if (from.is_string() && !place.is_strict) {
            const auto& text = from.get_ref<const std::string&>();
            std::from_chars(text.data(), text.data() + text.size(), value);
            if (std::to_string(value) == text) return;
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
        return;
    place.refuse(fmt::format("must be an integer from {} to {}", min, max));
}

template <std::floating_point T>
void read_value(const json& from, T& value, const Place& place) {
    place.require(from.is_number(), "must be a number");
    place.require(
        std::abs(from.get<double>()) <= static_cast<double>(std::numeric_limits<T>::max()),
        "is too large");
    value = from.get<T>();
    place.require(!place.is_strict || value != 0 || from.get<double>() == 0, "is too close to 0");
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
    std::string text = from.is_string() ? from.get<std::string>() : "";
    constexpr bool is_date =
        std::ratio_greater_equal_v<typename T::period, std::chrono::days::period>;
    if (is_date && !place.is_strict && text.find(':') == text.npos) text += "T00:00:00Z";
    const std::optional<Timestamp> time = Timestamp::parse(text);
    place.require(time.has_value(), "must be a time such as \"2030-01-31T12:00:00Z\"");
    const std::optional<Unit> since_epoch = time->as<Unit>();
    place.require(since_epoch.has_value(), "is too far from the year 1970");
    // Other times are rounded down. A date is not, or a client's time zone could shift its day.
    if constexpr (std::integral<typename T::rep>)
        place.require(Timestamp::of(*since_epoch) == time || (!is_date && !place.is_strict),
                      is_date ? "must be a date such as \"2030-01-31\", or its midnight in UTC"
                              : "is more precise than its time unit allows");
    value = T(*since_epoch);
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
    if constexpr (HasCallerField<T>)
        web::set_caller(value.*little_raft_json_caller(&value).second, place.caller);
    web::for_each_field(value, [&]<class Field>(const char* name, Field& field) {
        const bool is_body = !place.outer && name == body_field_of<T>();
        const Place inner = is_body ? place : Place{&place, name};
        const auto found = from.find(name);
        if (name == caller_field_of<T>())
            return inner.require(found == from.end(),
                                 "holds the caller's identity, which clients cannot set");
        if (found == from.end()) return inner.require(is_a<Field, std::optional>, "is missing");
        if constexpr (NestedOptional<Field>)
            web::read_json(*found, field.emplace(), inner);
        else
            web::read_json(*found, field, inner);
    });
}

template <class T>
bool try_to_read(const json& from, T& value, const Place& place) {
    try {
        web::read_json(from, value, place);
        return true;
    } catch (const std::invalid_argument&) {
        return false;
    }
}

/// Returns false if the value is meant for another alternative. The name of a struct leaves no
/// doubt, so a struct needs no strict attempt.
template <class T>
bool read_alternative(const json& from, T& held, const Place& place,
                      [[maybe_unused]] bool is_strict) {
    if constexpr (JsonStruct<T>) {
        const std::string name = name_of<T>();
        if (!from.contains(name) || from.size() != 1) return false;
        web::read_json(from.front(), held, {&place, name});
        return true;
    } else {
        return web::try_to_read(from, held, is_strict ? place.strictly() : place);
    }
}

template <class... Types>
void read_value(const json& from, std::variant<Types...>& value, const Place& place) {
    const auto fits = [&](bool is_strict) {
        return (web::read_alternative(from, value.template emplace<Types>(), place, is_strict) ||
                ...);
    };
    if (fits(true) || (!place.is_strict && fits(false))) return;
    std::string forms;
    ((forms += JsonStruct<Types> ? " {\"" + name_of<Types>() + "\": {...}}" : ""), ...);
    place.refuse("does not match any alternative" + (forms.empty() ? "" : ", such as" + forms));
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
                  JsonMap<T> ? "must be a JSON object" : "must be a JSON array");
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
        inner.require(value.size() > count, "is given more than once");
    }
}

template <codec::Tuple T>
void read_value(const json& from, T& value, const Place& place) {
    if (!from.is_array() || from.size() != std::tuple_size_v<T>)
        place.refuse(fmt::format("must be a JSON array of {} items", std::tuple_size_v<T>));
    std::size_t index = 0;
    std::apply(
        [&](auto&... item) {
            ((web::read_json(from[index], item, {&place, {}, index}), ++index), ...);
        },
        value);
}

inline void read_value(const json& from, json& value, const Place&) { value = from; }

/// Reads enums, and types with their own from_json and to_json.
template <class T>
void read_value(const json& from, T& value, const Place& place) {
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
        require_kept(from, kept, convert, place);
        if constexpr (std::is_enum_v<T>)
            if (web::lacks_enumerator(value)) place.refuse(web::why_no_enumerator(value));
    }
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
        web::read_value(one_item, value, place);
        return true;
    } else if constexpr (is_a<T, std::variant>) {
        if (is_structured<T> && (text.starts_with('[') || text.starts_with('{'))) return false;
        web::read_value(from, value, place);
        return true;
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
void read_parameter(const json& from, T& value, const Place& place) {
    if (!place.is_strict && (web::try_to_read(from, value, place.strictly()) ||
                             web::read_query_spelling(from, value, place)))
        return;
    const json text = value_of_parameter(from, false);  // An id may look like a number.
    if constexpr (std::same_as<T, std::string>) return web::read_value(text, value, place);
    const json parsed = is_structured<T> ? value_of_parameter(from, true) : value_if_json(from);
    if (is_structured<T> && parsed.is_structured()) return web::read_value(parsed, value, place);
    const bool is_plain_variant = is_a<T, std::variant> && !is_structured<T>;
    if ((!is_plain_variant || is_meant_as_json(parsed, text)) &&
        web::try_to_read(parsed, value, place))
        return;
    if (web::try_to_read(text, value, place)) return;
    const bool blames_json = std::is_scalar_v<T> || parsed.is_structured();
    web::read_value(blames_json ? parsed : text, value, place);  // It throws the reason.
}

template <class T>
void read_json(const json& from, T& value, const Place& place) {
    if constexpr (is_a<T, std::optional>) {
        value.reset();
        if (!from.is_null()) web::read_json(from, value.emplace(), place);
    } else if (from.is_binary()) {
        web::read_parameter(from, value, place);
    } else {
        place.require(JsonArray<T> || is_a<T, std::variant> || !is_repeated_parameter(from),
                      "is given more than once");
        web::read_value(from, value, place);
    }
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_JSON_READING_HPP
