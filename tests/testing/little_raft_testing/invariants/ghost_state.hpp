// What the Ghost knows of disks, transitions, reads and changes of the members. None of it depends
// on the user's types.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "../model/members.hpp"
#include "../util/random.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// Transitions are numbered from 1 in the order in which they are proposed; 0 is the no-op.
/// Memberships have numbers of their own, which are far above.
inline constexpr std::uint64_t noop_number = 0;
/// Stands for one that nobody proposed.
inline constexpr std::uint64_t unknown_number = ~std::uint64_t{0};
/// Whether a number stands for what no state machine sees.
inline bool is_hidden(std::uint64_t number) {
    return number == noop_number || is_membership(number);
}

/// An entry of a log, with the hash of the whole log up to it.
struct Mark {
    Term term;
    std::uint64_t number = noop_number;
    std::uint64_t hash = 0;
};

/// The log as a disk has it.
struct LogImage {
    LogPosition base;
    std::uint64_t base_hash = 0;
    std::vector<Mark> marks;

    Index last_index() const { return base.index + marks.size(); }
    const Mark& operator[](Index index) const { return marks[as_size(index - base.index - 1)]; }
    Term term_at(Index index) const {
        return index == base.index ? base.term : (*this)[index].term;
    }
    std::optional<std::uint64_t> hash_at(Index index) const {
        if (index < base.index || index > last_index()) return std::nullopt;
        return index == base.index ? base_hash : (*this)[index].hash;
    }
    bool holds(LogPosition at) const {
        return at.index >= base.index && at.index <= last_index() && term_at(at.index) == at.term;
    }
    void push(Term term, std::uint64_t number) {
        std::uint64_t before = marks.empty() ? base_hash : marks.back().hash;
        marks.push_back({term, number, mix(mix(before, term.value), number)});
    }
};

/// What was written to a disk, and how much of it a power loss would leave.
struct DiskImage {
    Term term;
    std::optional<ReplicaId> voted_for;
    LogImage log;
    Term synced_term;
    std::optional<ReplicaId> synced_vote;
    Index synced_index;  ///< The log as written is durable up to here.
    Index synced_last;   ///< Where the log ends that a power loss would leave.
};

/// What a sync makes durable: the disk as it was written when the sync began.
struct Synced {
    Term term;
    std::optional<ReplicaId> vote;
    Index index;  ///< So much of the log is still as it was.
    Index last;   ///< Where the log ended.
    static Synced of(const DiskImage& disk) {
        Index last = disk.log.last_index();
        return {disk.term, disk.voted_for, last, last};
    }
};

/// A transition on its way through the replica that took it.
struct Fate {
    std::size_t replica = 0;
    std::uint64_t incarnation = 0;
    std::optional<TransitionState> last = std::nullopt;
    bool taken = false;  ///< By get_pending_transitions.
    Index committed_at = {};

    bool is_final() const {
        return last && *last != TransitionState::queued && *last != TransitionState::committed;
    }
    bool is_abandoned() const {
        return last == TransitionState::abandoned_not_leader ||
               last == TransitionState::abandoned_overloaded ||
               last == TransitionState::abandoned_conflict_with_leader;
    }
};

/// What is known to be committed, at its index - 1.
struct Committed {
    Mark mark;
    std::uint64_t applied_hash = 0;  ///< Of the numbers of all transitions up to here.
    Term known_in = {};              ///< The term of the first leader that knew.
    std::size_t membership = 0;      ///< The last one up to here.
    std::size_t decided_by = 0;      ///< The one whose majority has it.
};

/// A change of the members on its way through the replica that was asked for it.
struct ChangeFate {
    std::size_t replica = 0;
    std::uint64_t incarnation = 0;
    std::vector<Member> wanted = {};
    bool taken = false;  ///< By get_pending_membership.
    std::optional<TransitionState> end = std::nullopt;
    bool committed = false;
};

/// A read on its way through the replica that was asked.
struct ReadFate {
    std::size_t replica = 0;
    std::uint64_t incarnation = 0;
    Index must_see = {};  ///< What was known to be committed when it came.
    bool taken = false;   ///< By get_pending_reads.
    bool ended = false;
    bool abandoned = false;

    bool is_served() const { return ended && !abandoned; }
};

struct Limits {
    std::uint64_t snapshot_delta = 0;
    std::uint64_t snapshot_trailing = 0;
    std::uint64_t entries_per_message = 1;
    std::uint64_t inflight_messages = 1;
    std::uint64_t inflight_bytes = 1;
    std::uint64_t bytes_per_message = 1;
    std::uint64_t uncommitted_entries = 1;
    bool prevote = true;  ///< Candidates asked before.
    bool members_change = false;
    std::size_t newcomers = 0;    ///< So many, the last ones, begin as no members.
    bool applies_synced = false;  ///< Machines are given only what their replicas have synced.
};

}  // namespace little_raft::testing::detail
