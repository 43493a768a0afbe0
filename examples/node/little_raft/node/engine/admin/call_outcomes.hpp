// The end of an operator's call, in words for --admin and for the log.
#ifndef LITTLE_RAFT_NODE_CALL_OUTCOMES_HPP
#define LITTLE_RAFT_NODE_CALL_OUTCOMES_HPP

#include "../../api/erased_machine.hpp"
#include "../../api/request.hpp"
#include "../../cluster/outcome.hpp"
#include "../../util/logger.hpp"

namespace little_raft::node::detail {

inline Outcome outcome_of(const NodeError& error) {
    constexpr Outcome::Kind kinds[] = {Outcome::try_again, Outcome::unknown, Outcome::refused,
                                       Outcome::refused};
    return {kinds[error.kind], error.what()};
}

inline Outcome outcome_of(const NodeVerification& result) {
    std::string text = fmt::format("at entry {}, the state is the same on {}", result.index.value,
                                   name_replicas(result.same));
    if (!result.different.empty()) text += ", and differs on " + name_replicas(result.different);
    for (const auto& [id, reason] : result.not_compared)
        text += fmt::format("; replica {} was not compared: {}", id.value, reason);
    if (result.is_partial) text += "; fields that the application encodes itself were not compared";
    if (!result.different.empty()) return {Outcome::refused, text};
    return {result.all_agree() ? Outcome::done : Outcome::try_again, text};
}

inline Outcome outcome_of(Call::Kind kind, const NodeError* error, std::string_view answer) {
    if (error) return outcome_of(*error);
    if (kind != Call::verify) return {};
    return outcome_of(decoded<NodeVerification>(answer, "the result"));
}

/// Whoever has begun a long call may be gone when it ends, so the log gets the outcome too.
inline Call with_logged_outcome(Call call, const Logger& log) {
    const std::string name = call.kind == Call::add
                                 ? fmt::format("the call to add replica {}", call.member.id.value)
                             : call.kind == Call::verify ? "the call to verify the states"
                                                         : "the call to take a snapshot";
    call.ended = [kind = call.kind, name, log, ended = std::move(call.ended)](
                     const NodeError* error, std::string_view answer) mutable {
        const Outcome outcome = outcome_of(kind, error, answer);
        if (outcome.kind == Outcome::done)
            log.info("{} succeeded{}", name, outcome.why.empty() ? "" : ": " + outcome.why);
        else if (error && error->reason() == Reason::stopping)  // The fault has its own line.
            log.warn("{} did not succeed, because this replica is stopping", name);
        else
            log.tell_with_private_detail(Event::warning, "{} did not succeed: {}", name,
                                         outcome.why);
        ended(error, answer);
    };
    return call;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CALL_OUTCOMES_HPP
