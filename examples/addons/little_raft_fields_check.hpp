// Checks a hand-written fields(), for little_raft_encoding.hpp. It has no public names.
//
// Safety: a member that fields() does not restore would reach the leader's state machine, but no
// other. The compiler counts the members of a plain struct. It cannot count those of a class, so
// the addresses of the listed members are checked too, when a type is first used.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_FIELDS_CHECK_HPP
#define LITTLE_RAFT_FIELDS_CHECK_HPP

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>

#include "little_raft_forms.hpp"
#include "little_raft_names.hpp"

#ifdef __has_builtin
#if __has_builtin(__builtin_clear_padding)
#define LITTLE_RAFT_KNOWS_PADDING
#endif
#endif

namespace little_raft::encoding_detail {

using reflection_detail::AnyField;
using reflection_detail::NoField;

template <class X>
struct AnyEmptyBase {
    template <class Base>
    requires(std::is_base_of_v<Base, X>&& std::is_empty_v<Base>) operator Base() const {
        std::abort();
    }
};

/// This limit spares the compiler long arrays.
inline constexpr std::size_t members_max = 100;

/// Counts the members of a plain struct. A base class counts as one member, unless it is empty.
template <class X, class... Before>
constexpr std::size_t count_members() {
    constexpr bool takes_anything = requires { X{Before{}..., NoField{}}; };
    if constexpr (sizeof...(Before) == members_max)
        return 0;
    else if constexpr (!takes_anything && requires { X{Before{}..., AnyEmptyBase<X>{}}; })
        return count_members<X, Before..., AnyEmptyBase<X>>();
    else if constexpr (requires { X{Before{}..., AnyField{}}; })
        return 1 + count_members<X, Before..., AnyField>();
    else
        return 0;
}

struct AnyLeaf {
    template <class Member>
    requires(!std::is_aggregate_v<Member>) operator Member() const { std::abort(); }
};
struct AnyEmptyStruct {
    template <class Member>
    requires(std::is_aggregate_v<Member>&& std::is_empty_v<Member>) operator Member() const {
        std::abort();
    }
};

/// Counts the values in X, with its bases and nested structs flattened. Braces may be left out
/// around those, so each value takes one initializer. The result is at most members_max.
template <class X, class... Before>
constexpr std::size_t count_leaves() {
    if constexpr (!std::is_aggregate_v<X>)
        return 1;
    else if constexpr (sizeof...(Before) == members_max)
        return 0;
    else if constexpr (requires { X{Before{}..., AnyLeaf{}}; })
        return 1 + count_leaves<X, Before..., AnyLeaf>();
    else if constexpr (requires { X{Before{}..., AnyEmptyStruct{}}; })
        return count_leaves<X, Before..., AnyEmptyStruct>();
    else
        return 0;
}

/// Whether mark_data() leaves out all padding. A large type would take long to compile.
template <class X>
inline constexpr bool is_padding_known =
#ifdef LITTLE_RAFT_KNOWS_PADDING
    (sizeof(X) <= 4096 && !std::is_abstract_v<X>) ||
#endif
    std::has_unique_object_representations_v<X>;

/// Sets the marks of the bytes of an X to `mark`, except for those that are known to be padding.
template <class X>
void mark_data(char* marks, char mark) {
#ifdef LITTLE_RAFT_KNOWS_PADDING
    if constexpr (is_padding_known<X> && !std::has_unique_object_representations_v<X>) {
        union Unconstructed {
            Unconstructed() {}
            ~Unconstructed() {}
            X value;
        } object;
        std::memset(static_cast<void*>(&object), 0xff, sizeof(X));
        __builtin_clear_padding(&object);
        for (std::size_t i = 0; i < sizeof(X); ++i)
            if (reinterpret_cast<const char*>(&object)[i] != 0) marks[i] = mark;
        return;
    }
#endif
    if constexpr (!std::is_empty_v<X>) std::memset(marks, mark, sizeof(X));
}

/// Passes itself to the fields() of a value, and notes which of the value's bytes it lists.
template <class X>
class MemberCheck : public Inspector {
 public:
    /// Ends the program if the fields() of X has a mistake.
    static bool run(const X& value) {
        MemberCheck check(value);
        fields(check, const_cast<X&>(value));
        if (check.lists_twice_) refuse("lists a member twice");
        if (!check.lists_other_objects_ && check.has_unlisted_member())
            refuse(
                "does not list all of its members. List a base class as static_cast<Base&>(value), "
                "and a member that you leave out on purpose as bytes.omit(value.member)");
        return true;
    }

