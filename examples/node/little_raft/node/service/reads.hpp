// The reads and long polls of one route.
//
// A result is in memory before the server learns its size. So the route's recent responses decide
// how many reads may be under way. A long poll waits without a result, and then takes its turn as
// another read.
#ifndef LITTLE_RAFT_NODE_SERVICE_READS_HPP
#define LITTLE_RAFT_NODE_SERVICE_READS_HPP

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <deque>

#include "../util/deadline.hpp"
#include "exchange.hpp"

namespace little_raft::node::detail::web {

class Reads {
 public:
    /// The context and the node's calls outlive this.
    Reads(asio::io_context& io, const NodeCalls& node) : io_(io), node_(node) {}

    /// `wait` counts only if the condition is false.
    void add(std::shared_ptr<Exchange> exchange, Reading reading, Duration timeout, Duration wait) {
        enqueue(std::make_shared<Read>(
            Read{std::move(exchange), std::move(reading), timeout, deadline_after(wait)}));
    }

    /// Ends the queued reads whose time is over. The reads under way may have longer timeouts.
    void expire(Time now) {
        const auto has_time = [&](const Shared& read) { return now < read->deadline; };
        const auto first = std::stable_partition(waiting_.begin(), waiting_.end(), has_time);
        const std::vector expired(first, waiting_.end());
        waiting_.erase(first, waiting_.end());
        for (const Shared& read : expired)
            read->exchange->respond(response_to(
                NodeError(NodeError::not_done, "not done: the time ran out behind other reads",
                          Reason::timeout)));
    }

 private:
    static constexpr std::size_t under_way_max = 256, under_way_bytes = 8 << 20;
    /// The node cannot cancel a watch. So the poll of a client that has left ends after this time.
    static constexpr Duration watch_time = std::chrono::seconds(5);

    struct Read {
        std::shared_ptr<Exchange> exchange;
        Reading reading;
        Duration timeout;
        Time wait_ends, deadline = {};
        MakeReply reply = {};  ///< Empty: the condition was false.
        std::optional<Response> failure = {};
        bool has_timed_out = false;

        // These two run in the thread that has the machine.
        void look(const void* machine) {
            try {
                if (!exchange->is_abandoned && reading.holds(machine))
                    reply = reading.look(machine);
            } catch (...) {
                failure = response_to_exception();
            }
        }
        bool is_due(const void* machine) const {
            try {
                return exchange->is_abandoned || reading.holds(machine);
            } catch (...) {
                return true;  // look() reports it.
            }
        }
    };
    using Shared = std::shared_ptr<Read>;

    /// Continues in the server's thread.
    NodeCalls::OnEnd then(void (Reads::*step)(const Shared&), const Shared& read) {
        return [this, step, read](const NodeError* error) {
            if (error) read->failure = response_to(*error);
            read->has_timed_out = error && error->reason() == Reason::timeout;
            asio::post(io_, std::bind_front(step, this, read));
        };
    }

    void enqueue(const Shared& read) {
        read->deadline = deadline_after(read->timeout);
        waiting_.push_back(read);
        begin_waiting();
    }

    void begin_waiting() {
        const std::size_t limit =
            std::min(under_way_max, 1 + under_way_bytes / (1 + recent_bytes_));
        for (; under_way_ < limit && !waiting_.empty(); waiting_.pop_front()) {
            const Shared& read = waiting_.front();
            ++under_way_;
            node_.read(std::bind_front(&Read::look, read), read->deadline - Clock::now(),
                       then(&Reads::on_read, read));
        }
    }

    void on_read(const Shared& read) {
        --under_way_;
        recent_bytes_ -= recent_bytes_ / 16;
        if (read->failure || read->reply) {
            Response response = take_response(*read);
            recent_bytes_ = std::max(recent_bytes_, response.body.size());
            read->exchange->respond(std::move(response));
        } else {
            wait_for_condition(read);
        }
        begin_waiting();
    }

    void wait_for_condition(const Shared& read) {
        read->failure.reset();
        const Duration left = read->wait_ends - Clock::now();
        if (left <= Duration{} || read->exchange->is_abandoned)
            return read->exchange->respond({204});
        // A busy node would refuse a last watch that is very short.
        node_.await(std::bind_front(&Read::is_due, read),
                    left < watch_time * 3 / 2 ? left : watch_time, then(&Reads::on_waited, read));
    }

    void on_waited(const Shared& read) {
        if (read->has_timed_out || read->exchange->is_abandoned) return wait_for_condition(read);
        if (read->failure) return read->exchange->respond(take_response(*read));
        enqueue(read);
    }

    static Response take_response(Read& read) {
        try {
            return read.failure ? std::move(*read.failure)
                                : response_to(std::exchange(read.reply, {})());
        } catch (...) {
            return response_to_exception();
        }
    }

    asio::io_context& io_;
    const NodeCalls& node_;
    std::deque<Shared> waiting_;
    std::size_t under_way_ = 0, recent_bytes_ = 1 << 20;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_READS_HPP
