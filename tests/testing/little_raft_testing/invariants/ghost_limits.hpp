// How the Ghost judges what a replica keeps in memory, and what a leader keeps about its followers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "invariants.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// How many entries a replica kept for followers that it had sent a snapshot, when it last cut its
/// log.
inline std::uint64_t Ghost::held_for_followers(std::size_t i, const Status& status, Time now) {
    Held& held = held_[i];
    if (std::exchange(held.snapshot, status.snapshot.index) == status.snapshot.index)
        return held.entries;
    held.entries = held.spare == Index{} ? 0 : status.last_applied - held.spare;
    if (status.role != Role::leader) return held.entries;
    for (const Progress& peer : status.progress) {
        bool responds =
            now - peer.responded <= peer.internal.longest_silence + 4 * ElectionTimeoutRange{}.max;
        if (peer.chunk_sent == Time{} || peer.lost || !responds) continue;
        bool installs = peer.state == Progress::snapshot;
        Index has = installs ? peer.next_index - 1 : peer.match_index;
        if (has < status.last_applied)
            held.entries = (std::max)(held.entries, status.last_applied - has);
    }
    return held.entries;
}

inline void Ghost::check_memory(std::size_t i, const Status& status, Time now) {
    if (limits_.snapshot_delta == 0) return;
    constexpr Law law = Law::bounded_memory;
    std::uint64_t kept =
        limits_.snapshot_delta + limits_.snapshot_trailing + held_for_followers(i, status, now);
    // The log grows for as long as a snapshot in the background takes.
    std::uint64_t unsaved = seen_[i].saves ? status.last_applied - status.snapshot.index : 0;
    most_unsaved_ = (std::max)(most_unsaved_, unsaved);
    kept += unsaved;
    Index base = status.first_log_index - 1;
    require(law, status.last_applied < base + std::max<std::uint64_t>(kept, 1),
            "the log retains more applied entries than snapshot_delta and snapshot_trailing allow",
            i);
    std::uint64_t limit = limits_.uncommitted_entries + limits_.entries_per_message;
    // A leader that restarted knows of commits no more than its snapshot, and tells no more: a
    // follower that hears of them late may hold a delta more for each who led in between.
    // Where a crash took a snapshot in the background, the last one is further back.
    std::uint64_t unaware = (std::max)(limits_.snapshot_delta, most_unsaved_) * disks_.size();
    // A poll applies only so much, and one that was away is sent all that it lacks at once.
    kept += status.commit_index - status.last_applied;
    bool is_short = status.last_log_index.value <= committed_.size() + limit &&
                    status.last_log_index - base <= kept + limit + unaware;
    if (is_short) {
        seen_[i].unfinished = 0;
        return;
    }
    // Each new leader adds one entry of its own, whatever the limit.
    const LogImage& log = disks_[i].log;
    auto limit_after = [&](Index known) {
        std::uint64_t entries = limit;
        for (Index k = (std::max)(log.base.index, known) + 1; k <= log.last_index(); ++k) {
            bool counts = log[k].number != noop_number && log[k].number < fates_.size();
            entries += counts ? 0 : 1;
        }
        return entries;
    };
    Index committed{committed_.size()};
    require(law, status.last_log_index <= committed + limit_after(committed),
            "a log holds more uncommitted entries than a leader is allowed to append", i);
    // Those of leaders that could not commit may all be committed before it hears of one. And
    // where a process ends within a poll, what that took in is neither applied nor compacted.
    require(law,
            status.last_log_index - base <=
                kept + limit_after(status.commit_index) + unaware + seen_[i].unfinished,
            "the log is longer than the snapshot settings and the other limits allow", i);
}

inline void Ghost::check_bookkeeping(std::size_t i, const Status& status) {
    constexpr Law law = Law::leader_bookkeeping;
    const LogImage& log = disks_[i].log;
    require(law, status.leader == id_of(i), "a leader reports another replica as the leader", i);
    for (const Progress& peer : status.progress) {
        std::size_t k = replica_of(peer.id);
        if (k >= disks_.size()) {
            fail(law, "a leader tracks the progress of a replica that does not exist", i);
            return;
        }
        const DiskImage& disk = disks_[k];
        if (seen_[k].disk_lost_in == status.term) {
            require(law, peer.lost && peer.match_index == Index{},
                    "a leader still counts a replica that has lost its disk", i);
            continue;
        }
        require(law, !peer.lost,
                "a leader considers a follower's disk lost although it has lost nothing", i);
        require(law, peer.match_index <= status.last_log_index,
                "a match index is beyond the end of the leader's log", i);
        if (k == i) {
            // A snapshot of its own may be durable before the log that it covers is.
            require(law, peer.match_index <= (std::max)(disk.synced_index, status.snapshot.index),
                    "a leader counts itself for entries that are not on its own disk", i);
            continue;
        }
        require(law, peer.next_index > peer.match_index,
                "a leader's next index for a follower is not above that follower's match index", i);
        require(Law::bounded_memory, peer.internal.inflight.size() <= limits_.inflight_messages,
                "more messages are in flight to a follower than inflight_messages_max allows", i);
        require(Law::bounded_memory,
                peer.internal.inflight_bytes < limits_.inflight_bytes + limits_.bytes_per_message,
                "more bytes are in flight to a follower than inflight_bytes_max allows", i);
        Index& highest = seen_[i].matches[k % replicas_max];
        require(law, peer.match_index >= highest, "a match index decreased", i);
        // Who was removed may return with a new disk.
        highest = peer.member ? peer.match_index : Index{};
        // One that went on to a later term may have replaced what it once acknowledged.
        if (disk.term != status.term || peer.match_index == Index{}) continue;
        Index match = peer.match_index;
        bool compacted = match <= disk.log.base.index || match < log.base.index;
        require(law,
                compacted ||
                    (match <= disk.synced_index && disk.log.hash_at(match) == log.hash_at(match)),
                "a leader believes that a follower has entries on disk that it does not have", i);
    }
}

}  // namespace little_raft::testing::detail
