// Finds what is wrong with a run of check_handler, and names the likely cause.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "client_history.hpp"
#include "reference_server.hpp"

namespace little_raft::testing::detail {

struct HandlerFinding {
    std::string what;
    std::string cause = {};
    std::string details = {};  ///< Whole lines.
};

template <class S>
class HandlerVerdict {
 public:
    using Request = typename ClientHistory<S>::Request;
    using Attempt = typename ClientHistory<S>::Attempt;

    explicit HandlerVerdict(const ClientHistory<S>& history) : history_(history) {}

    /// `stuck` are the requests that got no final reply after the faults had stopped.
    std::optional<HandlerFinding> find(const std::vector<const Request*>& stuck) {
        for (const Attempt& attempt : history_.attempts)
            if (auto found = find_in(attempt)) return found;
        const auto [verdict, culprit, departure] = explain_replies(history_);
        is_decided_ = verdict != Verdict::undecided;
        if (verdict == Verdict::not_linearizable) return unexplained(culprit, departure);
        for (const Request* request : stuck) {
            if (is_refused_for_good(*request)) continue;
            return HandlerFinding{
                request->name() + " gets no final reply, although the faults have stopped",
                cause_in(*request).value_or(
                    "the handler does not reply or keeps refusing the request, or the subject's "
                    "outcome() does not return `answered` for a final reply.")};
        }
        return std::nullopt;
    }

    /// False if find() could neither explain the replies nor show that they are wrong.
    bool is_decided() const { return is_decided_; }

 private:
    static std::optional<HandlerFinding> find_in(const Attempt& attempt) {
        if (attempt.replies > 1)
            return HandlerFinding{"one attempt of " + attempt.request->name() + " gets two replies",
                                  "the handler goes on after it has replied."};
        if (attempt.changes == 0 || !attempt.reply || !denies_effect<S>(*attempt.reply))
            return std::nullopt;
        return HandlerFinding{
            attempt.request->name() + " changes the state, although its reply says that it had " +
                "no effect",
            "the handler reports an unknown outcome as no effect. A call that ends as "
            "RaftCallOutcome::unknown may still commit, and the client must be told so."};
    }

    /// A handler may reject a request with `no_effect` whenever it comes.
    bool is_refused_for_good(const Request& request) const {
        const Attempt& last = *request.attempts.back();
        if (!last.reply || !denies_effect<S>(*last.reply) || refusal_of(request)) return false;
        const auto reply =
            ReferenceServer<S>(history_.log_up_to(last.committed_before)).serve(last);
        return reply && denies_effect<S>(*reply);
    }

    HandlerFinding unexplained(const Request* culprit, const Departure<S>& departure) const {
        std::optional<std::string> cause = culprit ? cause_in(*culprit) : std::nullopt;
        if (!cause && culprit && culprit->answered_by->replied_on == Prompt::request)
            cause =
                "the handler replies from its replica's local state or from a cache, which can be "
                "stale even on a leader. Call read(), and use the state that its callback gets.";
        for (const Request& request : history_.requests)
            if (!cause) cause = cause_in(request);
        if (!cause && departure.has_other_transition)
            cause =
                "the handler puts something into the transition that the reference cannot repeat, "
                "such as a counter, a real clock or a random number. Take such values from the "
                "HandlerCall, or compute them in apply_transition.";
        return {culprit ? "no order of the requests explains the reply " +
                              show_with<S>(*culprit->answered_by->reply) + " to " + culprit->name()
                        : "the replicated state is not what the requests and their replies imply",
                cause.value_or(
                    "the handler uses state other than what its callback gets, or keeps a "
                    "request's data where another request overwrites it. If replies may differ "
                    "between correct runs, give the subject a compared()."),
                departure.lines};
    }

    std::optional<std::string> cause_in(const Request& request) const {
        const Attempt* answer = request.answered_by;
        if (answer && answer->replied_on == Prompt::request && !answer->writes.empty())
            return "the handler replies before the write has committed. Reply from the callback of "
                   "submit().";
        if (answer && answer->replied_on == Prompt::failure)
            return "the handler gives a final reply to a call that has failed. Tell the client "
                   "whether the call had no effect or an unknown outcome, so that it can retry.";
        if (const auto refusal = refusal_of(request)) return refusal;
        if (is_applied_twice(request))
            return "a retry is applied twice. Pass the client's request id to "
                   "ExactlyOnceMachine::submit, or recognize it in your state machine. If clients "
                   "never repeat such a request, say so in the subject's may_retry().";
        if (request.total(&Attempt::reads) > 0 && request.total(&Attempt::commits) > 0)
            return "the handler writes on the basis of a read, and the state can change in "
                   "between. Move the decision into apply_transition.";
        return std::nullopt;
    }

    /// Under one request id, an ExactlyOnceMachine applies at most one commit.
    static bool is_applied_twice(const Request& request) {
        const auto has_id = [](const Attempt* attempt) {
            return std::any_of(attempt->writes.begin(), attempt->writes.end(), is_in_session);
        };
        return request.total(&Attempt::changes) > 1 ||
               (request.total(&Attempt::commits) > 1 &&
                std::none_of(request.attempts.begin(), request.attempts.end(), has_id));
    }

    static bool is_in_session([[maybe_unused]] const typename ClientHistory<S>::T& call) {
        if constexpr (HasSessions<typename S::Machine>)
            return call.transition.id.has_value();
        else
            return false;
    }

    /// Explains why an ExactlyOnceMachine refused the request's last commit, if it did.
    std::optional<std::string> refusal_of(const Request& request) const {
        for (std::size_t at = history_.log.size(); at-- > 0;)
            if (history_.authors[at] && history_.authors[at]->request == &request)
                return refusal_at(at);
        return std::nullopt;
    }

    std::optional<std::string> refusal_at([[maybe_unused]] std::size_t at) const {
        std::optional<std::string> cause;
        if constexpr (HasSessions<typename S::Machine>) {
            const auto& sent = history_.log[at].transition;
            if (!sent.id) return cause;
            HandlerServer<S> server(history_.log_up_to(at));
            server.machine().submit(*sent.id, sent.transition, {}, [&](auto status, const auto*) {
                using Reason = decltype(status.reason);
                if (status.reason == Reason::sequence_reused)
                    cause =
                        "the request is refused as sequence_reused. If the handler adds something "
                        "that differs between attempts, such as the time, give the transition a "
                        "get_raft_identity() that leaves it out. Also check that the handler "
                        "passes the client's own request id.";
                if (status.reason == Reason::session_expired)
                    cause = "the handler does not pass the client's own id to submit().";
            });
            server.apply(server.machine().get_pending_transitions().front());
        }
        return cause;
    }

    const ClientHistory<S>& history_;
    bool is_decided_ = true;
};

}  // namespace little_raft::testing::detail
