// Measures a transition for the limits in Options, without encoding it. little_raft_answering.hpp
// uses it. It has no public names.
//
// Like a get_size(), it counts the bytes that a value owns beyond its sizeof. The sum of the two is
// at least the size of the value in little_raft_encoding.hpp.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_SIZE_HPP
#define LITTLE_RAFT_SIZE_HPP

#include <cstdint>
#include <type_traits>
#include <variant>

#include "little_raft_forms.hpp"

namespace little_raft::encoding_detail {

template <class X>
concept TellsSize = requires(X& value) {
    value.get_size();
};

/// Passes itself to each fields() that lists members.
class SizeInspector : public Inspector {
 public:
    template <class X>
    static constexpr Form form = form_of<X, Inspector>();

    /// Whether all that an X owns can be seen. `Outer` ends the search in a recursive type.
    template <class X, class... Outer>
    static constexpr bool is_transparent() {
        if constexpr (std::is_trivially_destructible_v<X> || (std::is_same_v<X, Outer> || ...))
            return true;
        else
            return form<X> != Form::none && are_measurable<X, Outer...>(PartsOf<X, form<X>>());
    }

    template <class X>
    static std::uint64_t size_of(const X& value) {
        SizeInspector inspector;
        inspector.add(value);
        return inspector.size_;
    }

    void operator()(const auto&... values) { (add(values), ...); }

 private:
    template <class... Outer, class... Parts>
    static constexpr bool are_measurable(Types<Parts...>) {
        return ((TellsSize<const Parts> || is_transparent<Parts, Outer...>()) && ...);
    }

    /// A member's get_size() may mean something else, so it is only the last resort.
    template <class X>
    void add([[maybe_unused]] const X& value) {
        if constexpr (std::is_trivially_destructible_v<X>)
            return;
        else if constexpr (!is_transparent<X>() && TellsSize<const X>)
            size_ += static_cast<std::uint64_t>(value.get_size());
        else if constexpr (form<X> == Form::text)
            size_ += value.size();
        else if constexpr (form<X> == Form::list || form<X> == Form::array)
            add_items(value);
        else if constexpr (form<X> == Form::optional)
            value ? add(*value) : void();
        else if constexpr (form<X> == Form::variant)
            std::visit(*this, value);
        else if constexpr (form<X> == Form::members)
            encoding_detail::with_members(value, *this);
        else if constexpr (form<X> == Form::fields)
            fields(*this, const_cast<X&>(value));
    }

    template <class X>
    void add_items(const X& items) {
        using Item = typename X::value_type;
        if constexpr (form<X> == Form::list) size_ += std::uint64_t{items.size()} * sizeof(Item);
        if constexpr (!std::is_trivially_destructible_v<Item>)
            encoding_detail::for_each_item(items, *this);
    }

    std::uint64_t size_ = 0;
};

/// Whether a transition can have more than its sizeof, and size_of() knows how much.
template <class T>
inline constexpr bool has_size = TellsSize<T> || (!std::is_trivially_destructible_v<T> &&
                                                  SizeInspector::is_transparent<T>());
/// A variant cannot have a get_size of its own, so it has the size of its alternative.
template <class... Ts>
inline constexpr bool has_size<std::variant<Ts...>> = (has_size<Ts> || ...);

template <class T>
std::uint64_t size_of(const T& transition) {
    if constexpr (TellsSize<T>)
        return static_cast<std::uint64_t>(transition.get_size());
    else if constexpr (is_a<T, std::variant>)
        return std::visit([](const auto& chosen) { return encoding_detail::size_of(chosen); },
                          transition);
    else
        return SizeInspector::size_of(transition);
}

}  // namespace little_raft::encoding_detail

#endif  // LITTLE_RAFT_SIZE_HPP
