// Who the members are, where they are, and who was removed.
#ifndef LITTLE_RAFT_NODE_ROSTER_HPP
#define LITTLE_RAFT_NODE_ROSTER_HPP

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "little_raft.hpp"

namespace little_raft::node::detail {

template <class Address>
class Roster {
 public:
    Roster() = default;
    /// `was_member` tells whether an applied membership has ever named a replica. Unlike removed(),
    /// that outlives snapshots.
    explicit Roster(std::function<bool(ReplicaId)> was_member)
        : was_member_(std::move(was_member)) {}

    /// Those in force, incoming and outgoing, and where they are.
    const std::map<ReplicaId, Address>& members() const { return members_; }
    const Membership& membership() const { return membership_; }
    /// How often a membership has come into force.
    std::uint64_t changes() const { return changes_; }
    /// Of those incoming.
    const Member* find_member(ReplicaId id) const {
        for (const Member& member : membership_.members)
            if (member.id == id) return &member;
        return nullptr;
    }

    bool votes(ReplicaId id) const {
        for (const auto* half : {&membership_.members, &membership_.outgoing})
            for (const Member& member : *half)
                if (member.id == id && !member.learner) return true;
        return false;
    }
    bool votes_alone(ReplicaId id) const {
        for (const Member& member : membership_.members)
            if (member.id != id && !member.learner) return false;
        return membership_.outgoing.empty() && votes(id);
    }
    /// Of both the incoming and the outgoing voters.
    bool is_majority(const auto& counts) const {
        for (const auto* half : {&membership_.members, &membership_.outgoing}) {
            std::ptrdiff_t surplus = 0;
            for (const Member& member : *half)
                if (!member.learner) surplus += counts(member.id) ? 1 : -1;
            if (!half->empty() && surplus <= 0) return false;
        }
        return true;
    }

    /// Whoever knows no members yet knows no strangers either.
    bool is_stranger(ReplicaId id) const { return !members_.empty() && !members_.contains(id); }
    const std::set<ReplicaId>& removed() const { return removed_; }

    /// Liveness: not while its removal may be overruled, because its vote may be needed then.
    bool is_removed(ReplicaId id) const {
        return removed_.contains(id) || (is_settled_ && is_stranger(id) && was_member_(id));
    }

    /// This one is in force from now on.
    void enter(const Membership& membership) {
        membership_ = membership;
        ++changes_;
        is_settled_ = false;
        members_.clear();
        for (const auto* half : {&membership.outgoing, &membership.members})
            for (const Member& member : *half) {
                auto address = Address::parse(member.address);
                if (address) members_.insert_or_assign(member.id, *address);
            }
        for (const auto& [id, address] : members_) removed_.erase(id);
    }

    /// This can no longer be lost, so whom it removes is let in no more.
    void settle(const Membership& membership) {
        for (const auto& member : membership.outgoing) leaving_.insert(member.id);
        auto stays = [this](const Member& member) { return members_.contains(member.id); };
        is_settled_ = membership.outgoing.empty() &&
                      std::all_of(membership.members.begin(), membership.members.end(), stays);
        if (!membership.outgoing.empty()) return;
        // Liveness: what is in force may have gone on from here, and come to nothing.
        for (const auto& member : membership.members) leaving_.erase(member.id);
        for (ReplicaId id : std::exchange(leaving_, {}))
            if (!members_.contains(id)) removed_.insert(id);
    }

 private:
    std::function<bool(ReplicaId)> was_member_ = [](ReplicaId) { return false; };
    Membership membership_;                 // In force,
    std::map<ReplicaId, Address> members_;  // ... and who that is.
    std::uint64_t changes_ = 0;
    // Those that go out when what is under way is settled, and those that have gone.
    std::set<ReplicaId> leaving_, removed_;
    bool is_settled_ = false;  // The one in force names all of the last one that was applied.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROSTER_HPP
