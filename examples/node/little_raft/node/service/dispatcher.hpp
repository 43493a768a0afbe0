// Turns requests into calls of the node: the routes, and the headers for retries.
#ifndef LITTLE_RAFT_NODE_SERVICE_DISPATCHER_HPP
#define LITTLE_RAFT_NODE_SERVICE_DISPATCHER_HPP

#include "../api/options.hpp"
#include "../util/crypto.hpp"
#include "../util/numbers.hpp"
#include "header_values.hpp"
#include "openapi.hpp"
#include "reads.hpp"
#include "request_fingerprint.hpp"

namespace little_raft::node::detail::web {

/// A client must be able to tell whether its failed command may have been applied. Invariant: after
/// a submission, no failure of the service looks like wrong input. All functions run in the
/// server's thread. The callback of a command runs in any thread, and only posts the answer.
class Dispatcher {
 public:
    /// The context and the memory outlive this object. Throws for a wrong route.
    Dispatcher(asio::io_context& io, NodeCalls node, const std::vector<Route>& routes,
               const NodeOptions& options, const MessageMemory& memory)
        : io_(io), node_(std::move(node)), timeout_(options.timeout), memory_(memory) {
        for (const Route& route : routes) router_.add(route);
        for (const Endpoint& endpoint : router_.endpoints())
            if (endpoint.openapi_info)
                descriptions_[&endpoint] =
                    body_of(OpenApi::describe(router_, *endpoint.openapi_info));
    }
    Dispatcher(const Dispatcher&) = delete;

    const Router& router() const { return router_; }

    /// Called before the body is read. Throws Refusal.
    void find_endpoint(Exchange& exchange) const {
        Target target(exchange.request.target);
        exchange.endpoint = &router_.find(exchange.request.method, target);
        exchange.target = std::move(target);
    }

    /// Throws only if the request has had no effect. Otherwise it responds, now or later.
    void handle(const std::shared_ptr<Exchange>& exchange) {
        const Endpoint& endpoint = *exchange->endpoint;
        Request& request = exchange->request;
        const Target& target = *exchange->target;
        const json arguments = endpoint.arguments(target, std::exchange(request.body, {}));
        const Duration patience = patience_of(request);
        const Duration timeout =
            std::min(endpoint.options.timeout.value_or(timeout_), std::max(patience, patience_min));
        if (&endpoint == &replicas_) {
            arguments_as<NoArguments>(arguments);
            exchange->respond(list_replicas());
        } else if (endpoint.openapi_info) {
            exchange->respond({.body = descriptions_.at(&endpoint)});
        } else if (endpoint.submit) {
            NodeSubmitOptions how = with_key(endpoint.options, request, target);
            restrict_key_to(exchange->caller, how.key);
            if (!how.key.empty())
                how.fingerprint = fingerprint_of(request.method, target, arguments);
            how.timeout = timeout;
            endpoint.submit(arguments, exchange->caller, how, responding_to(exchange));
        } else {
            Reads& reads = reads_.try_emplace(&endpoint, io_, node_, memory_).first->second;
            reads.add(exchange, endpoint.prepare(arguments, exchange->caller), timeout, patience);
        }
    }

    void expire_reads(Time now) {
        for (auto& [endpoint, reads] : reads_) reads.expire(now);
    }

    /// Called when memory has become free.
    void resume_reads() {
        for (auto& [endpoint, reads] : reads_) reads.begin_waiting();
    }

 private:
    /// A client's `Prefer: wait` does not shorten a call's timeout below this.
    static constexpr Duration patience_min = std::chrono::seconds(1);

    /// It needs no majority, so a client that reaches a cut-off replica gets a response.
    Response list_replicas() const {
        json urls = json::array();
        for (const auto& [id, url] : node_.status().advertised) urls.push_back(url);
        return {.body = body_of(urls)};
    }

    /// Safety: a script that quotes an unset variable would give all of its requests the same key.
    /// The quotes around any other key stay a part of it, because keys are stored.
    static bool is_empty_key(std::string_view key) {
        return key.empty() || key == "\"\"" || key == "''";
    }

    /// Adds the key and the number by which the node recognizes a retry. Throws Refusal.
    static NodeSubmitOptions with_key(NodeSubmitOptions how, const Request& request,
                                      const Target& target) {
        if (request.client_id || request.sequence_number) {
            how.key = request.client_id.value_or("");
            how.sequence = to_positive(request.sequence_number.value_or("")).value_or(0);
            if (is_empty_key(how.key) || how.sequence == 0)
                throw Refusal(400,
                              "Client-Id and Sequence-Number must be sent together, and "
                              "Sequence-Number must be a positive integer");
            if (request.idempotency_key)
                throw Refusal(400, "Idempotency-Key cannot be combined with Client-Id");
        } else if (request.idempotency_key) {
            if (is_empty_key(*request.idempotency_key))
                throw Refusal(400, "the Idempotency-Key header is empty");
            // The cluster stores this key, so it is a stored format. The arguments are no part of
            // it, or a request that reuses the key would be applied instead of being refused.
            how.key = sha256(
                {to_bytes(request.method), to_bytes(target.segments), *request.idempotency_key});
        }
        return how;
    }

    /// Keeps a caller from getting the answers of other callers. The result is a stored format.
    /// Safety: no request without a caller yields such a key, because a Client-Id has no zero byte,
    /// and the hash of an Idempotency-Key is shorter.
    static void restrict_key_to(const std::string& caller, std::string& key) {
        if (caller.empty() || key.empty()) return;
        key = '\0' + sha256({std::to_string(caller.size()), ":", caller, key});
    }

    OnReply responding_to(std::shared_ptr<Exchange> exchange) {
        return [this, exchange = std::move(exchange)](MakeReply reply) mutable {
            post_answer(std::move(exchange), std::move(reply), std::nullopt);
        };
    }

    /// A batch of answers can fill the memory before the server sees any write end. So an answer
    /// waits for further turns, as long as each turn frees memory.
    void post_answer(std::shared_ptr<Exchange> exchange, MakeReply make_reply,
                     std::optional<std::size_t> releases) {
        asio::post(io_, [this, to = std::move(exchange), reply = std::move(make_reply),
                         releases]() mutable {
            if (memory_.total >= MessageMemory::total_max && releases != memory_.releases.load())
                post_answer(std::move(to), std::move(reply), memory_.releases.load());
            else
                to->respond(answer_of(reply));
        });
    }

    static Response answer_of(const MakeReply& reply) {
        try {
            Reply made = reply();
            Response response = response_to(made);
            made.value.clear();  // The destructor would first move all fields to a new vector.
            return response;
        } catch (...) {
            return response_to_exception(/*was_submitted=*/true);
        }
    }

    asio::io_context& io_;
    const NodeCalls node_;
    Router router_;
    const Endpoint& replicas_ =
        router_.add(make_route<NoArguments, std::vector<std::string>>("/replicas"));
    const Duration timeout_;
    const MessageMemory& memory_;
    std::map<const Endpoint*, Reads> reads_;
    std::map<const Endpoint*, std::string> descriptions_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_DISPATCHER_HPP
