// A value as text, for comparing and for reports. Equal values have the same text, whatever the
// order of their unordered containers.
#ifndef LITTLE_RAFT_NODE_DESCRIPTION_HPP
#define LITTLE_RAFT_NODE_DESCRIPTION_HPP

#include <fmt/format.h>

#include <algorithm>

#include "../../codec/codec.hpp"
#include "../../util/printable.hpp"
#include "../common/kit_parts.hpp"
#include "encoded_values.hpp"

namespace little_raft::node::detail::simulation {

/// Encoded is EncodedInAnyOrder or EncodedExactly.
template <class Encoded>
class Describer {
 public:
    explicit Describer(Encoded& encoded) : encoded_(encoded) {}

    bool has_unordered = false;  ///< It has met an unordered container.
    bool is_partial = false;     ///< It has met a value whose members it cannot see.

    template <class T>
    std::string describe(const T& value) {
        using codec::Kind;
        constexpr Kind kind = codec::kind_of<T>;
        if constexpr (kind == Kind::custom) {
            is_partial |= Encoded::is_partial;
            return encoded_.describe(value);
        } else if constexpr (std::is_enum_v<T>) {
            return describe(static_cast<std::underlying_type_t<T>>(value));
        } else if constexpr (kind == Kind::number) {
            return fmt::format("{}", +value);
        } else if constexpr (kind == Kind::string) {
            return '"' + printable(value, value.size()) + '"';
        } else if constexpr (kind == Kind::time) {
            return describe(codec::ticks_of(value));
        } else if constexpr (kind == Kind::optional) {
            return value ? join({describe(*value)}) : "none";
        } else if constexpr (codec::Expected<T>) {
            return (value ? "value " : "error ") +
                   codec::with_held(value,
                                    [this](const auto& held) { return this->describe(held); });
        } else if constexpr (kind == Kind::variant) {
            return testing::value_detail::name_of_held(value) + ' ' +
                   std::visit([this](const auto& held) { return this->describe(held); }, value);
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

    /// The result is empty if reflection cannot see the members.
    template <class T>
    std::vector<std::string> describe_members(const T& value) {
        if constexpr (testing::value_detail::has_plain_members<T>())
            return testing::value_detail::with_members(value, [&](const auto&... field) {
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
