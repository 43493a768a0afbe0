// What happened to the clients' requests in one run of check_handler: their attempts, the replies,
// and the transitions that the handler submitted for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "../invariants/linearizability.hpp"
#include "../model/step_recorder.hpp"
#include "handler_server.hpp"

namespace little_raft::testing::detail {

/// What made the handler run.
enum class Prompt : std::uint8_t { request, result, failure };

template <class S>
struct ClientHistory {
    using T = typename S::Machine::Transition;
    using Reply = typename S::Reply;
    struct Request;

    struct Attempt {
        Request* request = nullptr;
        std::size_t replica = 0;
        Duration time{};
        bool is_awaited = true;  ///< Whether its reply would reach a client that waits for it.
        Status status = {};      ///< Of its replica, when it arrived.
        std::size_t committed_before = 0;  ///< The length of the log, when it arrived.
        std::optional<Reply> reply = {};
        Prompt replied_on = Prompt::request;
        std::size_t replies = 0, reads = 0;
        std::vector<T> writes = {};
        std::size_t commits = 0, changes = 0;  ///< Writes that committed, and changed the state.
    };

    /// A point in the run. `order` counts the points, and `committed` is the length of the log.
    struct Moment {
        std::uint64_t order = 0;
        std::size_t committed = 0;
    };

    struct Request {
        std::uint64_t client = 0, sequence = 0;
        RequestOf<S> content;
        Moment began;
        Moment ended = {};
        const Attempt* answered_by = nullptr;  ///< The attempt whose final reply the client got.
        std::vector<Attempt*> attempts = {};

        std::size_t total(std::size_t Attempt::*count) const {
            std::size_t sum = 0;
            for (const Attempt* attempt : attempts) sum += attempt->*count;
            return sum;
        }
        std::string name() const {
            return "request " + std::to_string(sequence) + " of client " + std::to_string(client);
        }
    };

    std::vector<T> openings;  ///< The transitions that opened the clients' sessions beforehand.
    std::deque<Request> requests;
    std::deque<Attempt> attempts;
    std::vector<T> log;                   ///< The committed transitions.
    std::vector<const Attempt*> authors;  ///< Who submitted each of them, or null if unknown.
    std::optional<std::string> story;     ///< The events in words. Only a report asks for them.

    Moment now() { return {++moments_, log.size()}; }
    /// The state after the committed transitions.
    const typename S::Machine& state() const { return after_.machine(); }

    /// The openings and the first `length` committed transitions.
    std::vector<T> log_up_to(std::size_t length) const {
        std::vector<T> all = openings;
        all.insert(all.end(), log.begin(), log.begin() + static_cast<std::ptrdiff_t>(length));
        return all;
    }

    void begin_with(const T& opening) {
        openings.push_back(opening);
        for (auto* server : {&before_, &after_}) server->apply(opening);
    }

    void add_commit(const T& call, Attempt* author) {
        log.push_back(call);
        authors.push_back(author);
        after_.apply(call);
        const bool changes = !SubjectTraits<S>::equal(before_.machine(), after_.machine());
        before_.apply(call);
        if (!author) return;
        ++author->commits;
        if (changes) ++author->changes;
        tell([&] {
            return author->request->name() + " commits through " + replica_name(author->replica) +
                   (changes ? ", and changes the state" : ", and leaves the state as it is");
        });
    }

    void add_reply(Attempt& attempt, const Reply& reply, Prompt prompt) {
        tell([&] {
            return replica_name(attempt.replica) + " replies to " + attempt.request->name() + ": " +
                   show_with<S>(reply) + (attempt.is_awaited ? "" : " (the client misses this)");
        });
        if (++attempt.replies > 1) return;
        attempt.reply = reply;
        attempt.replied_on = prompt;
        if (!attempt.is_awaited || !is_final_reply<S>(reply)) return;
        attempt.request->answered_by = &attempt;
        attempt.request->ended = now();
    }

    void tell(const auto& make_line) {
        if (story) *story += "    " + make_line() + '\n';
    }

 private:
    std::uint64_t moments_ = 0;
    HandlerServer<S> before_, after_;  // They differ only while a commit is added.
};

}  // namespace little_raft::testing::detail
