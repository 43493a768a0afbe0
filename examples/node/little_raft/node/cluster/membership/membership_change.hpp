// Adding and removing members: what that wants of the replica, and how it ends.
#ifndef LITTLE_RAFT_NODE_MEMBERSHIP_CHANGE_HPP
#define LITTLE_RAFT_NODE_MEMBERSHIP_CHANGE_HPP

#include "../../codec/messages.hpp"
#include "../../util/address.hpp"
#include "../../util/logger.hpp"
#include "../outcome.hpp"

namespace little_raft::node::detail {

/// The reasons for which a new member is not added yet, or a learner that has caught up is not
/// promoted yet.
struct AdditionChecks {
    /// No new member is added while this returns false.
    std::function<bool()> may_add = [] { return true; };
    /// The learner's full log could make the cluster refuse commands.
    std::function<bool(ReplicaId)> has_backlog = [](ReplicaId) { return false; };
    /// The learner refuses commands that the present voters would accept.
    std::function<bool(ReplicaId)> lacks_room = [](ReplicaId) { return false; };
};

/// One change of the members at a time, begun on the leader. An addition goes in two steps, so that
/// a replica that has everything to learn holds up nobody: it becomes a learner, and a voter when
/// it has caught up. Each step is a change of its own to the library; whoever asked is told when
/// the last one is over. A removal may overtake an addition that waits.
template <class View, class Machine>
class MembershipChange {
 public:
    /// The ClusterView, machine and status outlive this. The machine remembers every id that
    /// note_members(membership) has shown it, and tells by was_member(id).
    MembershipChange(ReplicaId id, View& view, Machine& machine, const Status& status,
                     std::chrono::milliseconds patience, Logger log, AdditionChecks checks = {})
        : id_(id),
          view_(view),
          log_(std::move(log)),
          machine_(machine),
          status_(status),
          patience_(patience),
          checks_(std::move(checks)) {
        was_member_ = view_.find_member(id_) != nullptr;
        log_members();
        view_.on_change_possible = [this] { return hand_over(); };
        view_.on_membership = [this](const Membership& membership, MembershipState state) {
            on_membership(membership, state);
        };
    }

    bool is_idle() const { return !change_; }
    /// Whether the membership in force is applied, and is not joint.
    bool is_settled() const {
        return view_.membership().outgoing.empty() && applied_ == to_bytes(view_.membership());
    }
    bool waits_to_add() const {
        if (!change_ || change_->asked) return false;
        return (change_->step == Change::as_learner || change_->successor) && !checks_.may_add();
    }

    /// These two are called on a leader.
    void add(ReplicaId id, const auto& address, bool learner, Time now, OnOutcome ended) {
        auto step = view_.find_member(id) ? Change::catching_up : Change::as_learner;
        begin({.step = step,
               .id = id,
               .address = address.text(),
               .learner = learner,
               .deadline = now + patience_,
               .ended = std::move(ended)},
              refuse_addition(id, address, learner));
    }
    /// The same change adds the successor, if there is one.
    void remove(ReplicaId id, Time now, OnOutcome ended, std::optional<Member> successor = {}) {
        if (is_slow_addition(now)) suspended_ = std::exchange(change_, std::nullopt);
        begin({.step = Change::removal,
               .id = id,
               .deadline = now + patience_,
               .ended = std::move(ended),
               .successor = std::move(successor)},
              refuse_removal(id));
        if (!change_) change_ = std::exchange(suspended_, std::nullopt);
    }

    /// Called in each turn of the loop. True: there is news for the replica.
    bool advance(Time now) {
        if (!change_) return false;
        if (status_.leader == id_) change_->obstacle = find_obstacle(now);
        if (change_->step == Change::catching_up) {
            const Member* member = view_.find_member(change_->id);
            if (status_.leader == id_ && !member) {
                end({Outcome::try_again, "the replica was removed before it had caught up"});
                return false;
            }
            if (status_.leader != id_ || !member->learner)
                return end({Outcome::try_again,
                            "the leader changed; the replica may have been added as a learner, but "
                            "is not a voter"}),
                       false;
            if (!checks_.has_backlog(change_->id) && !checks_.lacks_room(change_->id) &&
                has_caught_up(now))
                return change_->step = Change::as_voter, true;
        }
        if (now >= change_->deadline) time_out();
        return false;
    }

    /// What is under way has no time left: says what is known of it.
    void give_up() {
        if (suspended_) time_out();
        if (change_) time_out();
    }

