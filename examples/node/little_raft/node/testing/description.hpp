// A value as text, for comparing and for reports. Equal values have the same text, whatever the
// order of their unordered containers.
#ifndef LITTLE_RAFT_NODE_DESCRIPTION_HPP
#define LITTLE_RAFT_NODE_DESCRIPTION_HPP

#include <fmt/format.h>

#include <algorithm>

#include "../codec/codec.hpp"
#include "../util/printable.hpp"
#include "encoded_values.hpp"

namespace little_raft::node::detail::simulation {

template <std::size_t>
using AnyFieldAt = AnyField;
template <class T>
struct AnyBaseOf {
    template <class Base>
    requires(std::is_base_of_v<Base, T> && !std::is_same_v<Base, T>) operator Base() const {
        std::abort();
    }
};

struct AnyReference {
    template <class T>
    operator T&() const {
        std::abort();
    }
};

template <class T, std::size_t... Each>
constexpr bool takes_initializers(std::index_sequence<Each...>) {
    return requires { T{AnyFieldAt<Each>{}...}; };
}
template <class T, std::size_t... Before, std::size_t... After>
constexpr bool takes_braces_between(std::index_sequence<Before...>, std::index_sequence<After...>) {
    return requires { T{AnyFieldAt<Before>{}..., {}, AnyFieldAt<After>{}...}; };
}
/// Braces in the place of a C array's first item stand for all of its items. count_fields stops
/// at a reference.
template <class T, std::size_t... Each>
constexpr bool has_one_member_for_each(std::index_sequence<Each...> all) {
    constexpr bool reference_follows = requires { T{AnyFieldAt<Each>{}..., AnyReference{}}; };
    return !reference_follows && !takes_braces_between<T>(all, std::index_sequence<>()) &&
           (takes_braces_between<T>(std::make_index_sequence<Each>(),
                                    std::make_index_sequence<sizeof...(Each) - Each - 1>()) &&
            ...);
}

/// Whether with_fields compiles. A machine that saves itself may have members of any type.
template <class T>
constexpr bool has_plain_members() {
    if constexpr (!std::is_aggregate_v<T> || !std::is_class_v<T>)
        return false;
    else if constexpr (takes_initializers<T>(std::make_index_sequence<25>()) ||
                       requires { T{AnyBaseOf<T>{}}; })
        return false;
    else
        return count_fields<T>() > 0 &&
               has_one_member_for_each<T>(std::make_index_sequence<count_fields<T>()>());
}

/// Encoded is EncodedInAnyOrder or EncodedExactly.
template <class Encoded>
class Describer {
 public:
    explicit Describer(Encoded& encoded) : encoded_(encoded) {}

    bool has_unordered = false;  ///< It has met an unordered container.
    bool is_partial = false;     ///< It has met a value whose members it cannot see.

    template <class T>
    std::string describe(const T& value) {
        if constexpr (codec::EncodesItself<T>) {
            is_partial |= Encoded::is_partial;
            return encoded_.describe(value);
        } else if constexpr (std::is_enum_v<T>) {
            return describe(static_cast<std::underlying_type_t<T>>(value));
        } else if constexpr (std::is_arithmetic_v<T>) {
            return fmt::format("{}", +value);
        } else if constexpr (std::is_same_v<T, std::string>) {
            return '"' + printable(value, value.size()) + '"';
        } else if constexpr (codec::is_a<T, std::chrono::duration>) {
            return describe(value.count());
        } else if constexpr (codec::is_a<T, std::chrono::time_point>) {
            return describe(value.time_since_epoch());
        } else if constexpr (codec::is_a<T, std::optional>) {
            return value ? join({describe(*value)}) : "none";
        } else if constexpr (codec::is_a<T, std::variant>) {
            return fmt::format(
                "#{} {}", value.index(),
                std::visit([this](const auto& held) { return this->describe(held); }, value));
        } else if constexpr (requires {
                                 value.begin() != value.end();
                                 requires !std::is_same_v<typename T::value_type, T>;
                             }) {
            return describe_items(value);
        } else if constexpr (codec::Tuple<T>) {
            return std::apply([&](const auto&... item) { return join({describe(item)...}); },
                              value);
        } else {
            return join(describe_members(value));
        }
    }

    /// Empty if they cannot be seen.
    template <class T>
    std::vector<std::string> describe_members(const T& value) {
        if constexpr (has_plain_members<T>())
            return with_fields(value, [&](const auto&... field) {
                return std::vector<std::string>{describe(field)...};
            });
        is_partial |= !std::is_empty_v<T>;
        return {};
    }

    static std::string join(const std::vector<std::string>& items) {
        std::string text;
        for (const std::string& item : items) text += (text.empty() ? "" : ", ") + item;
        return "{" + text + "}";
    }

 private:
    template <class T>
    std::string describe_items(const T& all) {
        std::vector<std::string> items;
        for (auto item = all.begin(); item != all.end(); ++item) {
            if constexpr (std::is_same_v<typename T::value_type, bool>)
                items.push_back(describe(static_cast<bool>(*item)));
            else
                items.push_back(describe(*item));
        }
        if constexpr (requires { typename T::key_equal; }) {
            has_unordered = true;
            std::sort(items.begin(), items.end());
        }
        return join(items);
    }

    Encoded& encoded_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_DESCRIPTION_HPP
