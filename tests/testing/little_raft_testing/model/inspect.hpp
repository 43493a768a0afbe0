// The kit's window into a Replica's private state: for what no message, no call and no Status
// shows. Tests may look, to hash and to compare; only the explorer moves timers, which stand for
// clocks.
#pragma once

#include <memory>
#include <tuple>

#include "../util/supported_header.hpp"

namespace little_raft::inline v0::detail {

struct Inspect {
    static auto& log(const auto& replica) { return replica.raft_core_.log_; }
    static Index stable_index(const auto& replica) { return replica.raft_core_.disk_.written; }
    static auto& own(const auto& replica) { return replica.raft_core_.applier_.outstanding.taken; }
    /// The snapshot that it is sent, or sends; a null pointer: none.
    static auto* incoming(const auto& replica) { return snapshot(replica, false); }
    static auto* outgoing(const auto& replica) { return snapshot(replica, true); }
    /// Where the snapshot ends that it has kept from when it led; 0: there is none.
    static Index spare(const auto& replica) { return replica.raft_core_.copies_.spare.index(); }
    static bool vote_changed(const auto& replica) { return replica.raft_core_.disk_.vote_changed; }
    static bool compacted(const auto& replica) { return replica.raft_core_.disk_.compacted; }
    /// Who is to lead next.
    static std::optional<ReplicaId> transfer(const auto& replica) {
        const auto& transfer = replica.raft_core_.leading_.transfer;
        return transfer ? std::optional(transfer->to) : std::nullopt;
    }
    static bool machine_stalls(const auto& replica) {
        return replica.raft_core_.status_.role == Role::leader &&
               replica.raft_core_.health_.machine_stalls();
    }
    /// Whether it has heard this member as new. That matters only while it is new itself.
    static bool knows_founder(const auto& replica, ReplicaId id) {
        return replica.raft_core_.is_new() && replica.raft_core_.is_founder(id);
    }
    static bool unsent(const auto& replica) { return replica.raft_core_.leading_.unsent; }
    static std::uint64_t random(const auto& replica) { return replica.raft_core_.timer_.random; }
    static bool waits_for_disk(const auto& replica) {
        return replica.raft_core_.disk_.syncing || !replica.raft_core_.deferred_.messages.empty();
    }
    /// Messages that wait for the disk.
    static std::size_t waiting(const auto& replica) {
        return replica.raft_core_.deferred_.messages.size() +
               replica.raft_core_.deferred_.leaving.size();
    }
    static std::size_t reads(const auto& replica) {
        return replica.raft_core_.waiting_.reads.size();
    }
    static bool asks(const auto& replica) { return !replica.raft_core_.waiting_.index; }
    static Index read_index(const auto& replica) {
        return replica.raft_core_.waiting_.index.value_or(Index{});
    }
    static bool round(const auto& replica) { return replica.raft_core_.leading_.has_new_reads; }
    /// In force, in force as of what is applied, and asked for here last.
    static auto memberships(const auto& replica) {
        return std::tie(replica.raft_core_.members_.in_force, replica.raft_core_.members_.applied,
                        replica.raft_core_.members_.requested);
    }
    static Index membership_index(const auto& replica) { return replica.raft_core_.members_.index; }
    /// As large as no index is: it has a vote.
    static Index vote_lost_at(const auto& replica) {
        return replica.raft_core_.members_.vote_lost_at.value_or(
            Index{detail::constants::number_limit});
    }
    /// The members after a change that waits until enough of its voters have caught up.
    static const auto* wanted(const auto& replica) {
        return replica.raft_core_.leading_.change ? &replica.raft_core_.leading_.change->wanted
                                                  : nullptr;
    }
    static Index ahead(const auto& replica) {
        return replica.raft_core_.following_.last_at_refusal;
    }
    static Time stamp(const auto& replica) { return replica.raft_core_.stamp_; }
    static Duration lease(const auto& replica) {
        const auto& held = replica.raft_core_.leading_.lease;
        return held.revoked ? Duration{} : replica.raft_core_.lease() - held.stamp_lead;
    }
    static Time now(const auto& replica) { return replica.raft_core_.now_; }
    /// When a leader was heard last; `never`: since the last poll's clock was read.
    static Time leader_contact(const auto& replica) {
        return replica.raft_core_.contact_.after_reading ? never : replica.raft_core_.contact_.at;
    }
    static Time election_deadline(const auto& replica) {
        return replica.raft_core_.timer_.deadline;
    }
    static Time heartbeat_deadline(const auto& replica) {
        return replica.raft_core_.leading_.heartbeat_deadline;
    }

    static void campaign(auto& replica) {
        replica.raft_core_.ask_for_votes(Role::candidate, "a test");
    }
    static auto& progress(auto& replica) { return replica.raft_core_.status_.progress; }
    static void set_leader_contact(auto& replica, Time at) {
        replica.raft_core_.contact_.after_reading = false;
        replica.raft_core_.contact_.at = at;
    }
    static Time& election_deadline(auto& replica) { return replica.raft_core_.timer_.deadline; }
    static Time& heartbeat_deadline(auto& replica) {
        return replica.raft_core_.leading_.heartbeat_deadline;
    }

    /// The consensus state of another replica on objects of its own, which must be equal copies of
    /// the other's: a test can branch from any state.
    template <class C, class M, class S>
    static auto branch(const Replica<C, M, S>& other, C& cluster, M& machine, S& storage) {
        std::unique_ptr<Replica<C, M, S>> copy(new Replica<C, M, S>(other));
        copy->raft_core_.cluster_ = &cluster;
        copy->raft_core_.machine_ = &machine;
        copy->raft_core_.storage_ = &storage;
        return copy;
    }

 private:
    static auto* snapshot(const auto& replica, bool of_leader) {
        const auto& found = of_leader ? replica.raft_core_.copies_.outgoing.snapshot
                                      : replica.raft_core_.incoming_.snapshot;
        return found.last_included.index != Index{} ? &found : nullptr;
    }
};

}  // namespace little_raft::inline v0::detail

namespace little_raft::testing::detail {
using little_raft::detail::Inspect;
}
