// The laws that depend on a replica's clock or on its private state, which the Ghost does not see.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "../model/inspect.hpp"
#include "../model/subject.hpp"
#include "invariants.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

template <class S>
struct SimulationState;

/// What the simulator saw of a process. With it, no law has to take a replica's word for these.
struct Witnessed {
    std::pair<Term, Time> latest_sent;  ///< Of all that came from leaders.
    Term handed_over_in;                ///< The latest term in which it sent TimeoutNow.
    Time heard_leader = Time::min();    ///< By its clock, in its present term or an earlier term.
    bool drops_entries = false;         ///< Its program has asked for that since the last poll.
    /// When it took its latest reads.
    struct Reads {
        Time stamp;
        Time clock;
        bool may_lease = false;
    } reads;
    /// The poll that is on.
    struct Poll {
        Time heartbeat_deadline;       ///< When the poll began.
        bool reads_confirmed = false;  ///< The same.
        Index first_log_index = {};    ///< The same.
        bool only_applies = true;      ///< It took in no messages, and so fired no timer.
        bool installs = false;         ///< A part of a snapshot came.
        Term leader_term = {};         ///< The highest in which a leader's message came.
        ReplicaSet heartbeats = 0;     ///< Who was sent one.
    } poll;
};

template <class S>
class Conduct {
 public:
    using Node = typename detail::SimulationState<S>::Node;
    using Message = typename detail::SimulationState<S>::Message;
    using AppendEntries = typename detail::SimulationState<S>::AppendEntries;
    using InstallSnapshot = typename detail::SimulationState<S>::InstallSnapshot;

    explicit Conduct(detail::SimulationState<S>& shared) : s_(shared) {}

    void will_poll(std::size_t i) {
        Node& node = s_.nodes[i];
        node.witnessed.poll = {Inspect::heartbeat_deadline(*node.replica),
                               !Inspect::asks(*node.replica), s_.status(i).first_log_index};
    }

    /// After a poll that began at `now`.
    void polled(std::size_t i, Time now) {
        if (s_.configuration.untimed != 0 || s_.failure()) return;
        check_contact(i, now + s_.nodes[i].origin);
        check_heartbeat(i, now + s_.nodes[i].origin);
        check_snapshot(i);
        check_trailing(i);
        if constexpr (SubjectTraits<S>::streams) check_streams(i);
        if (!s_.nodes[i].witnessed.poll.only_applies) {
            check_transfer(i, now);
            check_removed(i, now);
        }
        if (s_.has_leases()) check_leases(i);
    }

    void receives(std::size_t i, const Message& message) {
        Witnessed& seen = s_.nodes[i].witnessed;
        Time sent = never;
        if (const auto* append = std::get_if<AppendEntries>(&message.body)) sent = append->sent;
        if (const auto* chunk = std::get_if<InstallSnapshot>(&message.body)) sent = chunk->sent;
        if (sent == never) return;
        if (std::holds_alternative<InstallSnapshot>(message.body)) seen.poll.installs = true;
        seen.poll.leader_term = (std::max)(seen.poll.leader_term, message.term);
        seen.latest_sent = (std::max)(seen.latest_sent, std::pair(message.term, sent));
    }

    void sends(std::size_t i, const Message& message) {
        Witnessed& seen = s_.nodes[i].witnessed;
        if (std::holds_alternative<TimeoutNow>(message.body)) seen.handed_over_in = message.term;
        check_stickiness(i, message);
        const auto* response = std::get_if<AppendEntriesResponse>(&message.body);
        if (response && response->heard != Time{}) {
            s_.ghost.require(
                Law::leader_bookkeeping,
                std::pair(message.term, response->heard) <= seen.latest_sent,
                "a follower acknowledged a timestamp that its leader had not sent to it", i);
        }
        const auto* append = std::get_if<AppendEntries>(&message.body);
        if (append && append->entries.empty()) {
            std::size_t to = replica_of(message.to);
            s_.ghost.require(Law::leader_bookkeeping, !contains(seen.poll.heartbeats, to),
                             "a leader sent two heartbeats to the same follower in one poll", i);
            seen.poll.heartbeats |= ReplicaSet{1} << to;
        }
        check_news(i, message);
    }

    void uses_state(std::size_t i, const char* otherwise) {
        if constexpr (SubjectTraits<S>::may_be_busy)
            s_.ghost.require(Law::calls_as_promised, !s_.nodes[i].machine.is_busy(), otherwise, i);
    }

