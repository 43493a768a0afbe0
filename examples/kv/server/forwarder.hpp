// Takes the writes of this replica's clients to whoever leads, which may be this replica.
//
// A write is sent for one term, and only that term's leader logs it, under this replica's
// CommandId. So this replica meets it again in the log, and has the reply when it applies it. The
// leader answers only if it refuses.
//
// - Order: within a term the leader keeps it, and terms never fall along the log. So even a write
//   that has timed out cannot overtake a later one.
// - At most once: after an entry of a later term is applied here, a write that has not shown up
//   never will. Only then is it sent again, and until then nothing newer is sent.
#ifndef KV_FORWARDER_HPP
#define KV_FORWARDER_HPP

#include "forward_notes.hpp"
#include "leader_wait.hpp"
#include "writes.hpp"

namespace kv {

class Forwarder {
 public:
    using SendNote = std::function<void(ReplicaId to, std::string note)>;

    /// Of the read that shows that this replica has caught up. No client's read has it.
    static constexpr std::uint64_t barrier_ticket = Machine::forwarded_min;

    /// All of these outlive it.
    Forwarder(ServerContext& server, const LeaderWait& leader_wait, Writes& writes,
              Responder& responder, SendNote send_note)
        : server_(server),
          leader_wait_(leader_wait),
          writes_(writes),
          responder_(responder),
          send_note_(std::move(send_note)) {}

    std::size_t count() const { return queue_.waiters.size(); }
    bool has_unsent() const { return unsent() < queue_.first + count(); }

    /// Any client's write. False: not yet.
    bool take(const std::shared_ptr<Client>& client, const WriteRequest& request) {
        if (!forwards_for(*client)) return client->forwarded == 0 && writes_.take(client, request);
        const WriteNeeds needs = WriteNeeds::of(request);
        if (writes_.is_crowded(queue_, client.get(), needs)) return false;
        Waiter waiter = make_waiter(client, request.spec, request.words);
        waiter.key_slot = needs.key_slot;
        waiter.script_weight = writes_.script_weight(needs);
        if (is_stopping_) {
            responder_.refuse(waiter, stopping_reply);
            return true;
        }
        waiter.deadline = server_.now() + server_.options.write_timeout;
        waiter.request = pack_command(0, request.words);
        queue_.add(std::move(waiter));
        ++client->writes;
        ++client->forwarded;
        server_.needs_poll = true;
        return true;
    }

    /// The error reply to a write after MULTI. Empty if the write may be queued.
    std::string refusal_to_queue(const Client& client, const WriteNeeds& needs) {
        const bool is_decided_here = !forwards_for(client) || server_.status.leader == server_.id ||
                                     (!client.transaction.is_watching && route() == Route::closed);
        return is_decided_here ? writes_.refusal_of(needs) : std::string();
    }

    /// Call it before each poll, and after it, before the machine advances.
    void advance(Time now) {
        if (count() == 0) return;
        // Safety: a snapshot may contain them.
        while (server_.machine.is_loading() && has_sent()) give_up_first();
        while (count() > 0 && queue_.waiters.front().deadline <= now) give_up_first();
        if (has_sent() && server_.status.term != term_) return ask_for_barrier();
        if (!has_unsent()) return;
        const Route way = route();
        // A replica that has just started may need a snapshot, which would hide their outcome.
        if (way == Route::open) return has_caught_up_ ? send_all() : ask_for_barrier();
        if (way == Route::wait && !leader_wait_.is_over()) return;
        while (!has_sent() && count() > 0) give_up_first();
    }

    /// Called for every forwarded write that this replica applies.
    void on_applied(CommandId id, std::string_view reply) {
        if (id.process != server_.machine.process() || !queue_.find(id.number)) return;
        // Those before it were lost with a connection. To send them again would change the order.
        while (queue_.first < id.number)
            refuse(queue_.first, Outcome::overloaded,
                   "-TRYAGAIN the write did not reach the leader; nothing was written, try "
                   "again\r\n");
        if (auto waiter = end(id.number, Outcome::done)) responder_.answer(*waiter, reply);
    }

    /// Notes of other kinds are dropped.
    void on_note(std::string_view note) {
        const auto refusal = Refusal::parse(note);
        if (!refusal || refusal->term != term_ ||
            refusal->id.process != server_.machine.process() || refusal->id.number >= unsent())
            return;
        const bool is_overloaded = refusal->error == overloaded_reply;
        refuse(refusal->id.number,
               is_overloaded ? std::optional(Outcome::overloaded) : std::nullopt, refusal->error);
        server_.needs_poll = true;  // Its client may have more.
    }

