// Decides whether the same handler, on one replica without faults and with one request at a time,
// could have given the replies of a run and reached its state.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "../invariants/linearizability.hpp"
#include "../model/machine_comparison.hpp"
#include "client_history.hpp"
#include "handler_server.hpp"

namespace little_raft::testing::detail {

template <class S>
class ReferenceServer {
 public:
    using T = typename S::Machine::Transition;
    using Reply = typename S::Reply;

    explicit ReferenceServer(std::vector<T> log) : log_(std::move(log)), server_(log_) {}

    const std::vector<T>& log() const { return log_; }
    const typename S::Machine& state() const { return server_.machine(); }
    const std::optional<Reply>& last_reply() const { return reply_; }

    /// Handles the attempt's request as a leader, with the attempt's time, and returns the reply.
    std::optional<Reply> serve(const typename ClientHistory<S>::Attempt& attempt) {
        constexpr int rounds_max = 100;
        Status status = attempt.status;
        status.leader = status.id;
        status.fault.reset();
        status.role = Role::leader;
        reply_.reset();
        server_.handle(attempt.request->content, status, attempt.time,
                       [this](const Reply& reply) { reply_ = reply; });
        auto calls = server_.poll(status, {});
        for (int round = 0; round < rounds_max; ++round) {
            if (calls.writes.empty() && calls.reads.empty()) break;
            log_.insert(log_.end(), calls.writes.begin(), calls.writes.end());
            calls = server_.poll(status, {}, [&] {
                for (const T& call : calls.writes) server_.apply(call);
                for (const auto& call : calls.reads) server_.machine().apply_read(call);
            });
        }
        return reply_;
    }

    /// Serves the attempt, and returns whether the reply is the one that the client got, if any.
    bool agrees_on(const typename ClientHistory<S>::Attempt& attempt) {
        const std::optional<Reply> reply = serve(attempt);
        const auto* answer = attempt.request->answered_by;
        return !answer || (reply && same_replies<S>(*reply, *answer->reply));
    }

 private:
    std::vector<T> log_;
    std::optional<Reply> reply_;
    HandlerServer<S> server_;
};

/// Where a run departs from the reference that serves its requests in the order of the log.
template <class S>
struct Departure {
    const typename ClientHistory<S>::Request* write = nullptr;  ///< The first with another reply.
    std::string lines = {};                                     ///< What the reference has instead.
    bool has_other_transition = false;  ///< Whether the reference submitted something else.

    void compare_transitions(const auto& committed, const auto& expected) {
        if constexpr (ShowsDifferences<std::decay_t<decltype(committed.transition)>>)
            if (detail::first_difference(committed.transition, expected.transition))
                has_other_transition = true;
    }

    Departure at_reply_to(const typename ClientHistory<S>::Request& request,
                          const ReferenceServer<S>& reference) {
        write = &request;
        if (reference.last_reply())
            lines = "Without faults, " + request.name() + " gets " +
                    show_with<S>(*reference.last_reply()) + ".\n";
        return *this;
    }
};

/// Tries the order of the log: a request takes effect with its first commit, and one that has no
/// commit sees any state between its start and its reply. Returns nothing if that explains the run.
template <class S>
std::optional<Departure<S>> departure_from_log_order(const ClientHistory<S>& history) {
    Departure<S> departure;
    using Request = typename ClientHistory<S>::Request;
    ReferenceServer<S> reference(history.openings);
    std::vector<const Request*> reads;
    for (const Request& request : history.requests)
        if (request.answered_by && request.total(&ClientHistory<S>::Attempt::commits) == 0)
            reads.push_back(&request);
    std::set<const Request*> served;
    for (std::size_t at = 0;; ++at) {
        const std::size_t written = reference.log().size();
        std::erase_if(reads, [&](const Request* read) {
            return read->began.committed <= at && at <= read->ended.committed &&
                   reference.agrees_on(*read->answered_by);
        });
        if (reference.log().size() > written) return departure;
        if (at == history.log.size()) break;
        const Request& request = *history.authors[at]->request;
        if (!served.insert(&request).second) continue;
        if (request.answered_by && request.ended.committed <= at) return departure;
        const bool agrees = reference.agrees_on(*history.authors[at]);
        if (reference.log().size() > written)
            departure.compare_transitions(history.log[at], reference.log()[written]);
        if (!agrees) return departure.at_reply_to(request, reference);
    }
    MachineComparison states;
    if (!states.differ<S>(history.state(), reference.state()) && reads.empty()) return std::nullopt;
    departure.lines = states.lines;
    return departure;
}

/// The reference as a model for check_linearizability. The output says whether the reference agrees
/// with the run, and an input without a request compares the final states.
template <class S>
struct HandlerModel {
    using Attempt = typename ClientHistory<S>::Attempt;
    struct Input {
        const ClientHistory<S>* history;
        const typename ClientHistory<S>::Request* request;
    };
    using Output = bool;
    using State = std::shared_ptr<const ReferenceServer<S>>;  // Null before the first request.

    static bool apply(State& state, const Input& input) {
        if (!state) state = std::make_shared<ReferenceServer<S>>(input.history->openings);
        if (!input.request) return SubjectTraits<S>::equal(state->state(), input.history->state());
        for (const Attempt* attempt : decisive_attempts(*input.request)) {
            const auto next = std::make_shared<ReferenceServer<S>>(state->log());
            if (!next->agrees_on(*attempt)) continue;
            state = next;
            return true;
        }
        return false;
    }
    static bool equal(const State& a, const State& b) {
        return a == b || (a && b && SubjectTraits<S>::equal(a->state(), b->state()));
    }

    /// The attempts whose time the reply may reflect, beginning with the most likely.
    static std::vector<const Attempt*> decisive_attempts(
        const typename ClientHistory<S>::Request& request) {
        std::vector<const Attempt*> found;
        for (const Attempt* attempt : request.attempts)
            if (attempt->commits > 0 || attempt == request.answered_by)
                found.insert(attempt->changes > 0 ? found.begin() : found.end(), attempt);
        return found;
    }
};

template <class S>
struct Explanation {
    Verdict verdict;
    /// The first request whose reply is wrong, or null if at most the final state is.
    const typename ClientHistory<S>::Request* culprit = nullptr;
    Departure<S> departure = {};
};

/// Looks for an order of the requests in which the reference agrees with the run.
template <class S>
Explanation<S> explain_replies(const ClientHistory<S>& history) {
    const auto& authors = history.authors;
    if (std::count(authors.begin(), authors.end(), nullptr) > 0) return {Verdict::undecided};
    const auto departure = departure_from_log_order(history);
    if (!departure) return {Verdict::linearizable};
    // A correct handler may need another order, for example if it reads through the log.
    std::vector<Operation<HandlerModel<S>>> operations;
    for (const auto& request : history.requests) {
        if (HandlerModel<S>::decisive_attempts(request).empty()) continue;
        operations.push_back({request.client, {&history, &request}, true, request.began.order});
        if (request.answered_by) operations.back().answered = request.ended.order;
    }
    operations.push_back({0, {&history, nullptr}, true, UINT64_MAX, UINT64_MAX});
    const Linearizability found = check_linearizability(operations, {.steps = 3'000});
    // The search blames the reply at which it gets stuck, which may be a correct read.
    const auto* culprit = found.culprit ? operations[*found.culprit].input.request : nullptr;
    return {found.verdict, departure->write ? departure->write : culprit, *departure};
}

}  // namespace little_raft::testing::detail
