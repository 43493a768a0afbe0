// Finds the first mistake in a subject, and reports it as a single readable compile error.
#pragma once

#include <concepts>

#include "../util/supported_header.hpp"

namespace little_raft::testing::detail {

template <class S>
struct SubjectTraits;

/// Generates transitions for a subject that has no function for it. Defined in
/// rapidcheck_cases.hpp.
template <class T>
struct DrawTransition;

// As in little_raft.hpp, a mistake is a function that does not compile when it is called.
#define LITTLE_RAFT_SUBJECT_MISTAKE(text) \
    [](auto... none) { static_assert(sizeof...(none) > 0, "little_raft: " text); }

/// If there is an rc::Arbitrary, a member called `generator` may be an unrelated helper.
template <class S, class Traits = SubjectTraits<S>>
constexpr bool has_wrong_generator = requires {
    requires !Traits::draws && !Traits::generates;
    &S::generator;
    requires !requires { requires DrawTransition<typename Traits::T>::has_arbitrary(); };
};

template <class S, class Traits = SubjectTraits<S>>
constexpr auto mistake_in_transitions() {
    constexpr bool has_rapidcheck = requires { sizeof(DrawTransition<typename Traits::T>); };
    if constexpr (Traits::draws)
        return Noop{};
    else if constexpr (requires { &S::transition; })
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject's transition must be declared as static Transition transition(Random&, "
            "std::uint64_t number), optionally with a const Machine& as the last parameter");
    else if constexpr (has_wrong_generator<S>)
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject's generator must be declared as static rc::Gen<Transition> "
            "generator(std::uint64_t id), optionally with a const Machine& as the last parameter");
    else if constexpr (!has_rapidcheck)
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject has no public transition(random, number); add one, or include "
            "<little_raft_testing/rapidcheck.hpp> to use generator(id) or rc::Arbitrary");
    else
        return Noop{};
}

template <class S, class Traits = SubjectTraits<S>>
constexpr auto mistake_in_states() {
    using M = typename Traits::M;
    constexpr bool names_state = requires { &S::state; };
    constexpr bool compares = Traits::digests || Traits::equals || Traits::has_state ||
                              (std::equality_comparable<M> && !names_state);
    if constexpr (!Traits::digests && requires { &S::digest; })
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject's digest must be declared as static std::uint64_t digest(const Machine&)");
    else if constexpr (!Traits::equals && requires { &S::equal; })
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject's equal must be declared as static bool equal(const Machine&, const "
            "Machine&)");
    else if constexpr (!compares)
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject needs a public static auto state(const Machine&) whose result has an "
            "operator==; alternatively, replace it with equal, digest, or an operator== for the "
            "Machine");
    else if constexpr (!Traits::makes && requires { &S::machine; })
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject's machine must be declared as static Machine machine()");
    else if constexpr (!Traits::makes && !std::default_initializable<M>)
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the Machine has no default constructor, so the subject needs "
            "static Machine machine()");
    else if constexpr (!Traits::members_change && !Snapshotting<M> && Snapshotting<M, Membership>)
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the machine's snapshots have a Membership, so the subject needs "
            "static constexpr bool members_change = true");
    else
        return Noop{};
}

template <class S, class Traits = SubjectTraits<S>>
constexpr auto mistake_in_optional_members() {
    constexpr bool compares_answers =
        requires(const typename Traits::M& machine, const typename Traits::T& transition) {
        requires std::equality_comparable<decltype(Traits::observe(machine, transition))>;
    };
    constexpr bool names_encoding = requires { &S::encode; }
    || requires { &S::decode; };
    constexpr bool names_storage = requires { typename S::Storage; }
    || requires { &S::open; };
    if constexpr (!Traits::observes && requires { &S::observe; })
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject's observe must be declared as static Answer observe(const Machine&, const "
            "Transition&)");
    else if constexpr (!compares_answers)
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the result of the subject's observe needs an operator==");
    else if constexpr (!Traits::encodes && names_encoding)
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject needs both static std::string encode(const Message&) and "
            "static std::optional<Message> decode(std::string_view)");
    else if constexpr (!Traits::stores && names_storage)
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject needs both a type Storage and "
            "static std::unique_ptr<Storage> open(const std::filesystem::path&)");
    else if constexpr (!Traits::has_invariant && requires { &S::invariant; })
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject's invariant must be declared as static std::string invariant(const "
            "Machine&)");
    else if constexpr (!Traits::shows && !Traits::shows_machine && requires { &S::show; })
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject's show must be declared as static std::string show(const Transition&) or "
            "show(const Machine&)");
    else if constexpr (!Traits::submits && requires { &S::raft_submit; })
        return LITTLE_RAFT_SUBJECT_MISTAKE(
            "the subject's raft_submit must be declared as static void raft_submit(Machine&, const "
            "Transition&)");
    else
        return Noop{};
}

/// The machine is checked first, because SubjectTraits needs a correct machine.
template <class S>
constexpr auto subject_verdict() {
    using little_raft::detail::first_mistake;
    using little_raft::detail::TypeCheck;
    using little_raft::detail::Verdict;
    if constexpr (!requires { typename S::Machine; }) {
        auto mistake = LITTLE_RAFT_SUBJECT_MISTAKE(
            "a subject must be a struct that derives from Subject<Machine>");
        return Verdict<decltype(mistake)>{};
    } else if constexpr (!TypeCheck<typename S::Machine>::passes) {
        return TypeCheck<typename S::Machine>{};
    } else {
        return Verdict<decltype(first_mistake(mistake_in_transitions<S>(), mistake_in_states<S>(),
                                              mistake_in_optional_members<S>()))>{};
    }
}

#undef LITTLE_RAFT_SUBJECT_MISTAKE

/// `passes` says whether the subject is correct, and `explain()` reports its first mistake.
template <class S>
using SubjectCheck = decltype(subject_verdict<S>());

}  // namespace little_raft::testing::detail
