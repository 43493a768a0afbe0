// Puts replies into the slots of their clients, and has them sent.
#ifndef KV_RESPONDER_HPP
#define KV_RESPONDER_HPP

#include "../net/connections.hpp"
#include "waiters.hpp"

namespace kv {

class Responder {
 public:
    /// Turns the reply to a WATCH or an EXEC into what its client is told.
    using Complete = std::function<std::string(Client&, const std::string& reply)>;

    /// All of these outlive it.
    Responder(Connections& connections, std::string& reply, Complete complete)
        : connections_(connections), reply_(reply), complete_(std::move(complete)) {}

    /// Answers at once with an error.
    void answer_now(const std::shared_ptr<Client>& client, std::string_view error) {
        reply_.clear();
        reply_error(reply_, error);
        answer_now(client);
    }
    /// ... or with what stands in reply_.
    void answer_now(const std::shared_ptr<Client>& client) {
        client->fill(client->open_slot(), reply_);
        connections_.mark_dirty(client);
    }

    void answer(const Waiter& waiter, std::string_view reply) {
        Client& client = *waiter.client;
        std::string completed;
        if (client.awaits != Client::Awaits::nothing && client.is_last(waiter.slot)) {
            completed = complete_(client, std::string(reply));
            reply = completed;
        }
        if (client.protocol == Protocol::resp3)
            client.fill(waiter.slot, to_resp3(reply));
        else if (has_resp3_types(reply))
            client.fill(waiter.slot, to_resp2(reply));
        else
            client.fill(waiter.slot, reply);
        connections_.mark_dirty(waiter.client);
        connections_.count_bytes(client);
    }

 private:
    Connections& connections_;
    std::string& reply_;
    Complete complete_;
};

}  // namespace kv

#endif  // KV_RESPONDER_HPP
