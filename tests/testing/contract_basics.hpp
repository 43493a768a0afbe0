// What the checks of single types share: their result and settings, and ways to compare, show and
// shorten what a subject makes.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "comparable.hpp"
#include "list_shrinker.hpp"
#include "little_raft.hpp"
#include "members.hpp"
#include "subject.hpp"

namespace little_raft::testing {

/// The result of a check of one type, such as check_machine or check_storage.
struct Check {
    bool passed = true;     ///< Whether the check found no mistake.
    std::string text = {};  ///< What is wrong; or, when it passed, how much was checked.
};

/// How much a check of one type tries.
struct ContractSettings {
    std::uint64_t seed = 1;      ///< Selects the cases.
    std::uint64_t rounds = 100;  ///< The number of cases.
    std::uint64_t length = 30;   ///< The most transitions, messages or writes in a case.
};

namespace detail {

/// What a user's function threw, in words; nothing if it returned.
template <class F>
std::optional<std::string> thrown_by(F&& function) {
#ifdef __cpp_exceptions
    try {
        function();
    } catch (const std::exception& error) {
        return std::string("it threw an exception: ") + error.what();
    } catch (...) {
        return std::string("it threw an exception");
    }
#else
    function();
#endif
    return std::nullopt;
}

/// Leaves out what is not needed for the failure. One that comes and goes is asked for more than
/// once.
template <class X, class Fails>
void shrink(std::vector<X>& items, int tries, Fails fails) {
    auto still = [&](const std::vector<X>& candidate) {
        for (int i = 0; i < tries; ++i) {
            if (fails(candidate)) return true;
        }
        return false;
    };
    detail::shrink_list(items, items.size(), still, [] { return true; });
}

/// On the heap: a machine need be neither copyable nor movable, and each has its own address.
template <class S>
std::unique_ptr<typename S::Machine> new_machine() {
    return std::unique_ptr<typename S::Machine>(new
                                                typename S::Machine(SubjectTraits<S>::machine()));
}

/// As the library does on a follower.
template <class S>
void apply_as_follower(typename S::Machine& machine, const auto& transition, LogPosition at) {
    SubjectTraits<S>::apply(machine, transition, at);
    machine.register_transition_state(transition.get_id(), TransitionState::applied);
}

/// A new machine that has applied these, at the indexes from 1 on.
template <class S>
auto machine_after(const std::vector<typename SubjectTraits<S>::T>& transitions) {
    auto machine = new_machine<S>();
    Index index;
    for (const auto& transition : transitions)
        apply_as_follower<S>(*machine, transition, {Term{1}, ++index});
    return machine;
}

/// A subject that sees the state gets a machine that has applied `earlier`.
template <class S>
typename SubjectTraits<S>::T draw_after(
    [[maybe_unused]] const std::vector<typename SubjectTraits<S>::T>& earlier, Random& random,
    std::uint64_t number) {
    if constexpr (SubjectTraits<S>::sees_state) {
        const auto machine = machine_after<S>(earlier);
        SubjectTraits<S>::await_state(*machine);
        return SubjectTraits<S>::transition(random, number, {}, machine.get());
    } else {
        return SubjectTraits<S>::transition(random, number);
    }
}

/// Returns its data when it is durable, for machines of every kind.
template <class S>
auto create_snapshot(typename S::Machine& machine, LogPosition at, const Membership& membership) {
    using Traits = SubjectTraits<S>;
    if constexpr (Traits::background) {
        Traits::begin_snapshot(machine, at, membership);
        Traits::await_snapshot(machine);
        return machine.get_snapshot().value_or(typename Traits::Given{}).data;
    } else {
        return Traits::begin_snapshot(machine, at, membership);
    }
}

template <class S>
bool same_data(const little_raft::detail::SnapshotDataOf<typename S::Machine>& a,
               const little_raft::detail::SnapshotDataOf<typename S::Machine>& b) {
    using D = little_raft::detail::SnapshotDataOf<typename S::Machine>;
    if constexpr (testing::detail::Comparable<D>) {
        return a == b;
    } else if constexpr (little_raft::detail::ByteString<D>) {
        return std::equal(a.data(), a.data() + a.size(), b.data(), b.data() + b.size());
    } else if constexpr (SubjectTraits<S>::streams) {
        return a.get_raft_size() == b.get_raft_size();  // A chunk makes no machine.
    } else if constexpr (SubjectTraits<S>::snapshotting) {
        auto one = new_machine<S>();
        auto other = new_machine<S>();
        one->set_snapshot({{Term{1}, Index{1}}, a});
        other->set_snapshot({{Term{1}, Index{1}}, b});
        for (auto* machine : {one.get(), other.get()}) SubjectTraits<S>::await_state(*machine);
        return SubjectTraits<S>::equal(*one, *other);
    } else {
        return true;
    }
}

/// Where transitions cannot be compared, by their ids and by what they do to a new machine.
template <class S>
bool same_transition(const typename SubjectTraits<S>::T& a, const typename SubjectTraits<S>::T& b) {
    if constexpr (std::equality_comparable<typename SubjectTraits<S>::T>) {
        return a == b;
    } else {
        if (!(a.get_id() == b.get_id())) return false;
        auto one = new_machine<S>();
        auto other = new_machine<S>();
        SubjectTraits<S>::apply(*one, a, {Term{1}, Index{1}});
        SubjectTraits<S>::apply(*other, b, {Term{1}, Index{1}});
        return SubjectTraits<S>::equal(*one, *other);
    }
}

inline bool same(const Noop&, const Noop&) { return true; }
using testing::same;

template <class S>
bool same_entry(const typename SubjectTraits<S>::LogEntry& a,
                const typename SubjectTraits<S>::LogEntry& b) {
    using T = typename SubjectTraits<S>::T;
    const T* one = std::get_if<T>(&a.command);
    const T* other = std::get_if<T>(&b.command);
    if (a.term != b.term || (one == nullptr) != (other == nullptr)) return false;
    if (one == nullptr) return same(std::get<0>(a.command), std::get<0>(b.command));
    return same_transition<S>(*one, *other);
}

template <class S>
bool same_entries(const std::vector<typename SubjectTraits<S>::LogEntry>& a,
                  const std::vector<typename SubjectTraits<S>::LogEntry>& b) {
    return std::equal(a.begin(), a.end(), b.begin(), b.end(), same_entry<S>);
}

inline std::string show_config(const Noop&) { return "no-op"; }
inline std::string show_config(const Membership& membership) {
    return "members " + to_text(membership);
}

inline std::string show_position(LogPosition at) {
    return std::to_string(at.index.value) + " of term " + std::to_string(at.term.value);
}

template <class S>
std::string show_entries(const std::vector<typename SubjectTraits<S>::LogEntry>& entries) {
    using T = typename SubjectTraits<S>::T;
    std::string text = "[";
    for (std::size_t i = 0; i < entries.size() && i < 12; ++i) {
        const T* transition = std::get_if<T>(&entries[i].command);
        text += (i > 0 ? ", " : "") +
                (transition ? SubjectTraits<S>::show(*transition)
                            : show_config(std::get<0>(entries[i].command))) +
                " in term " + std::to_string(entries[i].term.value);
    }
    return text + (entries.size() > 12 ? ", ... " + std::to_string(entries.size()) + "]" : "]");
}

}  // namespace detail

}  // namespace little_raft::testing
