// The RAFT commands whose reply comes later: ADD, REMOVE, TRANSFER and SNAPSHOT.
#ifndef KV_RAFT_COMMANDS_HPP
#define KV_RAFT_COMMANDS_HPP

#include "../machine/backup.hpp"
#include "changes.hpp"
#include "writes.hpp"

namespace kv {

class RaftCommands {
 public:
    /// All of these outlive it.
    RaftCommands(ReplicaId id, Transport& transport, Machine& machine,
                 const little_raft::Status& status, Changes& changes, Backup& backup,
                 Connections& connections, Responder& responder, std::string& reply,
                 bool& needs_poll, std::function<Time()> now)
        : id_(id),
          transport_(transport),
          machine_(machine),
          status_(status),
          changes_(changes),
          backup_(backup),
          connections_(connections),
          responder_(responder),
          reply_(reply),
          needs_poll_(needs_poll),
          now_(std::move(now)) {}

    void take_backup(const std::shared_ptr<Client>& client) {
        std::uint64_t slot = client->open_slot();
        auto ended = [this, client, slot](std::string_view error) {
            if (!client->is_open) return;
            reply_.clear();
            error.empty() ? reply_bulk(reply_, backup_.path()) : reply_error(reply_, error);
            client->fill(slot, reply_);
            connections_.mark_dirty(client);
        };
        const std::string refusal =
            backup_.begin(status_, transport_.membership(), machine_, ended);
        if (!refusal.empty()) ended(refusal);
    }

    /// What takes its time: another membership, or another leader.
    void ask_leader(const std::shared_ptr<Client>& client, const Words& words) {
        reply_.clear();
        if (transport_.leader() != id_) {
            reply_not_leader(reply_, id_, transport_, 0);
            return responder_.answer_now(client);
        }
        std::uint64_t slot = client->open_slot();
        auto ended = [this, client, slot](std::string_view error) {
            if (!client->is_open) return;
            reply_.clear();
            error.empty() ? reply_ok(reply_) : reply_error(reply_, error);
            client->fill(slot, reply_);
            connections_.mark_dirty(client);
        };
        changes_.begin(words, now_(), ended);
        needs_poll_ = true;
    }

 private:
    ReplicaId id_;
    Transport& transport_;
    Machine& machine_;
    const little_raft::Status& status_;
    Changes& changes_;
    Backup& backup_;
    Connections& connections_;
    Responder& responder_;
    std::string& reply_;
    bool& needs_poll_;
    std::function<Time()> now_;
};

}  // namespace kv

#endif  // KV_RAFT_COMMANDS_HPP
