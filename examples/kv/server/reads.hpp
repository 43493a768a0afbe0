// The reads of clients, from their admission to their reply.
#ifndef KV_READS_HPP
#define KV_READS_HPP

#include "responder.hpp"

namespace kv {

class Reads {
 public:
    /// All of these outlive it.
    Reads(const ServerOptions& options, const Transport& transport, Machine& machine,
          ServerFigures& figures, Responder& responder, std::string& reply, bool& needs_poll)
        : options_(options),
          transport_(transport),
          machine_(machine),
          figures_(figures),
          responder_(responder),
          reply_(reply),
          needs_poll_(needs_poll) {}

    std::size_t count() const { return reads_.waiters.size(); }

    /// False: not yet.
    bool take(const std::shared_ptr<Client>& client, const CommandSpec& spec, const Words& words) {
        // A client that is slow to read what it asked for is not given more before it has.
        if (client->writes > 0 || client->kept_bytes > 0 ||
            client->unread() > Connections::unread_max || reads_.has_enough(options_.raft))
            return false;
        machine_.read(reads_.add({client, client->open_slot(), 0, bytes_of(words)}), spec, words);
        ++client->reads;
        needs_poll_ = true;
        return true;
    }

    /// A read that is due waits on if its client has not taken the replies to those before. In the
    /// order in which they were asked, whatever waits.
    bool takes_back(const Machine::Read& read) {
        const Waiter* found = reads_.find(read.ticket);
        if (!found) return true;
        const Client& client = *found->client;
        if (client.is_open && client.is_next(found->slot) &&
            client.ready() <= Connections::unread_max)
            return false;
        Waiter waiter = *reads_.take(read.ticket);
        if (!waiter.client->is_open) return true;
        waiter.client->kept_bytes += waiter.bytes;
        kept_reads_.push_back({std::move(waiter), read});
        return true;
    }

    void take_up_kept() {
        for (auto& [waiter, read] : std::exchange(kept_reads_, {})) {
            if (!waiter.client->is_open) continue;
            waiter.client->kept_bytes -= waiter.bytes;
            read.ticket = reads_.add(std::move(waiter));
            machine_.read(std::move(read));
        }
    }

    void end(std::uint64_t ticket, Outcome how, std::string_view reply) {
        auto waiter = reads_.take(ticket);
        if (!waiter || !waiter->client->is_open) return;
        --waiter->client->reads;
        ++(how == Outcome::done ? figures_.reads_done : figures_.reads_abandoned);
        reply_.clear();
        if (how != Outcome::done)
            reply_error(reply_,
                        transport_.was_removed()
                            ? "CLUSTERDOWN this replica was removed; nothing was read, ask another"
                            : "CLUSTERDOWN no leader is known; nothing was read, try again");
        responder_.answer(*waiter, how == Outcome::done ? reply : reply_);
    }

    void end_all() {
        while (!reads_.waiters.empty()) end(reads_.first, Outcome::not_leader, {});
    }

 private:
    struct KeptRead {
        Waiter waiter;
        Machine::Read read;
    };

    const ServerOptions& options_;
    const Transport& transport_;
    Machine& machine_;
    ServerFigures& figures_;
    Responder& responder_;
    std::string& reply_;
    bool& needs_poll_;
    Waiters reads_;
    std::vector<KeptRead> kept_reads_;  // Their clients have not read enough.
};

}  // namespace kv

#endif  // KV_READS_HPP
