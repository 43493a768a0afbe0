// add, remove and transfer, from any replica to the leader and back.
//
// A request is repeated until the leader says that it holds or cannot hold. To ask for what already
// holds succeeds, so a repetition does no harm. Each attempt has a number, because a refusal speaks
// only of its own attempt.
#ifndef LITTLE_RAFT_NODE_ADMIN_REQUESTS_HPP
#define LITTLE_RAFT_NODE_ADMIN_REQUESTS_HPP

#include "../../cluster/administration.hpp"
#include "../../cluster/snapshots/snapshot_turns.hpp"
#include "../../transport/transport.hpp"
#include "../engine_context.hpp"
#include "../machine.hpp"

namespace little_raft::node::detail {

template <Environment Env>
class AdminRequests {
    using Machine = BasicMachine<Env>;
    using View = ClusterView<Address>;

 public:
    using Administration = detail::Administration<View, Machine>;
    /// A leader works on a request for so long unless it is repeated, so that it blocks no later
    /// one.
    static constexpr std::chrono::milliseconds attempt_time{2000};

    /// Returns why a member cannot catch up, or an empty text.
    using FindObstacle = std::function<std::string(ReplicaId)>;

    /// All that it refers to outlives this.
    AdminRequests(View& view, Machine& machine, const Status& status, Duration election_timeout,
                  Administration& administration, SendToPeer send, FindObstacle find_obstacle = {})
        : view_(view),
          machine_(machine),
          status_(status),
          election_timeout_(election_timeout),
          leader_(administration),
          send_(std::move(send)),
          find_obstacle_(std::move(find_obstacle)) {}

    bool is_idle() const { return own_.empty(); }

    void add(Call call) { own_.push_back({std::move(call)}); }
    void renew(const Call& renewal) {
        for (Own& own : own_) own.call.take_renewal(renewal);
    }

    /// Called after each poll. True: there is news for the replica.
    bool advance(Time now) {
        advance_own(now);
        return std::exchange(news_, false);
    }

    void expire(Time now, const Why& why) {
        for (Own& own : own_) {
            if (own.call.deadline > now) continue;
            if (!own.sent)
                own.call.fail(NodeError::not_done, "not done: " + why.followed_by(place_of(own)));
            else
                own.call.fail(
                    NodeError::unknown,
                    "outcome unknown: " + why.followed_by(progress_of(own) + own.obstacle));
        }
    }

    void on(ReplicaId from, const AdminRequest& request, Time now) {
        if (status_.leader != status_.id) return;
        auto reply = [this, from, number = request.number](const Outcome& outcome) {
            if (from == status_.id) return on({.number = number, .outcome = outcome});
            send_(from, AdminReply{.number = number, .outcome = outcome});
        };
        const auto& [id, address, learner] = request.member;
        news_ = true;
        if (request.kind == Call::transfer) return leader_.transfer.begin(id, now, reply);
        if (!leader_.members.is_settled()) return reply({Outcome::try_again});
        const Member* member = view_.find_member(id);
        if (request.kind == Call::remove)
            return is_removed(id) ? reply({}) : leader_.members.remove(id, now, reply);
        auto parsed = Address::parse(address);
        if (request.kind != Call::add || id.value == 0 || !parsed)
            return reply(
                {Outcome::refused,
                 "a member needs an id of at least 1 and an address of the form host:port"});
        if (member && member->address == parsed->text() && member->learner == learner)
            return reply({});
        leader_.members.add(id, *parsed, learner, now, reply);
    }

    void on(const AdminReply& reply) {
        for (Own& own : own_) {
            const std::uint64_t attempt = reply.number - own.first_number;
            if (attempt >= own.attempts) continue;
            const bool is_done = reply.outcome.kind == Outcome::done;
            if (!reply.outcome.obstacle.empty()) own.obstacle = reply.outcome.obstacle;
            own.accepted |= is_done;
            own.attempts_without_effect += !is_done;
            if (attempt + 1 == own.attempts) own.reply = reply.outcome;
        }
    }

 private:
    struct Own {
        Call call;
        std::uint64_t first_number = Env::random_number();
        std::uint64_t attempts = 0, attempts_without_effect = 0;
        bool accepted = false;  // A leader has made the change, or has begun the transfer.
        bool waited_for_learner = false;
        std::string obstacle = {};  // The last one that a leader has named.
        std::optional<Time> first_sent = {}, sent = {};
        Term term = {};                     // In which the last attempt was sent,
        std::optional<Outcome> reply = {};  // ... and what the leader said to that one.
    };
    static constexpr std::chrono::milliseconds repeat_after{100};

    bool is_removed(ReplicaId id) const {
        return leader_.members.is_settled() && machine_.was_member(id) && !view_.find_member(id);
    }

