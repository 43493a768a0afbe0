// The reads of clients, from their admission to their reply.
#ifndef KV_READS_HPP
#define KV_READS_HPP

#include "leader_wait.hpp"
#include "responder.hpp"

namespace kv {

class Reads {
 public:
    /// All of these outlive it.
    Reads(const ServerOptions& options, const Transport& transport, Machine& machine,
          const LeaderWait& leader_wait, ServerFigures& figures, Responder& responder,
          std::string& reply, bool& needs_poll, std::function<Time()> now)
        : options_(options),
          transport_(transport),
          machine_(machine),
          leader_wait_(leader_wait),
          figures_(figures),
          responder_(responder),
          reply_(reply),
          needs_poll_(needs_poll),
          now_(std::move(now)) {}

    std::size_t count() const { return reads_.waiters.size(); }

    /// False: not yet.
    bool take(const std::shared_ptr<Client>& client, const CommandSpec& spec, const Words& words) {
        // A client that is slow to read what it asked for is not given more before it has.
        if (client->writes > 0 || client->kept_bytes > 0 ||
            client->unread() > Connections::unread_max || reads_.has_enough(options_.raft))
            return false;
        Waiter waiter = make_waiter(client, spec, words);
        if (is_never_redirected(*client, options_))
            waiter.deadline = now_() + options_.write_timeout;
        machine_.read(reads_.add(std::move(waiter)), spec, words);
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
        keep(read);
        return true;
    }

    /// A read that has found no leader waits for the next one, if it has a deadline.
    bool takes_back_abandoned(const Machine::Read& read) {
        const Waiter* found = reads_.find(read.ticket);
        if (!found || found->deadline <= now_() || leader_wait_.is_over()) return false;
        retry_at_ = std::min(retry_at_, now_() + std::chrono::milliseconds(50));
        keep(read);
        return true;
    }

    bool is_retry_due(Time now) const { return now >= retry_at_; }

    void take_up_kept() {
        retry_at_ = little_raft::never;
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
        how == Outcome::done ? responder_.answer(*waiter, reply)
                             : responder_.refuse(*waiter, reply_);
    }

    void end_all() {
        while (!reads_.waiters.empty()) end(reads_.first, Outcome::not_leader, {});
    }

 private:
    struct KeptRead {
        Waiter waiter;
        Machine::Read read;
    };

    void keep(const Machine::Read& read) {
        Waiter waiter = *reads_.take(read.ticket);
        if (!waiter.client->is_open) return;
        waiter.client->kept_bytes += waiter.bytes;
        kept_reads_.push_back({std::move(waiter), read});
    }

    const ServerOptions& options_;
    const Transport& transport_;
    Machine& machine_;
    const LeaderWait& leader_wait_;
    ServerFigures& figures_;
    Responder& responder_;
    std::string& reply_;
    bool& needs_poll_;
    std::function<Time()> now_;
    Waiters reads_;
    std::vector<KeptRead> kept_reads_;  // Their clients have not read enough, or nobody leads.
    Time retry_at_ = little_raft::never;
};

}  // namespace kv

#endif  // KV_READS_HPP
