// What a subject adds for check_handler, and the compile errors for members of the wrong form.
//
// - `using Reply`: what the handler tells a client.
// - `request(random, client, sequence)`: a new request with this id, of any copyable type.
// - `handle(machine, request, call)`: calls the handler. If it is not static, each server process
//   gets an object of the subject, whose members stand for the server's own variables.
// - `outcome(reply)`: what the reply tells the client, as a RaftCallOutcome.
// - `may_retry(request)`, optional: false if a client must not repeat it after an unknown outcome.
// - `compared(reply)`, optional: the part of a final reply that is the same in all correct runs.
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <type_traits>
#include <utility>

#include "../model/subject.hpp"
#include "../values/first_difference.hpp"
#include "little_raft.hpp"

namespace little_raft {
enum class RaftCallOutcome;  // See little_raft_answering.hpp.
}  // namespace little_raft

namespace little_raft::testing {

/// What a subject's `handle` gets with each request. Callbacks must keep a copy of it.
template <class Reply>
struct HandlerCall {
    std::function<void(Reply)> reply;  ///< Sends the reply. Call it at most once.
    Status status;                     ///< The replica's status when the request arrived.
    Time now;                          ///< The simulated time at which the request arrived.
    std::chrono::system_clock::time_point wall_time;  ///< The arrival as a time of day.
    std::uint64_t random = 0;  ///< A random number, which is different for each attempt.
};

namespace detail {

/// Whether M is an ExactlyOnceMachine.
template <class M>
concept HasSessions = requires(M& machine, const typename M::Transition& call) {
    machine.open_session({}, {});
    call.transition.id->sequence;
};

template <class S>
using RequestOf =
    std::decay_t<decltype(S::request(std::declval<Random&>(), std::uint64_t{}, std::uint64_t{}))>;

template <class S>
concept MakesRequests = std::copy_constructible<RequestOf<S>>;
template <class S>
concept HandlesRequests = requires(S subject, typename S::Machine& machine,
                                   const RequestOf<S>& request,
                                   const HandlerCall<typename S::Reply>& call) {
    S{};
    subject.handle(machine, request, call);
};
template <class S>
concept TellsOutcomes = requires(const typename S::Reply& reply) {
    { S::outcome(reply) } -> std::same_as<RaftCallOutcome>;
};
template <class S>
concept LimitsRetries = requires(const RequestOf<S>& request) {
    { S::may_retry(request) } -> std::same_as<bool>;
};
template <class S>
concept NarrowsReplies = requires(const typename S::Reply& reply) {
    requires !std::is_void_v<decltype(S::compared(reply))>;
};

template <class S>
decltype(auto) compared_part(const typename S::Reply& reply) {
    if constexpr (NarrowsReplies<S>)
        return S::compared(reply);
    else
        return reply;
}

template <class S>
concept ComparesReplies = requires(const typename S::Reply& reply) {
    requires ShowsDifferences<std::decay_t<decltype(detail::compared_part<S>(reply))>>;
};

/// As in little_raft.hpp, a mistake is a function that does not compile when it is called.
#define LITTLE_RAFT_HANDLER_MISTAKE(text) \
    [](auto... none) { static_assert(sizeof...(none) > 0, "little_raft: " text); }

template <class S>
constexpr auto mistake_in_handler() {
    if constexpr (!requires {
                      requires std::is_base_of_v<little_raft::detail::PollsItsReplica,
                                                 typename S::Machine>;
                  })
        return LITTLE_RAFT_HANDLER_MISTAKE(
            "check_handler needs a subject that derives from Subject<Machine>, where Machine is an "
            "AnsweringMachine or an ExactlyOnceMachine");
    else if constexpr (!requires { requires std::copyable<typename S::Reply>; })
        return LITTLE_RAFT_HANDLER_MISTAKE(
            "the subject needs using Reply = YourReply, which must be copyable");
    else if constexpr (!MakesRequests<S>)
        return LITTLE_RAFT_HANDLER_MISTAKE(
            "the subject needs static YourRequest request(Random&, std::uint64_t client, "
            "std::uint64_t sequence), whose result must be copyable");
    else if constexpr (!HandlesRequests<S>)
        return LITTLE_RAFT_HANDLER_MISTAKE(
            "the subject needs void handle(Machine&, const YourRequest&, HandlerCall<Reply>), and "
            "a default constructor");
    else if constexpr (!TellsOutcomes<S>)
        return LITTLE_RAFT_HANDLER_MISTAKE(
            "the subject needs static little_raft::RaftCallOutcome outcome(const Reply&)");
    else if constexpr (!LimitsRetries<S> && requires { &S::may_retry; })
        return LITTLE_RAFT_HANDLER_MISTAKE(
            "the subject's may_retry must be declared as static bool may_retry(const "
            "YourRequest&)");
    else if constexpr (!NarrowsReplies<S> && requires { &S::compared; })
        return LITTLE_RAFT_HANDLER_MISTAKE(
            "the subject's compared must be declared as static auto compared(const Reply&)");
    else if constexpr (!ComparesReplies<S>)
        return LITTLE_RAFT_HANDLER_MISTAKE(
            "replies cannot be compared; give Reply an operator==, or add static auto "
            "compared(const Reply&), which returns a value rather than a pointer or a view");
    else
        return mistake_in_states<S>();
}

#undef LITTLE_RAFT_HANDLER_MISTAKE

/// `passes` says whether the subject is correct, and `explain()` reports its first mistake.
template <class S>
using HandlerCheck = little_raft::detail::Verdict<decltype(mistake_in_handler<S>())>;

template <class S>
bool is_final_reply(const typename S::Reply& reply) {
    return S::outcome(reply) == decltype(S::outcome(reply))::answered;
}

template <class S>
bool denies_effect(const typename S::Reply& reply) {
    return S::outcome(reply) == decltype(S::outcome(reply))::no_effect;
}

template <class S>
bool is_repeatable([[maybe_unused]] const RequestOf<S>& request) {
    if constexpr (LimitsRetries<S>)
        return S::may_retry(request);
    else
        return true;
}

template <class S>
bool same_replies(const typename S::Reply& a, const typename S::Reply& b) {
    return S::outcome(a) == S::outcome(b) &&
           !detail::first_difference(detail::compared_part<S>(a), detail::compared_part<S>(b));
}

}  // namespace detail

}  // namespace little_raft::testing