    /// Those in the background take turns, from half the limit on.
    void begins_snapshot(std::size_t i) {
        check_whole(i, "a snapshot was started while a transition was only partly applied");
        uses_state(i, "a snapshot was started while the state was busy");
        if (SubjectTraits<S>::has_sizes) return;  // It may be due by bytes.
        std::uint64_t entries = s_.status(i).last_applied - s_.status(i).snapshot.index;
        std::uint64_t delta = s_.configuration.snapshot_delta;
        bool is_due = delta > 0 && (SubjectTraits<S>::background ? 2 * entries : entries) >= delta;
        s_.ghost.require(Law::calls_as_promised, is_due, "a snapshot was started before it was due",
                         i);
    }

    void takes_reads(std::size_t i) {
        Node& node = s_.nodes[i];
        bool may_lease = s_.has_leases() && node.witnessed.handed_over_in != s_.status(i).term;
        node.witnessed.reads = {Inspect::stamp(*node.replica), node.clock(), may_lease};
    }

    /// A leader needs a majority that heard something which was sent in a later poll than the one
    /// that took the read. Or it needs a lease that had not ended by then.
    void answers_read(std::size_t i) {
        check_whole(i, "a read saw a partly applied transition");
        uses_state(i, "a read was served while the state was busy");
        const Status& now = s_.status(i);
        const Witnessed& seen = s_.nodes[i].witnessed;
        if (now.role != Role::leader) return void(++s_.coverage()[Event::read_on_follower]);
        Time heard = little_raft::detail::quorum(now.progress, &Progress::last_contact, never);
        bool asked = heard > seen.reads.stamp;
        ++s_.coverage()[asked ? Event::read_on_leader : Event::read_by_lease];
        // An earlier poll may have confirmed the read, by a majority of other members.
        if (asked || seen.poll.reads_confirmed) return;
        s_.ghost.require(
            Law::leases_exclude,
            seen.reads.may_lease && seen.reads.clock < heard + detail::SimulationState<S>::lease,
            "a leader served a read without a valid lease or confirmation from a majority", i);
    }

 private:
    void check_whole(std::size_t i, const char* otherwise) {
        s_.ghost.require(Law::calls_as_promised, !s_.nodes[i].machine.inside, otherwise, i);
    }

    /// Handles hold files. And any poll may be the one that a machine asked for when it had read a
    /// chunk.
    void check_streams(std::size_t i) {
        constexpr Law law = Law::bounded_memory;
        const auto& replica = *s_.nodes[i].replica;
        const auto* incoming = Inspect::incoming(replica);
        s_.ghost.require(law,
                         !incoming || incoming->last_included.index > s_.status(i).commit_index,
                         "a follower kept part of a snapshot that it no longer needs", i);
        s_.ghost.require(law, Inspect::spare(replica) == Index{},
                         "a former leader did not release its snapshot handle", i);
        if (!Inspect::outgoing(replica) || s_.nodes[i].witnessed.poll.only_applies) return;
        for (const Progress& peer : s_.status(i).progress)
            s_.ghost.require(
                Law::liveness,
                !peer.internal.chunks.awaits_read || peer.chunk_sent == Inspect::stamp(replica),
                "a poll did not retry the snapshot chunk that had not been ready", i);
    }

    /// A log that is cut too far costs followers a snapshot.
    void check_trailing(std::size_t i) {
        const Status& now = s_.status(i);
        const Witnessed::Poll& poll = s_.nodes[i].witnessed.poll;
        const bool was_asked = std::exchange(s_.nodes[i].witnessed.drops_entries, false);
        if (now.first_log_index == poll.first_log_index || poll.installs || was_asked ||
            SubjectTraits<S>::has_sizes)
            return;
        s_.ghost.require(
            Law::calls_as_promised,
            now.snapshot.index + 1 - now.first_log_index >= s_.configuration.snapshot_trailing,
            "compaction retained fewer entries than snapshot_trailing", i);
    }

    /// Whatever comes from its leader keeps a follower from elections, its own and those of others.
    void check_contact(std::size_t i, Time clock) {
        Node& node = s_.nodes[i];
        const Status& now = s_.status(i);
        if (now.term == Term{} || node.witnessed.poll.leader_term != now.term) return;
        node.witnessed.heard_leader = clock;
        Time contact = Inspect::leader_contact(*node.replica);
        s_.ghost.require(Law::stability, contact == clock || contact == never,
                         "a follower did not record when it heard from its leader", i);
        s_.ghost.require(
            Law::stability,
            Inspect::election_deadline(*node.replica) >= clock + ElectionTimeoutRange{}.min,
            "a follower heard from its leader but did not reset its election timer", i);
    }

