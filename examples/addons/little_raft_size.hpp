// Measures a transition for the limits in Options, without encoding it. little_raft_answering.hpp
// uses it. It has no public names.
//
// Like a get_size(), it counts the bytes that a value owns beyond its sizeof. The sum of the two is
// at least the size of the value in little_raft_encoding.hpp.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_SIZE_HPP
#define LITTLE_RAFT_SIZE_HPP

#include <concepts>
#include <cstdint>
#include <memory>
#include <type_traits>
#include <variant>

#include "little_raft_forms.hpp"

namespace little_raft::encoding_detail {

template <class X>
concept TellsSize = requires(X& value) {
    value.get_size();
};

/// Finds out whether the fields() of an X lists nothing but its members.
template <class X>
struct OwnMembersProbe : Inspector {
    static bool holds() {
        static const bool lists_only_members = [] {
            const auto value = std::make_unique<X>();
            OwnMembersProbe probe{{}, reinterpret_cast<std::uintptr_t>(value.get())};
            fields(probe, *value);
            return probe.are_inside;
        }();
        return lists_only_members;
    }
    void operator()(const auto&... all) { are_inside = (are_inside && ... && is_inside(all)); }
    bool is_inside(const Omitted&) const { return true; }
    bool is_inside(const auto& listed) const {
        return reinterpret_cast<std::uintptr_t>(std::addressof(listed)) - begin < sizeof(X);
    }

    std::uintptr_t begin = 0;
    bool are_inside = true;
};

/// Passes itself to the fields() of each type that it cannot measure otherwise.
class SizeInspector : public Inspector {
 public:
    /// Whether all that an X owns can be seen. `Outer` ends the search in a recursive type.
    template <class X, class... Outer>
    static constexpr bool is_transparent() {
        if constexpr (std::is_trivially_destructible_v<X> || (std::is_same_v<X, Outer> || ...))
            return true;
        else if constexpr (form<X> != Form::none &&
                           are_measurable<X, Outer...>(PartsOf<X, form<X>>()))
            return true;
        else
            return lists_fields<X>;
    }

    template <class X>
    static std::uint64_t size_of(const X& value) {
        SizeInspector inspector;
        inspector.add(value);
        return inspector.size_;
    }

    void operator()(const auto&... values) { (add(values), ...); }

 private:
    /// The form of X if it had no fields().
    template <class X>
    static constexpr Form form = form_of<X>();
    template <class X>
    static constexpr bool lists_fields = HasFieldsFor<X, OwnMembersProbe<X>>&&
        std::default_initializable<X>&& std::copy_constructible<X>;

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
        else if constexpr (lists_fields<X> &&
                           (form<X> == Form::none || !are_measurable<X>(PartsOf<X, form<X>>())))
            add_listed(value);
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
    }

    /// A fields() that converts its members may take this inspector for a Reader, and assign to
    /// them.
    template <class X>
    void add_listed(const X& value) {
        if (OwnMembersProbe<X>::holds()) return void(fields(*this, const_cast<X&>(value)));
        X copy = value;
        fields(*this, copy);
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
