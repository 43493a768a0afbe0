// How the Ghost judges elections, logs and commits.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "invariants.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// Whether anyone else led, or leads, in that term. True: it is the first word of it.
inline bool Ghost::note_leader(std::size_t i, Term term) {
    for (std::size_t k = leaders_.size(); k > 0; --k) {
        if (leaders_[k - 1].first != term) continue;
        require(Law::election_safety, leaders_[k - 1].second == i, "a term has two leaders", i);
        return false;
    }
    leaders_.emplace_back(term, i);
    ++coverage_[Event::election_won];
    if (disks_.size() % 2 == 0) ++coverage_[Event::even_election_won];
    check_completeness(i, term);
    if (limits_.members_change) {
        ReplicaSet own = disks_[i].synced_vote == id_of(i) ? ReplicaSet{1} << i : 0;
        require(Law::votes_are_earned, in_force(i).is_majority(seen_[i].votes.in(term) | own),
                "a replica became leader without votes from a majority", i);
    }
    return true;
}

inline void Ghost::check_role(std::size_t i, const Status& status) {
    Seen& seen = seen_[i];
    const LogImage& log = disks_[i].log;
    bool stays = seen.role == Role::leader && seen.term == status.term;
    if (seen.role == Role::leader && !(status.role == Role::leader && stays) &&
        seen.last_index > seen.commit_index) {
        ++coverage_[Event::leader_deposed_with_uncommitted];
    }
    if (status.role != Role::leader) return;
    if (!contains(in_force(i).all_voters(), i)) ++coverage_[Event::leader_removed];
    if (stays) {
        require(
            Law::leader_append_only,
            log.last_index() >= seen.last_index && (seen.last_index < log.base.index ||
                                                    log.hash_at(seen.last_index) == seen.last_hash),
            "a leader overwrote or deleted entries in its own log", i);
        Index last = log.last_index();  // Of the transitions; memberships need no room.
        while (last > (std::max)(seen.last_index, log.base.index) && is_hidden(log[last].number))
            last = last - 1;
        if (last > seen.last_index) {
            require(Law::bounded_memory, last - seen.commit_index <= limits_.uncommitted_entries,
                    "a leader holds more uncommitted entries than its limit allows", i);
        }
        return;
    }
    note_leader(i, status.term);
    require(Law::election_safety, seen.led_in < status.term,
            "a replica became leader twice in the same term", i);
    seen.led_in = status.term;
    seen.matches = {};
}

inline void Ghost::check_completeness(std::size_t i, Term term) {
    const LogImage& log = disks_[i].log;
    Index complete{};
    for (std::size_t k = committed_.size(); k > 0 && complete == Index{}; --k) {
        if (committed_[k - 1].known_in < term) complete = Index{k};
    }
    if (complete == Index{}) return;
    require(Law::leader_completeness,
            complete <= log.base.index || log.hash_at(complete) == committed_hash(complete),
            "a leader is missing an entry that was committed in an earlier term", i);
}

inline void Ghost::check_commit(std::size_t i, const Status& status) {
    Seen& seen = seen_[i];
    const LogImage& log = disks_[i].log;
    // Whoever needs no other's vote may hear of a commit and then lead, all in one poll.
    bool heard = seen.role != Role::leader && status.commit_index.value <= committed_.size();
    if (status.role == Role::leader && status.commit_index > seen.commit_index && !heard) {
        leader_commits(i, status.commit_index, status.term);
    }
    if (status.commit_index.value > committed_.size()) {
        fail(Law::commit_rule,
             "a follower considers an entry committed that no leader has committed", i);
        return;
    }
    if (status.commit_index != seen.commit_index) {
        require(Law::state_machine_safety,
                log.hash_at(status.commit_index) == committed_hash(status.commit_index),
                "a replica considers entries committed that differ from the committed log", i);
    }
}

/// Whose disks hold the log up to there, whatever happens.
inline ReplicaSet Ghost::holders(Index index, std::uint64_t hash) const {
    ReplicaSet found = 0;
    for (std::size_t k = 0; k < disks_.size(); ++k) {
        const DiskImage& disk = disks_[k];
        bool holds = disk.log.base.index >= index ||
                     (index <= disk.synced_index && disk.log.hash_at(index) == hash);
        if (holds) found |= ReplicaSet{1} << k;
    }
    return found;
}