    /// The read with barrier_ticket is due, or was abandoned.
    void on_barrier(bool is_due) {
        has_caught_up_ |= is_due;
        if (std::exchange(barrier_after_, std::nullopt) != term_ || !is_due) return;
        for (std::uint64_t ticket = queue_.first; ticket < unsent(); ++ticket)
            if (queue_.find(ticket)) ++server_.figures.writes_resent;
        next_ = queue_.first;
    }

    /// New writes are refused from now on, so that the replica becomes idle.
    void begin_to_stop() { is_stopping_ = true; }

    void end_all() {
        while (count() > 0) give_up_first();
    }

 private:
    enum class Route { open, wait, closed };

    static constexpr std::size_t note_bytes = 64 * 1024;  // Then the next one begins.
    static constexpr std::string_view stopping_reply =
        "-TRYAGAIN this replica is stopping; nothing was written, try another replica\r\n";

    std::uint64_t unsent() const { return std::max(next_, queue_.first); }
    bool has_sent() const { return next_ > queue_.first; }

    /// Safety: a write that went straight into this leader's log could overtake a stray one.
    bool forwards_for(const Client& client) const {
        return is_never_redirected(client, server_.options) || client.has_stray_write;
    }

    Route route() const {
        if (leader_wait_.is_out_of_cluster()) return Route::closed;
        if (!leader_wait_.can_send()) return Route::wait;
        if (server_.status.leader == server_.id) return Route::open;
        return server_.peer_info.is_dialled_by(*server_.status.leader) ? Route::open : Route::wait;
    }

    void send_all() {
        term_ = server_.status.term;
        next_ = unsent();
        while (has_unsent()) {
            std::string note = WritesHead{term_, server_.machine.process()}.text();
            for (; has_unsent() && note.size() < note_bytes; ++next_) {
                const Waiter* waiter = queue_.find(next_);
                if (!waiter) continue;
                Writer(note).number(next_).bytes(waiter->request);
                if (server_.status.leader != server_.id) ++server_.figures.writes_forwarded;
            }
            send_note_(*server_.status.leader, std::move(note));
        }
    }

    /// A read is due only when an entry of its leader's term is applied.
    void ask_for_barrier() {
        if (barrier_after_ || !server_.status.leader) return;
        barrier_after_ = term_;
        server_.machine.read({nullptr, barrier_ticket, {}});
    }

    void give_up_first() {
        if (has_sent()) return refuse(queue_.first, Outcome::unknown, unknown_reply);
        const std::string error =
            route() == Route::closed || !server_.status.leader
                ? not_leader_reply(server_, queue_.waiters.front().key_slot)
                : error_reply("CLUSTERDOWN the leader could not be reached; nothing was written");
        refuse(queue_.first, Outcome::not_leader, error);
    }

    void refuse(std::uint64_t ticket, std::optional<Outcome> how, std::string_view error) {
        if (auto waiter = end(ticket, how)) responder_.refuse(*waiter, error);
    }

    /// Nothing: nobody waits for the reply.
    std::optional<Waiter> end(std::uint64_t ticket, std::optional<Outcome> how) {
        auto waiter = queue_.take(ticket);
        if (!waiter || !waiter->client->is_open) return std::nullopt;
        --waiter->client->writes;
        --waiter->client->forwarded;
        waiter->client->has_stray_write |= how == Outcome::unknown;
        if (how) ++server_.figures.writes_ended[static_cast<std::size_t>(*how)];
        return waiter;
    }

    ServerContext& server_;
    const LeaderWait& leader_wait_;
    Writes& writes_;
    Responder& responder_;
    SendNote send_note_;
    Waiters queue_{.waiters = {}, .first = Machine::forwarded_min};
    std::uint64_t next_ = 0;                          // Those before this ticket were sent,
    little_raft::Term term_;                          // ... all for this term.
    std::optional<little_raft::Term> barrier_after_;  // Of the read that is under way.
    bool has_caught_up_ = false;                      // Once, since the process started.
    bool is_stopping_ = false;
};

}  // namespace kv

#endif  // KV_FORWARDER_HPP
