// Turns requests into calls of the node: the token, the routes, and the headers for retries.
#ifndef LITTLE_RAFT_NODE_SERVICE_DISPATCHER_HPP
#define LITTLE_RAFT_NODE_SERVICE_DISPATCHER_HPP

#include "../api/options.hpp"
#include "../util/crypto.hpp"
#include "../util/numbers.hpp"
#include "header_values.hpp"
#include "reads.hpp"

namespace little_raft::node::detail::web {

class Dispatcher {
 public:
    /// The context and the memory outlive this. An empty token admits everybody.
    /// Throws for a wrong route.
    Dispatcher(asio::io_context& io, NodeCalls node, const std::vector<Route>& routes,
               std::string token, const NodeOptions& options, const MessageMemory& memory)
        : io_(io),
          node_(std::move(node)),
          token_(std::move(token)),
          timeout_(options.timeout),
          advertised_url_(options.advertise),
          memory_(memory) {
        for (const Route& route : routes) router_.add(route);
    }
    Dispatcher(const Dispatcher&) = delete;

    const Router& router() const { return router_; }

    /// Called before the body is read. Throws Refusal.
    void admit(Exchange& exchange) const {
        if (!token_.empty() && !has_token(exchange.request.authorization.value_or("")))
            throw Refusal(401, "the header Authorization: Bearer TOKEN is missing or wrong",
                          "WWW-Authenticate: Bearer\r\n");
        if (token_.empty() && is_from_other_site(exchange.request, advertised_url_))
            throw Refusal(403, "without a token, pages of other sites may not use this service");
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
        const Duration timeout = std::min(endpoint.options.timeout.value_or(timeout_),
                                          std::max<Duration>(patience, std::chrono::seconds(1)));
        if (&endpoint == &replicas_) {
            arguments_as<NoArguments>(arguments);
            exchange->respond(list_replicas());
        } else if (endpoint.submit) {
            NodeSubmitOptions how = with_key(endpoint.options, request, target);
            how.timeout = timeout;
            endpoint.submit(arguments, how, responding_to(exchange));
        } else {
            Reads& reads = reads_.try_emplace(&endpoint, io_, node_, memory_).first->second;
            reads.add(exchange, endpoint.prepare(arguments), timeout, patience);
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
    bool has_token(std::string_view header) const {
        constexpr std::string_view scheme = "Bearer ";
        const std::size_t begin = header.find_first_not_of(' ', scheme.size());
        return begin != header.npos &&
               equals_in_any_case(header.substr(0, scheme.size()), scheme) &&
               equals_secret(header.substr(begin), token_);
    }

    /// It needs no majority, so a client that reaches a cut-off replica gets a response.
    Response list_replicas() const {
        json urls = json::array();
        for (const auto& [id, url] : node_.status().advertised) urls.push_back(url);
        return {200, body_of(urls)};
    }

    static NodeSubmitOptions with_key(NodeSubmitOptions how, const Request& request,
                                      const Target& target) {
        if (request.client_id || request.sequence_number) {
            how.key = request.client_id.value_or("");
            how.sequence = to_positive(request.sequence_number.value_or("")).value_or(0);
            if (how.key.empty() || how.sequence == 0)
                throw Refusal(400, "Client-Id goes together with a Sequence-Number from 1 on");
            if (request.idempotency_key)
                throw Refusal(400, "Idempotency-Key and Client-Id exclude each other");
        } else if (request.idempotency_key) {
            if (request.idempotency_key->empty())
                throw Refusal(400, "the Idempotency-Key is empty");
            // The cluster stores this key, so it is a stored format. The arguments are no part of
            // it, or a retry with a new timestamp would be applied twice.
            how.key = sha256(
                {to_bytes(request.method), to_bytes(target.segments), *request.idempotency_key});
        }
        return how;
    }

    OnReply responding_to(std::shared_ptr<Exchange> exchange) {
        return [this, exchange = std::move(exchange)](MakeReply reply) mutable {
            post_answer(std::move(exchange), std::move(reply), std::nullopt);
        };
    }

    /// A batch of answers can fill the memory before the loop sees any write end. So an answer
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
            return response_to(reply());
        } catch (...) {
            return response_to_exception(/*was_submitted=*/true);
        }
    }

    asio::io_context& io_;
    const NodeCalls node_;
    const std::string token_;
    Router router_;
    const Endpoint& replicas_ = router_.add({"/replicas", field_names<NoArguments>()});
    const Duration timeout_;
    const std::string advertised_url_;
    const MessageMemory& memory_;
    std::map<const Endpoint*, Reads> reads_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_DISPATCHER_HPP
