// The user's types as JSON Schema. The cases follow those of write_json.
// Schemas are made in NodeService::run, before the server's thread starts.
#ifndef LITTLE_RAFT_NODE_SERVICE_JSON_SCHEMA_HPP
#define LITTLE_RAFT_NODE_SERVICE_JSON_SCHEMA_HPP

#include <cctype>
#include <set>

#include "json_reading.hpp"

namespace little_raft::node::detail::web {

inline json of_type(const char* type) { return {{"type", type}}; }

inline json reference_to(const std::string& component) {
    return {{"$ref", "#/components/" + component}};
}

inline json::array_t alternatives_of(const json& schema) {
    return schema.contains("anyOf") ? schema["anyOf"].get_ref<const json::array_t&>()
                                    : json::array_t(1, schema);
}

inline json union_of(const json::array_t& schemas) {
    json all = json::array();
    for (const json& schema : schemas)
        for (const json& each : alternatives_of(schema))
            if (std::find(all.begin(), all.end(), each) == all.end()) all.push_back(each);
    return all.size() == 1 ? all[0] : json{{"anyOf", all}};
}

/// Turns "get open-jobs" into "getOpenJobs". Appends a number if that name is taken.
inline std::string claim_identifier(std::string_view words, std::set<std::string>& taken) {
    std::string stem;
    bool begins_word = false;
    for (const char c : words) {
        const auto byte = static_cast<unsigned char>(c);
        const bool is_kept = byte < 0x80 && std::isalnum(byte);
        if (is_kept) stem += begins_word ? static_cast<char>(std::toupper(byte)) : c;
        begins_word = !is_kept;
    }
    std::string name = stem;
    for (int number = 2; name.empty() || !taken.insert(name).second; ++number)
        name = stem + std::to_string(number);
    return name;
}

template <class T>
std::string title_of(std::type_identity<T>) {
    return JsonStruct<T> ? name_of<T>() : "";
}
/// Page<Job> becomes "PageJob". Other arguments than listed structs are left out, because
/// compilers spell them differently.
template <template <class...> class Template, class... Arguments>
std::string title_of(std::type_identity<Template<Arguments...>>) {
    return (name_of<Template<Arguments...>>() + ... +
            (HasListedFields<Arguments> ? name_of<Arguments>() : ""));
}

/// The compiler can be asked about each value of such an enum.
template <class T>
concept ByteEnum = sizeof(T) == 1 && !MayBeNumber<T>;

/// Returns the JSON of the known enumerators. A user's conversion sees no other value.
template <class T>
json::array_t spellings_of_enum() {
    json::array_t spellings;
    const auto add = [&](const auto& make_value) {
        try {
            const json spelling = web::write_json(make_value());
            if (std::count(spellings.begin(), spellings.end(), spelling) == 0)
                spellings.push_back(spelling);
        } catch (const std::exception&) {
            return;  // No request or response can have this value.
        }
    };
    for (const auto& [number, name] : examined_enumerators<T>())
        add([value = static_cast<T>(number)] { return value; });
    // The first pair of NLOHMANN_JSON_SERIALIZE_ENUM often gives null to the value -1.
    if constexpr (ReadableEnum<T>) add([] { return json(nonsense).get<T>(); });
    return spellings;
}

inline json schema_of_enum(const json::array_t& spellings, bool are_all_known) {
    json::array_t types;
    for (const json& spelling : spellings)
        types.push_back(of_type(spelling.is_number_integer() ? "integer" : spelling.type_name()));
    if (types.empty()) return json::object();
    json schema = union_of(types);
    schema[are_all_known && schema != of_type("integer") ? "enum" : "examples"] = spellings;
    return schema;
}

/// The named schemas of one description.
struct Components {
    json schemas = json::object();
    std::set<std::string> names = {};
};

/// Makes the schemas of requests or of responses. They differ: a request may omit an optional and
/// must have no unknown field, whereas a later program may add fields to a response.
class Schemas {
 public:
    enum class Purpose { requests, responses };

    Schemas(Components& components, Purpose purpose) : components_(components), purpose_(purpose) {}