/// Safety of the commit itself: a majority has it on disk, and it is of the leader's term.
inline void Ghost::leader_commits(std::size_t i, Index index, Term term) {
    const LogImage& log = disks_[i].log;
    std::optional<std::uint64_t> hash = log.hash_at(index);
    if (!require(Law::commit_rule, hash.has_value(),
                 "a leader committed an entry that is not in its own log on disk", i))
        return;
    ReplicaSet have = holders(index, *hash);
    // A change begins at the end of a poll, when what that commits is committed.
    std::size_t by = seen_[i].in_force;
    if (!electorates_[by].is_majority(have)) by = seen_[i].in_force_before;
    require(Law::commit_rule, electorates_[by].is_majority(have),
            "a leader committed an entry that a majority does not have on disk", i);
    if (index > log.base.index) {
        require(Law::commit_rule, log.term_at(index) == term,
                "a leader committed an entry of an earlier term by counting replicas", i);
    }
    while (committed_.size() < index.value) {
        Index next{committed_.size() + 1};
        if (next <= log.base.index) {
            fail(Law::commit_rule, "a snapshot covers uncommitted entries", i);
            return;
        }
        commit(i, log[next], next, term, by);
    }
}

inline void Ghost::commit(std::size_t i, const Mark& mark, Index index, Term term, std::size_t by) {
    std::uint64_t before = committed_.empty() ? 0 : committed_.back().applied_hash;
    std::uint64_t applied = is_hidden(mark.number) ? before : mix(before, mark.number);
    std::size_t membership = committed_.empty() ? 0 : committed_.back().membership;
    if (is_membership(mark.number)) membership = known(mark.number);
    committed_.push_back({mark, applied, term, membership, by});
    ++coverage_[Event::commit];
    if (is_membership(mark.number)) change_committed(i, membership);
    if (is_hidden(mark.number)) return;
    if (mark.number >= fates_.size()) {
        fail(Law::state_machine_safety, "a committed transition was never proposed", i);
        return;
    }
    Fate& fate = fates_[as_size(mark.number)];
    require(Law::committed_once, fate.committed_at == Index{}, "a transition was committed twice",
            i);
    require(Law::exactly_one_final_state, !fate.is_abandoned(),
            "an abandoned transition was committed", i);
    fate.committed_at = index;
}

inline void Ghost::settle_acks(std::size_t i) {
    for (std::uint64_t number : just_acked_) {
        Index at = fates_[as_size(number)].committed_at;
        require(Law::state_machine_safety, at != Index{},
                "an uncommitted transition was reported as applied", i);
    }
    just_acked_.clear();
}

inline void Ghost::check_log_matching(std::size_t i) {
    const LogImage& mine = disks_[i].log;
    bool falls = !mine.marks.empty() && mine.marks.front().term < mine.base.term;
    for (std::size_t k = 1; k < mine.marks.size(); ++k)
        falls = falls || mine.marks[k].term < mine.marks[k - 1].term;
    require(Law::log_matching, !falls, "terms decrease along a log", i);
    for (std::size_t k = 0; k < disks_.size(); ++k) {
        if (k == i) continue;
        const LogImage& other = disks_[k].log;
        Index index = (std::min)(mine.last_index(), other.last_index());
        Index base = (std::max)(mine.base.index, other.base.index);
        while (index > base && mine.term_at(index) != other.term_at(index)) index = index - 1;
        // The last place with one term for both says all of what is before.
        if (index < base || mine.term_at(index) != other.term_at(index)) continue;
        if (index == Index{}) continue;
        require(Law::log_matching, mine.hash_at(index) == other.hash_at(index),
                "two logs have an entry with the same index and term, but differ at or before that "
                "index",
                i);
    }
}

inline void Ghost::check_order(std::size_t i, const Status& status, bool is_due, bool syncs) {
    constexpr Law law = Law::order_of_indexes;
    require(law, status.snapshot.index <= status.last_applied,
            "a snapshot covers entries that have not been applied", i);
    require(law, status.last_applied <= status.commit_index,
            "a replica applied an uncommitted entry", i);
    bool waits = (limits_.applies_synced && syncs) || seen_[i].busy;
    require(law, status.last_applied == status.commit_index || is_due || waits,
            "a poll left committed entries unapplied without asking to be polled again immediately",
            i);
    require(law, status.commit_index <= status.last_log_index,
            "the commit index is beyond the end of the log", i);
    require(law, status.commit_index >= seen_[i].commit_index, "the commit index decreased", i);
    LogPosition snapshot = status.snapshot;
    if (snapshot.index != Index{} && snapshot.index.value <= committed_.size()) {
        require(Law::state_machine_safety, committed_at(snapshot.index).mark.term == snapshot.term,
                "a snapshot's term differs from the term of its last entry", i);
    }
    require(law, status.first_log_index <= status.last_log_index + 1,
            "the log's first index is beyond its end", i);
}

}  // namespace little_raft::testing::detail