 private:
    struct Change {
        enum Step { removal, as_learner, catching_up, as_voter } step;
        ReplicaId id;
        std::string address = {};  // Of one that is added,
        bool learner = false;      // ... as that and no more.
        Time deadline;
        OnOutcome ended;
        std::optional<Member> successor = {};  // Of one that is removed.
        bool asked = false;                    // The library has it,
        bool committed = false;                // ... and will make it.
        Index round_target = {};               // While it catches up: what was committed
        Time round_began = {};                 // ... at this time.
        std::string obstacle = {};
    };
    /// A learner that is no more than this behind holds up no commit for long.
    static constexpr std::chrono::milliseconds round_max{500};
    /// So long an addition keeps its turn, so that a replacement adds before it removes.
    static constexpr std::chrono::milliseconds addition_goes_first{1500};

    bool is_slow_addition(Time now) const {
        if (!change_ || change_->step == Change::removal) return false;
        if (change_->step != Change::catching_up && !waits_to_add()) return false;
        const Time began = change_->deadline - patience_;
        return now >= began + addition_goes_first;
    }

    /// Names the voters after the change that are silent or lack committed entries.
    std::string find_obstacle(Time now) const {
        if (change_->step == Change::catching_up) {
            if (checks_.has_backlog(change_->id))
                return "; it must apply and save its backlog first";
            return checks_.lacks_room(change_->id) ? "; its disk is too full to accept commands"
                                                   : "";
        }
        if (waits_to_add()) return "; the leader must save a snapshot first";
        std::string text = earlier_waits_ ? "; an earlier change is still pending" : "";
        for (const Progress& peer : status_.progress) {
            const bool will_vote =
                peer.id == change_->id ? change_->step == Change::as_voter : peer.votes;
            const bool is_silent = now - peer.responded > round_max;
            if (will_vote && peer.id != id_ &&
                (is_silent || peer.match_index < status_.commit_index))
                text += fmt::format("; replica {} {}", peer.id.value,
                                    is_silent ? "is not responding" : "lags");
        }
        return text;
    }

    void time_out() {
        if (change_->committed)
            return end({Outcome::unknown,
                        "the membership change will take effect, but it is not known when"});
        if (change_->asked) {
            earlier_waits_ = true;
            return end({Outcome::unknown, "the membership change may or may not take effect"});
        }
        if (change_->step == Change::catching_up)
            return end(
                {Outcome::try_again, "the replica has not caught up; it is still a learner"});
        end({Outcome::try_again,
             change_->step == Change::as_voter
                 ? "the change could not be started; the replica is still a learner"
                 : "the change could not be started; nothing changed"});
    }

    void begin(Change change, std::string_view refusal) {
        if (change_ || !view_.membership().outgoing.empty())
            return change.ended({Outcome::try_again,
                                 "another membership change is in progress; nothing changed",
                                 change_ ? change_->obstacle : ""});
        if (!refusal.empty()) return change.ended({Outcome::refused, std::string(refusal)});
        change_ = std::move(change);
    }

    std::string_view refuse_addition(ReplicaId id, const auto& address, bool learner) const {
        const Member* member = view_.find_member(id);
        if (member && (learner || !member->learner)) return "it is a member already";
        if (member && member->address != address.text())
            return "it is already a learner, with a different address";
        for (const auto& [other, its] : view_.members())
            if (other != id && its.overlaps(address)) return "another member has that address";
        if (!member && is_wildcard(address.host)) return wildcard_refusal;
        if (!member && kind_of_host(address.host) == HostKind::other_ip)
            for (const auto& [other, its] : view_.members())
                if (kind_of_host(its.host) == HostKind::loopback)
                    return "a member has a loopback address, which other hosts cannot reach: stop "
                           "the members, and change their addresses with --move";
        bool full = !member && view_.membership().members.size() >= members_max;
        return full ? "the cluster already has the maximum number of members" : "";
    }

    std::string_view refuse_removal(ReplicaId id) const {
        if (!view_.find_member(id)) return "no member has that id";
        for (const auto& other : view_.membership().members)
            if (other.id != id && !other.learner) return "";
        return "the cluster would be left without a voter";
    }