    template <class Qualified, class T = std::remove_cvref_t<Qualified>>
    json of() {
        if constexpr (JsonStruct<T>) {
            return reference(&type_tag<T>, web::title_of(std::type_identity<T>()),
                             &Schemas::of_struct<T>);
        } else if constexpr (is_a<T, std::optional>) {
            return union_of({of<typename T::value_type>(), of_type("null")});
        } else if constexpr (JsonVariant<T>) {
            return of_variant(codec::PartsInMemory<T>());
        } else if constexpr (WallClockTime<T>) {
            return {{"type", "string"}, {"format", "date-time"}};
        } else if constexpr (is_a<T, std::chrono::duration>) {
            return of<typename T::rep>();
        } else if constexpr (JsonMap<T> || JsonList<T>) {
            return of_container<T>();
        } else if constexpr (codec::Tuple<T>) {
            return of_tuple<T>();
        } else if constexpr (std::is_enum_v<T>) {
            return schema_of_enum(spellings_of_enum<T>(), ByteEnum<T>);
        } else {
            return of_plain<T>();
        }
    }

    /// Returns the schema itself, whereas of() returns a reference.
    template <class T>
    json of_struct() {
        const bool is_response = purpose_ == Purpose::responses;
        json schema = {{"type", "object"}, {"properties", json::object()}};
        if (!is_response) schema["additionalProperties"] = false;
        web::for_each_field_type<T>([&]<class Field>(const char* name, std::type_identity<Field>) {
            if (!is_response && name == caller_field_of<T>()) return;
            schema["properties"][name] = this->of<Field>();
            const bool may_be_missing =
                is_response ? NestedOptional<Field> : is_a<Field, std::optional>;
            if (!may_be_missing) schema["required"].push_back(name);
        });
        return schema;
    }

 private:
    /// The name is claimed first, so that a struct can contain itself.
    json reference(const void* type, const std::string& title, json (Schemas::*make)()) {
        std::string& name = names_[type];
        if (name.empty()) {
            name = claim_identifier(title + (purpose_ == Purpose::responses ? "" : "Input"),
                                    components_.names);
            // All uses share this schema, so a container around this use must not cut it short.
            auto outer = std::exchange(open_containers_, {});
            components_.schemas[name] = (this->*make)();
            open_containers_ = std::move(outer);
        }
        return reference_to("schemas/" + name);
    }

    template <class... Types>
    json of_variant(codec::TypeList<Types...>) {
        json::array_t all;
        (all.push_back(JsonStruct<Types> ? wrapped(name_of<Types>(), of<Types>()) : of<Types>()),
         ...);
        return union_of(all);
    }

    static json wrapped(const std::string& name, const json& held) {
        return {{"type", "object"},
                {"properties", {{name, held}}},
                {"required", json::array({name})},
                {"additionalProperties", false}};
    }

    template <class T>
    json of_container() {
        json schema = of_type(JsonMap<T> ? "object" : "array");
        if (!open_containers_.insert(&type_tag<T>).second) return schema;  // It contains itself.
        if constexpr (JsonMap<T>)
            schema["additionalProperties"] = of<typename T::mapped_type>();
        else
            schema["items"] = of<typename T::value_type>();
        open_containers_.erase(&type_tag<T>);
        return schema;
    }

    template <class T>
    json of_tuple() {
        json schema = of_type("array");
        schema["minItems"] = schema["maxItems"] = std::tuple_size_v<T>;
        if constexpr (std::ranges::range<T>)
            schema["items"] = of<std::ranges::range_value_t<T>>();
        else
            add_items(schema, codec::PartsInMemory<T>());
        return schema;
    }

    template <class... Items>
    void add_items([[maybe_unused]] json& schema, codec::TypeList<Items...>) {
        (schema["prefixItems"].push_back(of<Items>()), ...);
    }

    /// A user's own conversion may take and give anything.
    template <class T>
    static json of_plain() {
        if constexpr (std::same_as<T, bool>) {
            return of_type("boolean");
        } else if constexpr (std::integral<T>) {
            // Many tools read bounds as doubles, which would round the bounds of 64 bits.
            json schema = of_type("integer");
            if constexpr (sizeof(T) < 8 || std::is_unsigned_v<T>)
                schema["minimum"] = +std::numeric_limits<T>::min();
            if constexpr (sizeof(T) < 8) schema["maximum"] = +std::numeric_limits<T>::max();
            if constexpr (std::numeric_limits<T>::digits >= 32) schema["format"] = "int64";
            return schema;
        } else if constexpr (std::floating_point<T>) {
            return of_type("number");
        } else if constexpr (std::same_as<T, std::string>) {
            return of_type("string");
        } else {
            return std::same_as<T, std::monostate> ? of_type("null") : json::object();
        }
    }

    Components& components_;
    const Purpose purpose_;
    std::map<const void*, std::string> names_;
    std::set<const void*> open_containers_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_JSON_SCHEMA_HPP
