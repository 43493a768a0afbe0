// Just enough JSON to hand the view to the page. Its texts have no control characters.
#pragma once

#include <concepts>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

namespace playground {

struct Json {
    std::string text = "null";

    Json() = default;
    Json(bool value) : text(value ? "true" : "false") {}
    Json(std::integral auto value) : text(std::to_string(value)) {}
    Json(const char* value) : Json(std::string(value)) {}
    Json(const std::string& value) : text("\"") {
        for (char c : value) {
            if (c == '"' || c == '\\') text += '\\';
            text += c;
        }
        text += '"';
    }
    Json(const std::vector<Json>& items) : text("[") {
        for (const Json& item : items) text.append(text.size() > 1 ? "," : "").append(item.text);
        text += ']';
    }
};

inline Json object(std::initializer_list<std::pair<const char*, Json>> fields) {
    Json json;
    json.text = "{";
    for (const auto& [name, value] : fields)
        json.text.append(json.text.size() > 1 ? ",\"" : "\"")
            .append(name)
            .append("\":")
            .append(value.text);
    json.text += '}';
    return json;
}

Json array_of(const auto& items, auto to_json) {
    std::vector<Json> converted;
    for (const auto& item : items) converted.push_back(to_json(item));
    return converted;
}

}  // namespace playground
