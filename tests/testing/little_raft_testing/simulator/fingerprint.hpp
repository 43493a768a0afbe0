// What decides how a replica, or a message, goes on, as one number: for a walk through all states,
// which must know one that it has seen before.
//
// If a hash overlooks a field, the search merges states that differ and silently skips some of
// them. This inventory therefore accounts for every field of the replica and its messages, and the
// test fingerprint_fields compares it with the header.
//
// The search uses two hashes of a replica. The one below decides whether a delivery is known to
// have no effect. A coarser one, from local_hash() and relations_of() in state_prints.hpp, tells
// states apart regardless of the replicas' ids. It leaves out times, reads, and whatever is the
// same after every poll of the search. A new field that outlasts a poll and affects the protocol
// needs both.
//
// These fields are hashed below. A time contributes only whether it is set or has expired.
//   ReplicaCore: status_ log_ now_ timer_ leading_ following_ incoming_ copies_ applier_ disk_
//     contact_ waiting_ members_ founders_
//   Founder: id until
//   Status: role term voted_for leader commit_index last_applied snapshot progress fault
//   Progress: id votes votes_outgoing member lost next_index state match_index vote_granted
//     last_contact offset internal
//   Bookkeeping: sent_commit waiting overdue read inflight
//   Sent: last_index
//   Log: base last
//   OnDisk: written vote_changed compacted
//   ElectionTimer: deadline
//   LeaderContact: at after_reading
//   Leading: heartbeat_deadline unsent transfer has_new_reads
//   Transfer: to
//   Following: last_at_refusal
//   Applier: outstanding
//   Outstanding: taken
//   Taken: at
//   WaitingReads: reads index
//   Members: in_force applied requested index vote_lost_at
//   Membership: members outgoing
//   Member: id learner address
//   IncomingSnapshot: snapshot
//   SnapshotCopies: outgoing spare
//   OutgoingSnapshot: snapshot
//   Snapshot: last_included data
//   Message: from to term body
//   RequestVote: pre_vote last_log transfer
//   RequestVoteResponse: pre_vote vote_granted
//   AppendEntries: prev_log leader_commit entries read
//   AppendEntriesResponse: success match_index hint snapshot_offset read
//   InstallSnapshot: last_included offset done
//   Entry: term command
//   LogPosition: index term
//   Index: value
//   Term: value
//   ReplicaId: value
//
// These follow from hashed fields, or from what else the search hashes: the disk, the machine,
// and the membership changes that were requested.
//   Leading: change
//   Change: wanted
//   Status: first_log_index last_log_index log_bytes_since_snapshot
//   Bookkeeping: inflight_bytes removed_by
//   Sent: bytes
//   Log: chunks retired
//   Outstanding: settled bytes ids
//   Taken: id bytes
//   Snapshot: membership
//   InstallSnapshot: data membership
//
// These are constant during a search, or serve only diagnostics.
//   ReplicaCore: cluster_ machine_ storage_ options_ in_start_ fault_reported_
//     unknown_size_reported_
//   Options: heartbeat_timeout election_timeout_range snapshot_delta snapshot_trailing
//     snapshot_chunk_bytes append_bytes_max inflight_messages_max inflight_bytes_max
//     uncommitted_entries_max uncommitted_bytes_max lease_reads seed incarnation log_bytes_max
//     snapshot_growth_percent incremental_snapshots transition_bytes_max
//   ElectionTimeoutRange: min max
//   Status: id counters
//   Counters: elections_started sent received dropped malformed snapshots_sent
//   Leading: loss_watch
//   LossWatch: losses_
//   Losses: id after offset began counted count is_reported
//
// These decide when a step happens or how large it is. The search has no clock: it fires the timers
// itself, in every order.
//   ReplicaCore: stamp_ health_ snapshot_policy_ founds_at_
//   Progress: responded chunk_sent offset_max
//   Bookkeeping: succeeded rejected read_since chunks longest_silence
//   ChunkWindow: end bytes_max period_began arrived_before shortest_trip awaits_read
//   ElectionTimer: range random timeout elections_lost late_vote slow_votes_until
//   OnDisk: vote_changed_at
//   Change: voters needed round_began progressed
//   Voter: id ready least_lag snapshot snapshot_bytes snapshot_grew
//   Members: applied_at
//   Following: heard echoed backlog
//   Backlog: applied accepted bytes
//   Applier: pace_ batch_end_ left_some_
//   Pace: entries_max_ tick_ early_polls_ wrote_ ended_early_
//   Health: disk_watch_ disk_hangs_ stalled_timeouts_ elections_skipped_ reached_
//     stuck_timeouts_ was_stuck_
//   DiskWatch: round_began round_end last_round target target_since longest_round
//   SnapshotPolicy: snapshot_bytes_ behind_ since_ covered_ backoff_ retry_at_ requested_
//     why_requested_ excess_ found_
//   AppendEntries: sent
//   AppendEntriesResponse: heard
//   InstallSnapshot: sent
//
// These belong to features that only the random schedules exercise: syncs and snapshots in the
// background, applying in steps, reads, leases, leadership transfer, the retained log, requests
// such as campaign(), the detection of lost disks, colliding ids, exceptions, and snapshots that
// the machine does not keep.
//   ReplicaCore: deferred_ saving_ sync_waits_for_room_ requests_ kept_base_ commit_at_start_
//     former_leader_ was_interrupted_
//   OnDisk: begun synced vote_synced syncing snapshot_changed
//   SnapshotCopies: last
//   Outstanding: last_committed
//   Deferred: messages leaving
//   Following: match_index
//   Applier: steps_ is_applying_
//   ApplySteps: inside blocked worked
//   WaitingReads: served since request
//   Leading: lease
//   Lease: stamp_lead revoked limit
//   Transfer: from pauses paused_at campaigns_by
//   Progress: kept_prev
//   Requests: campaign forget_leader yields
//   FormerLeader: id term
#pragma once

