// The leader's side of forwarding: it logs the writes that replicas send it, its own included, in
// the order in which they came. See forwarder.hpp.
#ifndef KV_FORWARD_INBOX_HPP
#define KV_FORWARD_INBOX_HPP

#include "forward_notes.hpp"
#include "writes.hpp"

namespace kv {

class ForwardInbox {
 public:
    using SendNote = std::function<void(ReplicaId to, std::string note)>;

    /// All of these outlive it.
    ForwardInbox(ServerContext& server, Writes& writes, SendNote send_note)
        : server_(server), writes_(writes), send_note_(std::move(send_note)) {}

    /// Notes of other kinds and terms are dropped. Their sender learns that from the log.
    void on_note(ReplicaId from, std::string note) {
        drop_past_terms();
        Reader reader(note);
        const auto head = WritesHead::take(reader);
        if (!head || head->term != term_ || server_.status.role != little_raft::Role::leader)
            return;
        Sender& sender = senders_[from];
        // A sender has half of this under way, unless its writes have timed out.
        if (sender.bytes > server_.options.raft.uncommitted_bytes_max)
            return refuse_all(from, head->process, reader);
        sender.bytes += note.size() + sizeof(Note);
        const std::size_t left = reader.remaining();
        notes_.push_back({from, head->process, std::move(note), left});
    }

    /// Hands writes to the replica, as far as there is room.
    ///
    /// Safety: they are logged in this term or never. A replica that steps down refuses what it
    /// holds before it can win another election.
    void advance() {
        drop_past_terms();
        for (; !notes_.empty(); notes_.pop_front()) {
            Note& note = notes_.front();
            while (note.left > 0)
                if (!take_next(note)) return;
            senders_[note.from].bytes -= note.text.size() + sizeof(Note);
        }
    }

    /// Called for every forwarded write that this replica applies or gives up.
    void end(CommandId id, Outcome how, std::string_view reply) {
        const auto found = logged_.find(id);
        if (found == logged_.end()) return;
        const Logged logged = found->second;
        logged_.erase(found);
        writes_.end(logged.ticket, how, reply);
        if (how == Outcome::overloaded) refuse(logged.from, id, overloaded_reply);
    }

 private:
    struct Note {
        ReplicaId from;
        std::uint64_t process;
        std::string text;
        std::size_t left;  // The bytes at its end that were not taken yet.
    };
    struct Sender {
        std::uint64_t bytes = 0;  // Of its notes here.
        CommandId last;
    };
    struct Logged {
        ReplicaId from;
        std::uint64_t ticket;
    };
    struct Hash {
        std::size_t operator()(CommandId id) const { return id.process + id.number; }
    };

    void drop_past_terms() {
        const bool is_same_term = std::exchange(term_, server_.status.term) == server_.status.term;
        if (is_same_term && server_.status.role == little_raft::Role::leader) return;
        if (!notes_.empty()) notes_.clear();
        senders_.clear();
    }

    /// False: not yet.
    bool take_next(Note& note) {
        Reader reader(std::string_view(note.text).substr(note.text.size() - note.left));
        const CommandId id{note.process, reader.number()};
        const std::string_view packed = reader.bytes();
        CommandId& last = senders_[note.from].last;
        // Safety: the transport keeps the order of notes only within one connection.
        const bool is_overtaken = id.process == last.process && id.number <= last.number;
        if (!reader.failed() && !is_overtaken && Machine::is_forwarded(id)) {
            if (!take(note.from, id, packed)) return false;
            last = id;
        }
        note.left = reader.failed() ? 0 : reader.remaining();
        return true;
    }

    bool take(ReplicaId from, CommandId id, std::string_view packed) {
        if (!unpack_command(packed, words_)) words_.clear();
        const auto request = WriteRequest::parse(words_);
        if (!request) {
            refuse(from, id, "-ERR the leader does not know this command; nothing was written\r\n");
            return true;
        }
        const auto [verdict, ticket, refusal] = writes_.take_forwarded(id, *request);
        if (verdict == Writes::Verdict::later) return false;
        if (verdict == Writes::Verdict::refused) return refuse(from, id, refusal), true;
        logged_.insert_or_assign(id, Logged{from, ticket});
        if (from != server_.id) ++server_.figures.writes_of_followers;
        return true;
    }

    void refuse(ReplicaId to, CommandId id, std::string_view error) {
        send_note_(to, Refusal{term_, id, error}.text());
    }

    void refuse_all(ReplicaId to, std::uint64_t process, Reader& writes) {
        while (writes.has_more() && !writes.failed()) {
            refuse(to, {process, writes.number()}, overloaded_reply);
            writes.bytes();
        }
    }

    ServerContext& server_;
    Writes& writes_;
    SendNote send_note_;
    little_raft::Term term_;  // Of the notes and their senders.
    std::deque<Note> notes_;
    std::map<ReplicaId, Sender> senders_;
    std::unordered_map<CommandId, Logged, Hash> logged_;
    Words words_;  // Kept for its memory.
};

}  // namespace kv

#endif  // KV_FORWARD_INBOX_HPP
