// Keeps lease reads safe while --election-timeout or --lease-drift changes one replica at a time.
//
// A follower that hears its leader makes a promise: for its own election timeout, it helps to elect
// nobody else. The Replica assumes that all processes have the same options. So a leader with a
// longer timeout would overrate these promises, and a restart with a shorter timeout would break
// them.
//
// Invariant: while a leader reads by lease, a majority of the voters is bound by a promise.
//
// 1. A process announces the length of its lease, which is its timeout minus its drift. It does so
//    only when at least that timeout is durable in the file `replica`.
// 2. A response to a message from time t counts until t plus the length that the responding process
//    has announced. The length is read when the response arrives, because an announcement vanishes
//    with its connection. No announcement counts as zero. That covers replicas without leases.
// 3. The lease ends when these promises no longer form a majority.
// 4. After a start, a replica neither votes nor campaigns for the stored timeout. It stores a
//    shorter timeout only afterwards, so a further restart shortens no promise either.
//
// Each election needs a voter of the majority in rule 3. That voter's process has heard the leader
// after t, and refuses for its timeout. Its later processes refuse by rules 1 and 4. A transfer of
// leadership is exempt, because the leader gives up its lease first.
//
// Only the loop uses this class.
#ifndef LITTLE_RAFT_NODE_LEASE_GUARD_HPP
#define LITTLE_RAFT_NODE_LEASE_GUARD_HPP

#include <map>

#include "../../transport/handshake.hpp"
#include "../../util/logger.hpp"

namespace little_raft::node::detail {

template <class Transport, class Storage>
class LeaseGuard {
    using Message = typename Transport::Connections::Message;
    using Milliseconds = std::chrono::milliseconds;

 public:
    /// The transport does not listen yet. It outlives this, as do the storage and the status.
    template <class Machine>
    LeaseGuard(Transport& transport, Storage& storage, const Status& status,
               const Options<Machine>& raft)
        : transport_(transport), storage_(storage), status_(status) {
        if (raft.lease_reads < raft.election_timeout_range.min) {
            timeout_ = raft.election_timeout_range.min;
            length_ = std::min(std::chrono::floor<Milliseconds>(timeout_ - raft.lease_reads),
                               Introduction::lease_max);
        }
        // With leases, the Replica itself abstains for its own timeout.
        abstains_ = earlier_timeout_ > timeout_;
        if (abstains_)
            log_.info(
                "this replica will not vote for {} ms, because an earlier lease may still be valid",
                earlier_timeout_ / Milliseconds(1));
    }

    bool uses_leases() const { return timeout_ > Duration{}; }

    /// Called at the beginning of each turn.
    void advance(Time now) {
        if (!started_) started_ = now;
        abstains_ = abstains_ && now - *started_ < earlier_timeout_;
        if (!abstains_) storage_.save_lease_timeout(timeout_);
        if (!uses_leases() || has_announced_ || storage_.durable_lease_timeout() < timeout_) return;
        transport_.announce_lease(length_);
        has_announced_ = true;
    }

    /// A sole voter needs no message to be elected. A removed leader may still count on it.
    bool forbids_polling() const {
        return abstains_ && status_.role != Role::leader &&
               transport_.is_majority([this](ReplicaId id) { return id == status_.id; });
    }

    /// Returns the argument for Replica::limit_lease. Called before each poll, because the voters
    /// may have changed.
    Time find_end_of_lease() {
        voters_.clear();
        for (const Progress& peer : status_.progress)
            voters_.push_back({.votes = peer.votes,
                               .votes_outgoing = peer.votes_outgoing,
                               .until = peer.id == status_.id ? never : promise_of(peer.id).until});
        return little_raft::detail::quorum(voters_, &Voter::until, never);
    }

    /// Records promises, and returns whether the message may reach the Replica. An abstaining
    /// replica gets no responses to its PreVotes, so it never campaigns.
    bool screen(const Message& message, const Introduction& sender) {
        if (!abstains_ && !uses_leases()) return true;
        if (const auto* request = std::get_if<RequestVote>(&message.body))
            return !abstains_ || request->transfer;
        if (const auto* vote = std::get_if<RequestVoteResponse>(&message.body))
            return !abstains_ || !vote->pre_vote;
        const auto* response = std::get_if<AppendEntriesResponse>(&message.body);
        if (response && is_own_stamp(message.term, response->heard))
            on_promise(message.from, response->heard, sender.lease);
        return true;
    }

 private:
    /// A new process responds for a moment before its timeout is durable.
    static constexpr Duration time_to_announce = std::chrono::seconds(1);

    /// What a follower has promised in the present term. All times are by this replica's clock.
    struct Promise {
        Time until = {};
        Time short_since = never;
        bool has_warned = false;
    };
    struct Voter {
        bool votes, votes_outgoing;
        Time until;
    };

    /// Safety: a response of an earlier term may echo the clock of an earlier process.
    bool is_own_stamp(Term term, Time stamp) const {
        return status_.role == Role::leader && term == status_.term && stamp > Time{} &&
               stamp <= status_.progress.front().last_contact;
    }

    Promise& promise_of(ReplicaId id) {
        if (std::exchange(term_, status_.term) != status_.term) promises_.clear();
        return promises_[id];
    }

    void on_promise(ReplicaId from, Time heard, Milliseconds length) {
        Promise& promise = promise_of(from);
        promise.until = std::max(promise.until, heard + std::min(length, length_));
        promise.short_since = length < length_ ? std::min(promise.short_since, heard) : never;
        const Duration grace = length > Duration{} ? Duration{} : time_to_announce;
        if (heard - grace < promise.short_since || std::exchange(promise.has_warned, true)) return;
        log_.warn(
            "replica {} grants leases of {} ms instead of {} ms, so reads may need a round trip. "
            "Its --election-timeout or --lease-drift differs",
            from.value, length.count(), length_.count());
    }

    Transport& transport_;
    Storage& storage_;
    const Status& status_;
    Logger log_ = transport_.logger();
    const Duration earlier_timeout_ = storage_.durable_lease_timeout();
    Duration timeout_ = {};  // It is zero without leases, like the length.
    Milliseconds length_ = {};
    std::optional<Time> started_;
    bool abstains_ = false, has_announced_ = false;
    Term term_;  // The term to which the promises belong.
    std::map<ReplicaId, Promise> promises_;
    std::vector<Voter> voters_;  // It is a member so that a poll allocates nothing.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LEASE_GUARD_HPP
