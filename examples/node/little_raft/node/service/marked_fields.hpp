// The fields that LITTLE_RAFT_JSON_CALLER and LITTLE_RAFT_JSON_BODY mark.
// A marker takes a pointer, so that it also holds for a derived struct.
#ifndef LITTLE_RAFT_NODE_SERVICE_MARKED_FIELDS_HPP
#define LITTLE_RAFT_NODE_SERVICE_MARKED_FIELDS_HPP

#include <concepts>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace little_raft::node::detail::web {

template <class T, class Base>
concept SameOrDerived = std::is_base_of_v<Base, T>;

/// Safety: only a struct that selects this overload counts as unmarked. So a struct that inherits a
/// second marker does not compile, instead of losing a marker.
void little_raft_json_caller(const volatile void*);
template <class T>
concept HasCallerField = std::is_class_v<T> && !requires(const T* type) {
    { little_raft_json_caller(type) } -> std::same_as<void>;
};
template <class T>
concept HasBodyField = requires(const T* type) {
    little_raft_json_body(type);
};

/// Safety: the from_json of an outer struct would read the caller from the request. Compilers
/// instantiate this function at the end of the file, so it also sees a from_json after the marker.
template <class T>
void forbid_from_json() {
    constexpr bool is_convertible = requires(const nlohmann::json& from) {
        from.template get<T>();
    };
    static_assert(!is_convertible,
                  "little_raft: a struct with a caller field must not have a from_json");
}

/// The marker has already reported a field of another type.
template <class Field>
void set_caller([[maybe_unused]] Field& field, [[maybe_unused]] std::string_view caller) {
    if constexpr (std::same_as<Field, std::string>) field = caller;
}

/// Returns the field's name, or "" if no field is marked. The same holds for the next function.
template <class T>
std::string_view caller_field_of([[maybe_unused]] const T* type = nullptr) {
    if constexpr (HasCallerField<T>)
        return little_raft_json_caller(type).first;
    else
        return {};
}

template <class T>
std::string_view body_field_of([[maybe_unused]] const T* type = nullptr) {
    if constexpr (HasBodyField<T>)
        return little_raft_json_body(type);
    else
        return {};
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_MARKED_FIELDS_HPP
