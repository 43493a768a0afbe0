// MULTI, EXEC, DISCARD, WATCH and UNWATCH, and the commands that are queued between them.
#ifndef KV_MULTI_HPP
#define KV_MULTI_HPP

#include "forwarder.hpp"
#include "reads.hpp"

namespace kv {

class TransactionCommands {
 public:
    /// Carries out a queued command that is about the server, and puts its reply into `reply`.
    using AskAdmin = std::function<void(Client&, std::string_view name, const Words&)>;

    /// All of these outlive it.
    TransactionCommands(const ServerOptions& options, Forwarder& forwarder, Reads& reads,
                        Responder& responder, std::string& reply, AskAdmin ask_admin)
        : options_(options),
          forwarder_(forwarder),
          reads_(reads),
          responder_(responder),
          reply_(reply),
          ask_admin_(std::move(ask_admin)) {}

    /// The reply goes into reply_. As in Redis Cluster, a write is redirected at once.
    void queue(Client& client, const CommandSpec& spec, const Words& words) {
        Transaction& transaction = client.transaction;
        if (spec.name == "raft" || spec.name == "hello")
            return reply_error(reply_, "ERR Command not allowed inside a transaction");
        if (!has_room(transaction, words)) return reply_error(reply_, too_large);
        if (WriteRequest::needs_leader(spec) &&
            forwarder_.refuses_to_queue(client, {slot_of(spec, words), spec.grows}))
            return;
        transaction.queue(spec, words);
        reply_simple(reply_, "QUEUED");
    }

    /// False: not yet.
    bool take(const std::shared_ptr<Client>& client, const CommandSpec& spec, const Words& words) {
        Transaction& transaction = client->transaction;
        if (spec.name == "exec") return take_exec(client, spec, words);
        if (spec.name == "watch" && !transaction.is_open) return take_watch(client, spec, words);
        if (spec.name == "watch") {
            reply_error(reply_, "ERR WATCH inside MULTI is not allowed");
        } else if (spec.name == "multi" && transaction.is_open) {
            reply_error(reply_, "ERR MULTI calls can not be nested");
        } else if (spec.name == "discard" && !transaction.is_open) {
            reply_error(reply_, "ERR DISCARD without MULTI");
        } else {
            if (spec.name != "multi") transaction = {};
            transaction.is_open = spec.name == "multi";
            reply_ok(reply_);
        }
        responder_.answer_now(client);
        return true;
    }

    /// What the client is told, once the reply that it awaits has come.
    std::string complete(Client& client, const std::string& reply) {
        if (std::exchange(client.awaits, Client::Awaits::nothing) == Client::Awaits::watch) {
            auto stamp = to_integer(reply);
            client.transaction.end_watch(static_cast<std::uint64_t>(stamp.value_or(0)));
            return stamp ? "+OK\r\n" : reply;
        }
        auto serve = [&](const CommandSpec& spec, const Words& words) -> std::string_view {
            if (spec.name == "unwatch") return "+OK\r\n";
            reply_.clear();
            ask_admin_(client, spec.name, words);
            return reply_;
        };
        return std::exchange(client.transaction, {}).complete(reply, serve);
    }

 private:
    static constexpr std::string_view too_large =
        "ERR the transaction is larger than --request-bytes-max";

    bool has_room(const Transaction& transaction, const Words& words) const {
        return transaction.bytes + bytes_of(words) + 5 * words.size() <= options_.request_bytes_max;
    }

    /// WATCH goes through the log, so that every replica can tell later whether EXEC succeeds.
    bool take_watch(const std::shared_ptr<Client>& client, const CommandSpec& spec,
                    const Words& words) {
        if (!has_room(client->transaction, words)) {
            client->transaction.is_spoiled = true;
            return responder_.answer_now(client, too_large), true;
        }
        std::uint64_t before = client->writes;
        if (!forwarder_.take(client, {spec, words})) return false;
        client->transaction.begin_watch(std::span(words).subspan(1));
        if (client->writes > before) client->awaits = Client::Awaits::watch;
        return true;
    }

    bool take_exec(const std::shared_ptr<Client>& client, const CommandSpec& spec,
                   const Words& words) {
        Transaction& transaction = client->transaction;
        std::uint64_t before = client->reads + client->writes;
        if (words.size() > 1)
            responder_.answer_now(
                client,
                "EXECABORT Transaction discarded because of: wrong number of arguments for "
                "'exec' command");
        else if (!transaction.is_open)
            return responder_.answer_now(client, "ERR EXEC without MULTI"), true;
        else if (transaction.is_spoiled)
            responder_.answer_now(client,
                                  "EXECABORT Transaction discarded because of previous errors.");
        else if (!transaction.stamps.empty() && !transaction.is_watching)
            // Not nil: a client that has given up on that WATCH does not look for one.
            responder_.answer_now(client, "EXECABORT Transaction discarded because WATCH failed.");
        else if (!take_batch(client, spec))
            return false;
        if (client->reads + client->writes > before && transaction.has(Transaction::is_local))
            client->awaits = Client::Awaits::exec;
        else
            transaction = {};
        return true;
    }

    /// A transaction that only reads is a read, which any replica answers.
    bool take_batch(const std::shared_ptr<Client>& client, const CommandSpec& exec) {
        const Transaction& transaction = client->transaction;
        std::string buffer;
        const Batch batch = transaction.to_batch(false, buffer);
        return transaction.has(WriteRequest::needs_leader)
                   ? forwarder_.take(client, {exec, WriteRequest::words_of(batch)})
                   : reads_.take(client, exec, batch.words());
    }

    const ServerOptions& options_;
    Forwarder& forwarder_;
    Reads& reads_;
    Responder& responder_;
    std::string& reply_;
    AskAdmin ask_admin_;
};

}  // namespace kv

#endif  // KV_MULTI_HPP
