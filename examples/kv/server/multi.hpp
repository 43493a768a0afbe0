// MULTI, EXEC, DISCARD, WATCH and UNWATCH, and the commands that are queued between them.
#ifndef KV_MULTI_HPP
#define KV_MULTI_HPP

#include "forwarder.hpp"
#include "reads.hpp"

namespace kv {

class TransactionCommands {
 public:
    /// Carries out a queued command that is about the server, and returns its reply.
    using AskAdmin = std::function<std::string(Client&, std::string_view name, const Words&)>;

    /// All of these outlive it.
    TransactionCommands(const ServerOptions& options, Forwarder& forwarder, Reads& reads,
                        Responder& responder, AskAdmin ask_admin)
        : options_(options),
          forwarder_(forwarder),
          reads_(reads),
          responder_(responder),
          ask_admin_(std::move(ask_admin)) {}

    /// Returns the reply. As in Redis Cluster, a write is redirected at once.
    std::string queue(Client& client, const CommandSpec& spec, const Words& words) {
        Transaction& transaction = client.transaction;
        if (spec.name == "raft" || spec.name == "hello")
            return error_reply("ERR Command not allowed inside a transaction");
        if (!has_room(transaction, words)) return error_reply(too_large);
        if (WriteRequest::needs_leader(spec)) {
            auto refusal = forwarder_.refusal_to_queue(client, {slot_of(spec, words), spec.grows});
            if (!refusal.empty()) return refusal;
        }
        transaction.queue(spec, words);
        return "+QUEUED\r\n";
    }

    /// False: not yet.
    bool take(const std::shared_ptr<Client>& client, const CommandSpec& spec, const Words& words) {
        Transaction& transaction = client->transaction;
        if (spec.name == "exec") return take_exec(client, spec, words);
        if (spec.name == "watch" && !transaction.is_open) return take_watch(client, spec, words);
        responder_.answer_now(client, begin_or_discard(transaction, spec.name));
        return true;
    }

    /// What the client is told, once the reply that it awaits has come.
    std::string complete(Client& client, const std::string& reply) {
        if (std::exchange(client.awaits, Client::Awaits::nothing) == Client::Awaits::watch) {
            auto stamp = to_integer(reply);
            client.transaction.end_watch(static_cast<std::uint64_t>(stamp.value_or(0)));
            return stamp ? ok_reply : reply;
        }
        auto serve = [&](const CommandSpec& spec, const Words& words) {
            return spec.name == "unwatch" ? ok_reply : ask_admin_(client, spec.name, words);
        };
        return std::exchange(client.transaction, {}).complete(reply, serve);
    }

 private:
    static constexpr std::string_view too_large =
        "ERR the transaction is larger than --request-bytes-max";

    bool has_room(const Transaction& transaction, const Words& words) const {
        return transaction.bytes + bytes_of(words) + 5 * words.size() <= options_.request_bytes_max;
    }

    /// MULTI, DISCARD, UNWATCH, or a WATCH inside MULTI. Returns the reply.
    static std::string begin_or_discard(Transaction& transaction, std::string_view name) {
        if (name == "watch") return error_reply("ERR WATCH inside MULTI is not allowed");
        if (name == "multi" && transaction.is_open)
            return error_reply("ERR MULTI calls can not be nested");
        if (name == "discard" && !transaction.is_open)
            return error_reply("ERR DISCARD without MULTI");
        if (name != "multi") transaction = {};
        transaction.is_open = name == "multi";
        return ok_reply;
    }

    /// WATCH goes through the log, so that every replica can tell later whether EXEC succeeds.
    bool take_watch(const std::shared_ptr<Client>& client, const CommandSpec& spec,
                    const Words& words) {
        if (!has_room(client->transaction, words)) {
            client->transaction.is_spoiled = true;
            return responder_.answer_now(client, error_reply(too_large)), true;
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
        auto refuse = [&](auto error) { responder_.answer_now(client, error_reply(error)); };
        if (words.size() > 1)
            refuse(
                "EXECABORT Transaction discarded because of: wrong number of arguments for "
                "'exec' command");
        else if (!transaction.is_open)
            return refuse("ERR EXEC without MULTI"), true;
        else if (transaction.is_spoiled)
            refuse("EXECABORT Transaction discarded because of previous errors.");
        else if (!transaction.stamps.empty() && !transaction.is_watching)
            // Not nil: a client that has given up on that WATCH does not look for one.
            refuse("EXECABORT Transaction discarded because WATCH failed.");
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
    AskAdmin ask_admin_;
};

}  // namespace kv

#endif  // KV_MULTI_HPP