    /// Whatever its program asks for, a replica begins no PreVote and grants none soon after it has
    /// heard a leader.
    void check_stickiness(std::size_t i, const Message& message) {
        const auto* request = std::get_if<RequestVote>(&message.body);
        const auto* response = std::get_if<RequestVoteResponse>(&message.body);
        const bool asks = request && request->pre_vote;
        const bool grants = response && response->pre_vote && response->vote_granted;
        const Node& node = s_.nodes[i];
        // A message that has waited for the disk may be older than the contact.
        if ((!asks && !grants) || s_.syncs_meanwhile()) return;
        if (node.clock() - ElectionTimeoutRange{}.min < node.witnessed.heard_leader)
            s_.ghost.fail(Law::stability,
                          "a follower requested or granted a PreVote although it had just heard "
                          "from its leader",
                          i);
    }

    /// A replica counts on no snapshot before it is durable.
    void check_snapshot(std::size_t i) {
        const auto& saved = s_.nodes[i].machine.saved;
        s_.ghost.require(Law::calls_as_promised,
                         s_.status(i).snapshot == (saved ? saved->last_included : LogPosition{}),
                         "a replica relies on a different snapshot than the one that its state "
                         "machine has saved",
                         i);
    }

    /// A timer that fires is set to the future, however late it fired.
    void check_heartbeat(std::size_t i, Time clock) {
        const Node& node = s_.nodes[i];
        Time next = Inspect::heartbeat_deadline(*node.replica);
        if (next == node.witnessed.poll.heartbeat_deadline) return;
        s_.ghost.require(Law::leader_bookkeeping, next > clock,
                         "a leader scheduled extra heartbeats to make up for missed ones", i);
    }

    /// News of a commit is not answered, so that nothing which waits for an answer may pass for it.
    void check_news(std::size_t i, const Message& message) {
        const auto* append = std::get_if<AppendEntries>(&message.body);
        if (!append || append->read != AppendEntries::needs_no_response) return;
        for (const Progress& peer : s_.status(i).progress) {
            if (peer.id != message.to) continue;
            s_.ghost.require(Law::leader_bookkeeping,
                             append->entries.empty() && !peer.internal.waiting,
                             "a message that needs a response was marked as a commit notification, "
                             "which gets none",
                             i);
        }
    }

    /// Whoever is elected waited until no leader of the past may answer reads without asking.
    void check_leases(std::size_t i) {
        if (s_.status(i).role != Role::leader || s_.nodes[i].led == s_.status(i).term) return;
        s_.nodes[i].led = s_.status(i).term;
        for (std::size_t k = 0; k < s_.nodes.size(); ++k) {
            if (k == i || !s_.nodes[k].replica || s_.status(k).role != Role::leader) continue;
            s_.ghost.elected(i, s_.status(i), s_.status(k), Inspect::lease(*s_.nodes[k].replica),
                             s_.nodes[k].clock());
        }
    }

    /// A leader that hands over takes no transitions, so it must not do that for long.
    void check_transfer(std::size_t i, Time now) {
        Node& node = s_.nodes[i];
        if (!Inspect::transfer(*node.replica)) return node.transfer_since.reset();
        if (!node.transfer_since) node.transfer_since = now;
        Time end = *node.transfer_since + ElectionTimeoutRange{}.max;
        // It is another: one that it was asked for, or that of a leader which was removed or whose
        // machine stalls.
        bool removed = !contains(s_.ghost.in_force(i).all_voters(), i);
        bool is_another = node.cluster.wished || removed || Inspect::machine_stalls(*node.replica);
        if (is_another && now >= end) node.transfer_since = now;
        s_.ghost.require(Law::liveness, now < end || node.transfer_since == now,
                         "a leadership transfer lasted longer than an election timeout", i);
    }

    /// Nor may one lead for long that has no vote any more, once this is committed. Before another
    /// leads it may be asked to hand over, which takes as long once more.
    void check_removed(std::size_t i, Time now) {
        Node& node = s_.nodes[i];
        const Status& is = s_.status(i);
        bool removed = is.role == Role::leader && !contains(s_.ghost.in_force(i).all_voters(), i) &&
                       is.commit_index == is.last_log_index;
        if (!removed) return node.removed_since.reset();
        if (!node.removed_since) node.removed_since = now;
        s_.ghost.require(Law::liveness, now < *node.removed_since + 3 * ElectionTimeoutRange{}.max,
                         "a leader that is no longer a voter did not step down", i);
    }

    detail::SimulationState<S>& s_;
};

}  // namespace little_raft::testing::detail
