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

#include "../model/machine_comparison.hpp"
#include "../model/members.hpp"
#include "../model/subject.hpp"
#include "../util/list_shrinker.hpp"
#include "../values/comparable.hpp"
#include "../values/likeness.hpp"
#include "little_raft.hpp"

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

/// The result of a check that found no mistake. It fails if it has tested nothing.
inline Check verdict_of(const std::string& name, bool has_tested, std::string text) {
    if (has_tested) return {true, std::move(text)};
    return {false, name +
                       " has tested nothing. Either the rounds or length setting is too small, or "
                       "no transition changes the state that the subject compares."};
}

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
/// once. Returns whether the failure has repeated.
template <class X, class Fails>
bool shrink(std::vector<X>& items, int tries, Fails fails) {
    auto still = [&](const std::vector<X>& candidate) {
        for (int i = 0; i < tries; ++i) {
            if (fails(candidate)) return true;
        }
        return false;
    };
    if (!still(items)) return false;
    detail::shrink_list(items, items.size(), still, [] { return true; });
    return true;
}

/// On the heap: a machine need be neither copyable nor movable, and each has its own address.
template <class S>
std::unique_ptr<typename S::Machine> new_machine() {
    return std::unique_ptr<typename S::Machine>(new
                                                typename S::Machine(SubjectTraits<S>::machine()));
}

/// As the library does on a follower.
template <class S>
ApplyResult apply_as_follower(typename S::Machine& machine, const auto& transition,
                              LogPosition at) {
    ApplyResult result = SubjectTraits<S>::apply_for_result(machine, transition, at);
    machine.register_transition_state(transition.get_id(), TransitionState::applied);
    return result;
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

template <class S>
bool changes_new_machine(const std::vector<typename SubjectTraits<S>::T>& transitions) {
    const auto changed = machine_after<S>(transitions), unchanged = new_machine<S>();
    for (auto* machine : {changed.get(), unchanged.get()}) SubjectTraits<S>::await_state(*machine);
    return !SubjectTraits<S>::equal(*changed, *unchanged);
}

/// The kit's ids are small, but those of an AnsweringMachine use all 64 bits.
template <class T>
void widen_id(RaftCall<T>& call) {
    call.id = ~call.id;
}
template <class T>
void widen_id(T&) {}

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

/// Whether two lists of equal length lead through the same states and results. Many transitions do
/// nothing to a new machine, so both machines first apply `prepared` other transitions.
template <class S, class T>
bool same_effects(const std::vector<T>& a, const std::vector<T>& b, std::uint64_t prepared) {
    using Traits = SubjectTraits<S>;
    const auto one = new_machine<S>(), other = new_machine<S>();
    Index index;
    auto apply = [&](const T& to_one, const T& to_other) {
        const ApplyResult result = Traits::apply_for_result(*one, to_one, {Term{1}, ++index});
        return result.difference_from(Traits::apply_for_result(*other, to_other, {Term{1}, index}));
    };
    Random random(a.size());
    for (std::uint64_t number = 1; number <= prepared; ++number) {
        Traits::await_state(*one);
        const T drawn = Traits::transition(random, number, {}, one.get());
        auto has_its_id = [&](const T& listed) { return listed.get_id() == drawn.get_id(); };
        if (std::none_of(a.begin(), a.end(), has_its_id)) apply(drawn, drawn);
    }
    for (std::size_t i = 0; i < a.size(); ++i) {
        if (apply(a[i], b[i]) || !Traits::equal(*one, *other)) return false;
    }
    return true;
}

/// Every field that the kit can see counts, even if an operator== ignores it or the generated
/// values give it no effect. Without an operator==, the other fields count by their effect.
template <class S, class T>
bool same_transitions(const std::vector<T>& a, const std::vector<T>& b) {
    if (detail::first_difference(a, b)) return false;
    if constexpr (std::equality_comparable<T>) {
        return a == b && detail::likeness_of(a, b) != Likeness::different;
    } else {
        constexpr std::uint64_t prepared = 16;
        auto same_id = [](const T& one, const T& other) { return one.get_id() == other.get_id(); };
        if (!std::equal(a.begin(), a.end(), b.begin(), b.end(), same_id)) return false;
        const Likeness likeness = detail::likeness_of(a, b);
        if (likeness != Likeness::unknown) return likeness == Likeness::same;
        return same_effects<S>(a, b, 0) && same_effects<S>(a, b, prepared);
    }
}

inline bool same(const Noop&, const Noop&) { return true; }

template <class T, class Config>
std::vector<T> transitions_in(const std::vector<Entry<T, Config>>& entries) {
    std::vector<T> transitions;
    for (const auto& entry : entries)
        if (const T* transition = std::get_if<T>(&entry.command))
            transitions.push_back(*transition);
    return transitions;
}

template <class S>
bool same_entries(const std::vector<typename SubjectTraits<S>::LogEntry>& a,
                  const std::vector<typename SubjectTraits<S>::LogEntry>& b) {
    auto same_frame = [](const auto& one, const auto& other) {
        if (one.term != other.term || one.command.index() != other.command.index()) return false;
        return one.command.index() != 0 ||
               same(std::get<0>(one.command), std::get<0>(other.command));
    };
    return std::equal(a.begin(), a.end(), b.begin(), b.end(), same_frame) &&
           same_transitions<S>(detail::transitions_in(a), detail::transitions_in(b));
}

/// Shows the first transition in which a field differs. The result is empty if there is none.
template <class S>
std::string changed_transition(const std::vector<typename SubjectTraits<S>::LogEntry>& before,
                               const std::vector<typename SubjectTraits<S>::LogEntry>& after) {
    for (std::size_t i = 0; i < before.size() && i < after.size(); ++i) {
        const auto* one = std::get_if<1>(&before[i].command);
        const auto* other = std::get_if<1>(&after[i].command);
        if (!one || !other || !(one->get_id() == other->get_id())) continue;
        if (detail::likeness_of(*one, *other) == Likeness::different ||
            detail::first_difference(*one, *other))
            return "a field of a transition is lost: " + SubjectTraits<S>::show(*one) + " became " +
                   SubjectTraits<S>::show(*other) +
                   ". If that field is deliberately not replicated, let the generator leave it at "
                   "its default value.";
    }
    return {};
}

template <class S>
std::string show_transitions(const std::vector<typename SubjectTraits<S>::T>& transitions) {
    std::string text;
    for (const auto& transition : transitions) {
        text += "    " + SubjectTraits<S>::show(transition) + "\n";
    }
    return text;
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