#include <cstdint>
#include <optional>
#include <variant>

#include "../model/inspect.hpp"
#include "../model/members.hpp"
#include "../util/random.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// Whatever is given as `number_of` tells entries apart.
struct Fingerprint {
    /// Of what the replica holds and knows. Of time only what decides: whether a leader or a
    /// follower counts as heard, and which timers are due. Where its log ends stands for the log,
    /// whose entries are on the disk.
    template <class C, class M, class S>
    static std::uint64_t hash(const Replica<C, M, S>& replica) {
        const Status& status = replica.status();
        std::uint64_t h = mix(status.term.value, static_cast<std::uint64_t>(status.role));
        h = mix(h, status.voted_for ? status.voted_for->value : 0);
        h = mix(h, status.leader ? status.leader->value : 0);
        h = mix(h, status.commit_index.value << 32 | status.last_applied.value);
        h = mix(h, status.snapshot.index.value << 32 | Inspect::stable_index(replica).value);
        h = mix(h, hash(Inspect::log(replica).base));
        h = mix(h, hash(Inspect::log(replica).last));
        h = mix(h, status.fault ? 1 : 0);
        if (const auto& target = Inspect::transfer(replica)) h = mix(h, target->value);
        const auto [min, max] = ElectionTimeoutRange{};
        Time now = Inspect::now(replica);
        bool heard = now - min < Inspect::leader_contact(replica);
        bool election_due = Inspect::election_deadline(replica) <= now;
        bool heartbeat_due = Inspect::heartbeat_deadline(replica) <= now;
        bool heartbeat_first =
            Inspect::heartbeat_deadline(replica) < Inspect::election_deadline(replica);
        h = mix(h, (heard ? 1U : 0U) + (election_due ? 2U : 0U) + (heartbeat_due ? 4U : 0U) +
                       (heartbeat_first ? 8U : 0U) + (Inspect::vote_changed(replica) ? 16U : 0U) +
                       (Inspect::compacted(replica) ? 32U : 0U) +
                       (Inspect::unsent(replica) ? 64U : 0U) +
                       (Inspect::round(replica) ? 128U : 0U));
        // Of reads, how many wait, for what, and whether a round of messages is on for them.
        if (std::size_t reads = Inspect::reads(replica)) {
            h = mix(h, reads << 1 | (Inspect::asks(replica) ? 1U : 0U));
            h = mix(h, Inspect::read_index(replica).value);
        }
        for (const Progress& peer : status.progress) {
            h = mix(h, peer.match_index.value << 32 | peer.next_index.value);
            if (Inspect::knows_founder(replica, peer.id)) h = mix(h, peer.id.value);
            bool contact = now < peer.last_contact + max;
            h = mix(h, (peer.lost ? 1U : 0U) + (peer.internal.read != Time{} ? 2U : 0U));
            h = mix(h, peer.internal.sent_commit.value << 32 | peer.offset << 8 |
                           static_cast<std::uint64_t>(peer.state) << 4 |
                           (peer.internal.waiting ? 8U : 0U) | (peer.internal.overdue ? 4U : 0U) |
                           (peer.vote_granted ? 2U : 0U) | (contact ? 1U : 0U));
            for (const auto& [last_index, bytes] : peer.internal.inflight)
                h = mix(h, last_index.value);
        }
        for (const auto& own : Inspect::own(replica)) h = mix(h, hash(own.at));
        if (const auto* incoming = Inspect::incoming(replica)) h = mix(h, hash(*incoming));
        if (const auto* outgoing = Inspect::outgoing(replica)) h = mix(h, hash(*outgoing));
        if (Inspect::spare(replica) != Index{}) h = mix(h, Inspect::spare(replica).value);
        if constexpr (Reconfigurable<C>) h = mix(h, hash_of_members(replica));
        return h;
    }

