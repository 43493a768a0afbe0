// Whether NLOHMANN_JSON_SERIALIZE_ENUM lists a value. The macro uses its first row for any value
// that it does not list, so its JSON does not tell a missing value from a deliberately shared name.
#ifndef LITTLE_RAFT_NODE_SERVICE_ENUM_NAMES_HPP
#define LITTLE_RAFT_NODE_SERVICE_ENUM_NAMES_HPP

#include <nlohmann/json.hpp>

namespace little_raft::node::detail::web {

/// Takes the place of JSON in the macro's to_json, and notes which row of the list it is assigned.
struct RowProbe {
    RowProbe(const auto&...) {}
    RowProbe(std::initializer_list<RowProbe>) {}
    RowProbe(const RowProbe&) = default;
    void operator=(const RowProbe& name) { row = &name; }
    void operator=(RowProbe&&) {}  // A temporary comes from a handwritten to_json.

    const RowProbe* row = nullptr;
};

template <class T>
concept MayHaveNameList = requires(RowProbe probe, T value) {
    to_json(probe, value);
    from_json(probe, value);
};

/// Returns null if the enum has another conversion than the macro's.
template <class T>
const RowProbe* row_of([[maybe_unused]] T value) {
    RowProbe probe;
    if constexpr (MayHaveNameList<T>) to_json(probe, value);
    return probe.row;
}

/// Returns true if the macro would send the value under the name of another one.
template <class T>
bool is_missing_from_names([[maybe_unused]] T value) {
    if constexpr (MayHaveNameList<T>) {
        if (const RowProbe* row = web::row_of(value)) {
            const T named = nlohmann::json(value).get<T>();
            return named != value && web::row_of(named) == row;
        }
    }
    return false;
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ENUM_NAMES_HPP