    template <class Member>
    const Member& omit(const Member& member) {
        if (!mark_listed(member)) references_.insert(address_of(member));
        return member;
    }

    template <class... Listed>
    void operator()(const Listed&... listed) {
        if constexpr (std::is_aggregate_v<X> && !std::is_empty_v<X>)
            static_assert(
                sizeof...(Listed) >= count_members<X>() &&
                    (std::size_t{0} + ... + count_leaves<Listed>()) >= count_leaves<X>(),
                "little_raft: fields() must list all members of the struct in one call; list a "
                "base class as static_cast<Base&>(value), and a member that you leave out on "
                "purpose as bytes.omit(value.member)");
        (note_listed(listed), ...);
    }

 private:
    explicit MemberCheck(const X& value) : begin_(address_of(value)) {
        mark_data<X>(marks_.data(), unlisted);
    }

    static std::uintptr_t address_of(const auto& object) {
        return reinterpret_cast<std::uintptr_t>(std::addressof(object));
    }

    /// Returns false for an object outside of the value. A base's padding may hold other members.
    template <class Member>
    bool mark_listed(const Member& member) {
        const std::uintptr_t offset = address_of(member) - begin_;
        if (sizeof(Member) > sizeof(X) || offset > sizeof(X) - sizeof(Member)) return false;
        if constexpr (is_padding_known<X>)
            mark_data<Member>(marks_.data() + offset, accounted);
        else
            marks_.replace(offset, sizeof(Member), sizeof(Member), accounted);
        return true;
    }

    /// An object outside of the value may be a copy of any member.
    template <class Member>
    void note_listed(const Member& member) {
        const bool is_inside = mark_listed(member);
        if (std::is_empty_v<Member> || references_.contains(address_of(member))) return;
        lists_other_objects_ = lists_other_objects_ || !is_inside;
        if (is_inside && !listed_.insert(address_of(member)).second) lists_twice_ = true;
    }

    /// Where the padding is unknown, a gap that alignment can explain counts as padding. Omitted
    /// references leave gaps too, and so do the pointers to virtual functions at the beginning.
    bool has_unlisted_member() const {
        const std::string gap(is_padding_known<X> ? 1 : alignof(X), unlisted);
        std::size_t at = std::is_polymorphic_v<X> ? marks_.find(accounted) : 0, size = 0;
        for (; (at = marks_.find(gap, at)) != marks_.npos; at += gap.size()) size += gap.size();
        return size > references_.size() * sizeof(void*);
    }

    [[noreturn]] static void refuse(const char* mistake) {
        const std::string name(reflection_detail::type_name<X>());
        std::fprintf(stderr, "little_raft: the fields() function of %s %s\n",
                     name.empty() ? "a type" : name.c_str(), mistake);
        std::abort();
    }

    static constexpr char unlisted = '-', accounted = '+';
    std::uintptr_t begin_;
    std::string marks_ = std::string(sizeof(X), accounted);  // One for each byte of the value.
    std::set<std::uintptr_t> listed_;
    std::multiset<std::uintptr_t> references_;  // The omitted objects outside of the value.
    bool lists_twice_ = false, lists_other_objects_ = false;
};

/// A fields() may assign to its value unless it is called with a Writer. So a value that is being
/// written is spared, if the check can make another.
template <class X>
void check_members(const X& value, [[maybe_unused]] bool spares_value) {
    static const bool is_checked = [&] {
        if constexpr (std::is_default_constructible_v<X>)
            if (spares_value) return MemberCheck<X>::run(*std::make_unique<X>());
        return MemberCheck<X>::run(value);
    }();
    static_cast<void>(is_checked);
}

/// Competes with the fields() that `Bytes` would call, and loses only if that takes an X&.
template <class X, class Bytes>
struct ReferenceProbe : Bytes {
    friend ReferenceProbe fields(ReferenceProbe& probe, const X&) { return probe; }
};

/// Whether the fields() for `Bytes` takes a copy or a const reference. One that takes a reference
/// to a base class loses against the probe too, but it accepts no temporary.
template <class X, class Bytes>
concept TakesCopy = requires(ReferenceProbe<X, Bytes>& probe, Bytes& bytes, X& value) {
    { fields(probe, value) } -> std::same_as<ReferenceProbe<X, Bytes>>;
    fields(bytes, std::move(value));
};

}  // namespace little_raft::encoding_detail

#undef LITTLE_RAFT_KNOWS_PADDING
#endif  // LITTLE_RAFT_FIELDS_CHECK_HPP
