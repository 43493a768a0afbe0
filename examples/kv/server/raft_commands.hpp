// The RAFT commands whose reply comes later: ADD, REMOVE, TRANSFER and SNAPSHOT.
#ifndef KV_RAFT_COMMANDS_HPP
#define KV_RAFT_COMMANDS_HPP

#include "backup.hpp"
#include "changes.hpp"
#include "writes.hpp"

namespace kv {

class RaftCommands {
 public:
    /// All of these outlive it.
    RaftCommands(ServerContext& server, Changes& changes, Backup& backup, Connections& connections,
                 Responder& responder)
        : server_(server),
          changes_(changes),
          backup_(backup),
          connections_(connections),
          responder_(responder) {}

    /// The client's later writes wait as they do behind a read, so the backup does not have them.
    void take_backup(const std::shared_ptr<Client>& client) {
        std::uint64_t slot = client->open_slot();
        ++client->reads;
        auto release = [this, client, is_held = std::make_shared<bool>(true)] {
            if (!client->is_open) return;
            if (std::exchange(*is_held, false)) --client->reads;
            connections_.mark_dirty(client);
        };
        auto ended = [this, client, slot, release](const node::detail::Outcome& outcome) {
            if (!client->is_open) return;
            const bool is_done = outcome.kind == node::detail::Outcome::done;
            client->fill(slot, is_done ? bulk_reply(backup_.own_path())
                                       : error_reply(Changes::error_of(outcome)));
            release();
        };
        backup_.begin(std::nullopt, ended, release);
    }

    /// What takes its time: another membership, or another leader.
    void ask_leader(const std::shared_ptr<Client>& client, const Words& words) {
        if (Changes::transfers_to(server_.status.leader, words))
            return responder_.answer_now(client, ok_reply);
        if (!server_.is_leader())
            return responder_.answer_now(client, not_leader_reply(server_, 0));
        std::uint64_t slot = client->open_slot();
        auto ended = [this, client, slot](const node::detail::Outcome& outcome) {
            if (!client->is_open) return;
            const bool is_done = outcome.kind == node::detail::Outcome::done;
            client->fill(slot, is_done ? ok_reply : error_reply(Changes::error_of(outcome)));
            connections_.mark_dirty(client);
        };
        changes_.begin(words, server_.now(), ended);
        server_.needs_poll = true;
    }

 private:
    ServerContext& server_;
    Changes& changes_;
    Backup& backup_;
    Connections& connections_;
    Responder& responder_;
};

}  // namespace kv

#endif  // KV_RAFT_COMMANDS_HPP