    bool is_learner(ReplicaId id) const {
        const Member* member = view_.find_member(id);
        return member && member->learner;
    }
    std::string progress_of(const Own& own) const {
        const ReplicaId id = own.call.member.id;
        std::string role = is_learner(id) ? "; that replica is still a learner" : "";
        if (own.call.kind == Call::remove || !find_obstacle_) return role;
        const std::string obstacle = find_obstacle_(id);
        return obstacle.empty() ? role : role + "; " + obstacle;
    }
    std::string place_of(const Own& own) const {
        const Own& first = own_.front();
        if (&first == &own || !first.sent) return "";
        return fmt::format("; it was queued behind a call for replica {}",
                           first.call.member.id.value);
    }

    /// In order, except that removals and transfers pass an addition that is slow to catch up.
    void advance_own(Time now) {
        Own* passed = nullptr;
        for (Own& own : own_) {
            if (own.call.has_ended() || (passed && own.call.kind == Call::add)) continue;
            if (passed && own.call.kind == Call::remove &&
                own.call.member.id == passed->call.member.id)
                passed->call.fail(NodeError::unknown,
                                  "outcome unknown: a later call is removing that replica");
            if (passed && needs_earlier_addition(own)) break;
            // A leader must hear that an operator has chosen it, because of the priorities.
            if (!own.sent && names_leader(own.call)) maybe_send(own, now);
            maybe_end(own);
            if (own.call.has_ended()) continue;
            maybe_send(own, now);
            if (!is_slow_addition(own, now)) break;
            passed = &own;
        }
        std::erase_if(own_, [](const Own& own) { return own.call.has_ended(); });
    }

    bool is_slow_addition(const Own& own, Time now) const {
        return own.call.kind == Call::add && is_learner(own.call.member.id) && own.first_sent &&
               now >= *own.first_sent + attempt_time;
    }

    /// It names a replica that is yet to be added, or removes the only voter.
    bool needs_earlier_addition(const Own& own) const {
        const ReplicaId id = own.call.member.id;
        for (auto earlier = own_.begin(); &*earlier != &own; ++earlier)
            if (!earlier->call.has_ended() && earlier->call.member.id == id) return true;
        const auto& members = view_.membership().members;
        return own.call.kind == Call::remove &&
               std::all_of(members.begin(), members.end(), [id](const Member& member) {
                   return member.learner || member.id == id;
               });
    }

    bool names_leader(const Call& call) const {
        return call.kind == Call::transfer && status_.leader == call.member.id;
    }

    /// A target that has led all along must confirm it, because it may be handing over.
    bool is_transferred(const Own& own) const {
        return names_leader(own.call) && own.sent && (own.accepted || own.term != status_.term);
    }

    void maybe_end(Own& own) {
        Call& call = own.call;
        const bool transfers = call.kind == Call::transfer;
        if (transfers ? is_transferred(own) : own.accepted) return call.succeed();
        // A replica that removes itself may get no reply.
        if (call.kind == Call::remove && is_removed(call.member.id)) return call.succeed();
        if (!own.reply || own.reply->kind != Outcome::refused) {
            own.waited_for_learner |=
                call.kind == Call::add && own.sent && is_learner(call.member.id);
            return;
        }
        if (own.waited_for_learner && !view_.find_member(call.member.id))
            return call.fail(NodeError::unknown,
                             "outcome unknown: the learner was removed in the meantime");
        // A target that an earlier attempt has reached may start its election at any time.
        if (transfers && own.attempts_without_effect < own.attempts) return;
        call.fail(NodeError::refused, own.reply->why);
    }

    void maybe_send(Own& own, Time now) {
        const bool leads = status_.leader == status_.id;
        if (!status_.leader || (!leads && !view_.is_connected(*status_.leader))) return;
        // A leader may take an election timeout to refuse a transfer.
        const bool awaits_reply = !own.reply && own.term == status_.term;
        const Duration pause = awaits_reply ? 2 * election_timeout_ : repeat_after;
        if (own.sent && now < *own.sent + pause) return;
        own.sent = now;
        own.first_sent = own.first_sent.value_or(now);
        own.term = status_.term;
        own.reply.reset();
        const AdminRequest request{.number = own.first_number + own.attempts++,
                                   .kind = own.call.kind,
                                   .member = own.call.member};
        if (leads)
            on(status_.id, request, now);
        else
            send_(*status_.leader, request);
    }

    View& view_;
    Machine& machine_;
    const Status& status_;
    Duration election_timeout_;
    Administration& leader_;
    SendToPeer send_;
    FindObstacle find_obstacle_;
    std::deque<Own> own_;
    bool news_ = false;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ADMIN_REQUESTS_HPP
