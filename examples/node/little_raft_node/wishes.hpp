// add, remove and transfer, from any replica to the leader and back.
//
// A wish is repeated until the leader says that it holds or cannot hold. To wish what already holds
// succeeds, so a repetition does no harm.
#ifndef LITTLE_RAFT_NODE_WISHES_HPP
#define LITTLE_RAFT_NODE_WISHES_HPP

#include "handover.hpp"
#include "machine.hpp"
#include "members.hpp"
#include "transport.hpp"

namespace little_raft::node {

struct Wish {
    std::uint64_t number;
    Call::Kind kind;
    Member member;
};
struct WishReply {
    std::uint64_t number;
    Outcome outcome;
};
/// What nodes tell each other besides Raft's messages. Kinds of later versions are ignored.
using Note = std::variant<Proposal, Wish, WishReply>;
using NodeTransport = Transport<Proposal, SharedBytes>;

class Wishes {
 public:
    /// All that it refers to outlives this.
    Wishes(NodeTransport& transport, Machine& machine, const Status& status,
           Duration election_timeout)
        : transport_(transport),
          machine_(machine),
          status_(status),
          changes_(status.id, transport, machine, status, attempt_time),
          handover_(status.id, transport, status, election_timeout) {
        transport_.on_membership = [this, tell = transport_.on_membership](
                                       const Membership& membership, MembershipState state) {
            tell(membership, state);
            if (state == MembershipState::applied) applied_ = to_bytes(membership);
        };
    }

    bool is_idle() const { return own_.empty(); }
    std::optional<ReplicaId> best_heir(Time now) const { return handover_.best_heir(now); }

    void add(Call call) { own_.push_back({std::move(call)}); }

    /// Called after each poll. True: there is news for the replica.
    bool advance(Time now) {
        while (!own_.empty() && pursue(own_.front(), now)) own_.pop_front();
        news_ |= changes_.advance(now);
        news_ |= handover_.advance(now);
        return std::exchange(news_, false);
    }

    void expire(Time now, const std::string& why) {
        for (Own& own : own_) {
            if (own.call.deadline > now) continue;
            if (!own.sent)
                own.call.fail(NodeError::not_done, "not done: " + why);
            else
                own.call.fail(NodeError::unknown,
                              "outcome unknown: " + why + progress_of(own.call));
        }
    }

    void on(ReplicaId from, const Wish& wish, Time now) {
        if (status_.leader != status_.id) return;
        auto reply = [this, from, number = wish.number](const Outcome& outcome) {
            if (from == status_.id) return on({number, outcome});
            transport_.send_note(from, to_bytes(Note(WishReply{number, outcome})));
        };
        const auto& [id, address, learner] = wish.member;
        news_ = true;
        if (wish.kind == Call::transfer)
            return id == status_.id ? reply({}) : handover_.begin(id, now, reply);
        if (!is_settled()) return;
        const Member* member = transport_.find_member(id);
        if (wish.kind == Call::remove)
            return is_removed(id) ? reply({}) : changes_.remove(id, now, reply);
        auto parsed = Address::parse(address);
        if (wish.kind != Call::add || id.value == 0 || !parsed)
            return reply({Outcome::refused, "a member is an id from 1 on, and host:port"});
        if (member && member->address == parsed->text() && member->learner == learner)
            return reply({});
        changes_.add(id, *parsed, learner, now, reply);
    }

    void on(const WishReply& reply) {
        if (!own_.empty() && own_.front().number == reply.number &&
            reply.outcome.kind <= Outcome::refused)
            own_.front().outcome = reply.outcome;
    }

 private:
    struct Own {
        Call call;
        std::uint64_t number = random_number();
        std::optional<Time> sent = {};
        std::optional<Outcome> outcome = {};
    };
    /// A leader works on a wish for so long unless it is repeated, so that it blocks no later one.
    static constexpr std::chrono::milliseconds attempt_time{2000}, repeat_after{100};

    /// The membership in force is applied, and no change is under way.
    bool is_settled() const {
        return transport_.membership().outgoing.empty() &&
               applied_ == to_bytes(transport_.membership());
    }
    bool is_removed(ReplicaId id) const {
        return is_settled() && machine_.was_member(id) && !transport_.find_member(id);
    }

    std::string progress_of(const Call& call) const {
        const Member* member = transport_.find_member(call.member.id);
        return member && member->learner ? "; that replica is a learner so far" : "";
    }

    /// True: it has ended.
    bool pursue(Own& own, Time now) {
        Call& call = own.call;
        if (own.outcome && own.outcome->kind == Outcome::refused)
            call.fail(NodeError::refused, own.outcome->why);
        if (call.kind == Call::transfer ? status_.leader == call.member.id
                                        : own.outcome.has_value())
            call.succeed();
        // A replica that removes itself may get no reply.
        if (call.kind == Call::remove && is_removed(call.member.id)) call.succeed();
        if (call.has_ended()) return true;
        if (!status_.leader || (own.sent && now < *own.sent + repeat_after)) return false;
        own.sent = now;
        Wish wish{own.number, call.kind, call.member};
        if (status_.leader == status_.id)
            on(status_.id, wish, now);
        else
            transport_.send_note(*status_.leader, to_bytes(Note(wish)));
        return false;
    }

    NodeTransport& transport_;
    Machine& machine_;
    const Status& status_;
    MemberChanges<NodeTransport, Machine> changes_;
    Handover<NodeTransport> handover_;
    std::deque<Own> own_;  // They are pursued one after the other.
    std::string applied_;  // The membership that was applied last, as bytes.
    bool news_ = false;
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_WISHES_HPP