    /// What it knows of who the members are, where these change.
    template <class C, class M, class S>
    static std::uint64_t hash_of_members(const Replica<C, M, S>& replica) {
        const auto& [in_force, applied, asked] = Inspect::memberships(replica);
        std::uint64_t h = mix(number_of(in_force), number_of(applied));
        h = mix(h, number_of(asked));
        h = mix(h, Inspect::membership_index(replica).value);
        h = mix(h, mix(Inspect::vote_lost_at(replica).value, Inspect::ahead(replica).value));
        if (const auto& target = Inspect::transfer(replica)) h = mix(h, target->value);
        for (const Progress& peer : replica.status().progress)
            h = mix(h, peer.id.value << 4 | (peer.member ? 8U : 0U) | (peer.votes ? 4U : 0U) |
                           (peer.votes_outgoing ? 2U : 0U) | (peer.lost ? 1U : 0U));
        return h;
    }

    /// Of a message, its senders and receivers by whatever number.
    static std::uint64_t hash(std::uint64_t from, std::uint64_t to, Term term, std::uint64_t body) {
        return mix(mix(from << 8 | to, term.value), body);
    }
    template <class T, class D, class Config, class NumberOf>
    static std::uint64_t hash_of_body(const Message<T, D, Config>& message, NumberOf number_of) {
        std::uint64_t h = message.body.index();
        if (const auto* request = std::get_if<RequestVote>(&message.body)) {
            h = mix(h, (request->pre_vote ? 1U : 0U) + (request->transfer ? 2U : 0U) +
                           (request->last_log.index.value << 2));
            return mix(h, request->last_log.term.value);
        }
        if (const auto* vote = std::get_if<RequestVoteResponse>(&message.body))
            return mix(h, (vote->pre_vote ? 1U : 0U) + (vote->vote_granted ? 2U : 0U));
        if (const auto* append = std::get_if<AppendEntries<T, Config>>(&message.body)) {
            h = mix(h, hash(append->prev_log));
            h = mix(h, append->leader_commit.value);
            h = mix(h, append->read == Time{}                      ? 0
                       : append->read == append->needs_no_response ? 1
                                                                   : 2);
            for (const Entry<T, Config>& entry : append->entries)
                h = mix(mix(h, entry.term.value), number_of(entry));
            return h;
        }
        if (const auto* response = std::get_if<AppendEntriesResponse>(&message.body)) {
            h = mix(h, (response->success ? 1U : 0U) + (response->read != Time{} ? 2U : 0U) +
                           (response->match_index.value << 2));
            return mix(mix(h, hash(response->hint)), response->snapshot_offset);
        }
        const auto* install = std::get_if<InstallSnapshot<D, Config>>(&message.body);
        if (!install) return h;  // TimeoutNow
        return mix(mix(h, hash(install->last_included)),
                   install->offset * 2 + (install->done ? 1 : 0));
    }

 private:
    static std::uint64_t hash(LogPosition at) { return mix(at.index.value, at.term.value); }
    template <class D, class Config>
    static std::uint64_t hash(const Snapshot<D, Config>& snapshot) {
        return mix(hash(snapshot.last_included),
                   little_raft::detail::size_in_chunks(snapshot.data));
    }
};

}  // namespace little_raft::testing::detail