    /// A number of entries says nothing about their size, so this measures rounds [PhD 4.2.1]: how
    /// long the learner takes to get what was committed when the round began.
    bool has_caught_up(Time now) {
        const Progress* peer = little_raft::detail::find_peer(status_.progress, change_->id);
        if (!peer || peer->lost || peer->match_index == Index{}) return false;
        if (peer->match_index < change_->round_target) return false;
        if (change_->round_target > Index{} && now - change_->round_began <= round_max) return true;
        change_->round_target = status_.commit_index;
        change_->round_began = now;
        return peer->match_index >= status_.commit_index;
    }

    /// The members of now, and what the change's step makes of them.
    std::optional<Membership> hand_over() {
        earlier_waits_ = false;
        if (!change_ || change_->asked || change_->step == Change::catching_up || waits_to_add())
            return std::nullopt;
        Membership wanted{view_.membership().members};
        std::erase_if(wanted.members, [&](const auto& m) { return m.id == change_->id; });
        if (const std::optional<Member> added = member_to_add()) {
            // Safety: whoever had it may have voted or acknowledged what another does not know. All
            // that was committed before is applied by now.
            if (change_->step != Change::as_voter && machine_.was_member(added->id)) {
                end({Outcome::refused,
                     "that id belonged to a former member; a new replica needs a new id"});
                return std::nullopt;
            }
            wanted.members.push_back(*added);
        }
        change_->asked = true;
        return wanted;
    }

    std::optional<Member> member_to_add() const {
        if (change_->step == Change::removal) return change_->successor;
        return Member{change_->id, change_->address, change_->step == Change::as_learner};
    }

    void on_membership(const Membership& membership, MembershipState state) {
        using enum TransitionState;
        bool settled = state == applied && membership.outgoing.empty();
        if (state == applied) {
            machine_.note_members(membership);
            applied_ = to_bytes(membership);
        }
        if (state == queued) log_members();
        if (settled) notice_removal();
        if (!change_ || !change_->asked) return;
        bool learns = change_->step == Change::as_voter;
        switch (state) {
            case queued:
                return;
            case abandoned_overloaded:
                return end({Outcome::try_again, "too few of the new voters are responding"});
            case committed:
                change_->committed = true;
                return;
            case applied:
                // The joint one was committed before, so this is what follows it.
                return settled && change_->committed ? on_changed() : void();
            case abandoned_malformed:
                return end({Outcome::refused, "the cluster would be left without a voter"});
            case abandoned_not_leader:
            case abandoned_conflict_with_leader:
                return end({Outcome::try_again,
                            learns ? "the leader changed; the replica is still a learner"
                                   : "the leader changed; the membership is unchanged"});
            case outcome_unknown:
                return end({Outcome::unknown, "the membership change may or may not take effect"});
        }
    }

    void on_changed() {
        if (change_->step != Change::as_learner || change_->learner) return end({});
        change_->step = Change::catching_up;
        change_->asked = change_->committed = false;
    }

    void end(Outcome outcome) {
        Change change = std::move(*change_);
        if (outcome.kind == Outcome::try_again || outcome.kind == Outcome::unknown)
            outcome.obstacle = change.obstacle;
        change_ = std::exchange(suspended_, std::nullopt);
        change.ended(outcome);
    }

    void log_members() {
        const Membership& membership = view_.membership();
        std::string text = membership.members.empty() ? " none known" : "";
        for (const auto& [id, address, learner] : membership.members)
            text += " " + std::to_string(id.value) + (learner ? " (learner)" : "");
        if (!membership.outgoing.empty()) text += ", change in progress";
        bool is_member = view_.find_member(id_) != nullptr;
        was_member_ = was_member_ || is_member;
        if (std::exchange(logged_, text) == text) return;
        log_.info(
            "members:{}{}", text,
            was_member_ ? "" : "; this replica is not a member yet, and is waiting to be added");
    }

    /// A membership is settled. One that was in force before this replica was added may be, too.
    void notice_removal() {
        if (!was_member_ || view_.members().contains(id_)) return;
        was_member_ = false;
        log_.warn("this replica was removed from the cluster: stop it, and never reuse its id");
    }

    ReplicaId id_;
    View& view_;
    Logger log_;
    Machine& machine_;
    const Status& status_;
    std::chrono::milliseconds patience_;
    AdditionChecks checks_;
    std::string applied_;  // The membership that was applied last, as bytes.
    std::optional<Change> change_;
    std::optional<Change> suspended_;  // An addition that waits while change_ is a removal.
    bool earlier_waits_ = false;       // The library still has a change that has timed out here.
    bool was_member_ = false;
    std::string logged_;  // The members that were logged last.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_MEMBERSHIP_CHANGE_HPP
