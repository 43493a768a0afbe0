// Counts of what happened in a run, and of how often each law was put to the test.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "laws.hpp"
#include "little_raft.hpp"

namespace little_raft::testing {

/// What can happen in a run. A suite that never saw one of these has not tested what it means to.
enum class Event : std::uint8_t {
    long_schedule,
    step,
    message,
    delivery,
    overtaken,
    drop,
    corrupted,
    duplicate,
    blocked,
    crash,
    crash_inside_poll,
    restart,
    late_start,
    unsynced_write_lost,
    append_torn,
    paused,
    clock_changed,
    slow_sync,
    long_poll,
    failed_sync,
    sync_ended,
    sync_overtaken,
    election_started,
    election_won,
    even_election_won,
    leader_deposed_with_uncommitted,
    transfer_begun,
    transfer_done,
    commit,
    apply,
    snapshot_created,
    snapshot_installed,
    log_compacted,
    entries_truncated,
    proposed,
    read,
    read_on_leader,
    read_by_lease,
    read_on_follower,
    read_abandoned,
    abandoned_not_leader,
    abandoned_overloaded,
    abandoned_conflict,
    outcome_unknown,
    healed,
    calm,
    deaf_leader_replaced,
    bridge_led,
    slow_borne,
    outsider_ignored,
    cut_off_ignored,
    minority_asked,
    lease_outlasted_restarts,
    change_asked,
    change_begun,
    change_committed,
    change_refused,
    change_overruled,
    change_unknown,
    joint_left,
    membership_rolled_back,
    learner_promoted,
    leader_removed,
    removed_ignored,
    worked,
    long_syncs_borne,
    busy_links_borne,
    bursts_borne,
    overload_borne,
    dead_heir_borne,
    handed_over_at_work,
    elected_at_work,
    caught_up_at_work,
    history_decided,
    history_undecided,
    batch,
    entries_with_snapshot,
    lease_ended,
    lost_disk_ignored,
    state_kept,
    state_lost_in_part,
    state_behind_snapshot,
    snapshot_outlasted_applies,
    snapshot_outlasted_term,
    snapshot_overtaken,
    snapshot_crashed,
    hung_disk_borne,
    slow_machine_borne,
    fixed_tick_borne,
    change_ended_well,
    chunk_not_ready,
    snapshot_unreadable,
    chunk_not_taken,
    chunks_lost,
    state_busy,
};
inline constexpr std::size_t event_kinds = 95;

inline const char* name_of(Event event) {
    static constexpr std::array<const char*, event_kinds> names = {
        "schedules of 1,000 steps and more",
        "steps",
        "messages",
        "deliveries",
        "messages that overtook others",
        "messages dropped",
        "messages damaged",
        "messages duplicated",
        "messages blocked by partitions",
        "crashes",
        "crashes inside a poll",
        "starts and restarts",
        "replicas that were not there at first",
        "unsynced writes lost",
        "appends torn by a crash",
        "replicas paused",
        "clocks changed",
        "slow syncs",
        "polls meanwhile which others went on",
        "failed syncs",
        "syncs that ended while the replica went on",
        "syncs of entries that were cut off meanwhile",
        "elections started",
        "elections won",
        "elections won where replicas are even in number",
        "leaders deposed with uncommitted entries",
        "transfers of leadership begun",
        "votes asked for in a transfer",
        "commits",
        "applies",
        "snapshots created",
        "snapshots installed",
        "logs compacted",
        "truncations of conflicting entries",
        "transitions proposed",
        "reads asked for",
        "reads answered by leaders that asked a majority",
        "reads answered by leaders that have a lease",
        "reads answered by followers",
        "reads abandoned",
        "abandoned: not leader",
        "abandoned: overloaded",
        "abandoned: conflict with leader",
        "outcome unknown",
        "clusters healed and converged",
        "calm times without a new leader",
        "deaf leaders replaced",
        "bridges that led",
        "slow replicas that delayed nobody",
        "outsiders that disturbed nobody",
        "followers cut off from the leader alone that disturbed nobody",
        "leaders asked for reads after others had committed without them",
        "leases during which those who had granted them started again",
        "changes of the members asked for",
        "changes of the members begun",
        "changes of the members committed",
        "changes of the members refused",
        "changes of the members overruled by another leader",
        "changes of the members with an unknown outcome",
        "joint memberships left",
        "memberships rolled back",
        "learners given a vote",
        "polls of leaders that have no vote any more",
        "replicas outside that disturbed nobody",
        "clusters that did work with costs",
        "clusters at work whose syncs took longer than an election timeout",
        "clusters at work whose links were busy for longer than that",
        "clusters at work whose machines had more to do than fits between two heartbeats",
        "clusters at work that were asked for more than they may take",
        "clusters at work whose leader was asked again and again to hand over to a dead replica",
        "clusters at work whose leader handed over",
        "clusters at work that had lost their leader",
        "clusters at work that sent a snapshot to a replica that came back",
        "histories of answers decided",
        "histories of answers too hard to decide",
        "polls that took in several messages",
        "snapshots that arrived together with the entries behind them",
        "leases watched to their last tick",
        "lost disks that did not count",
        "machines that started with all the state that they had",
        "machines that started without their latest transitions",
        "machines that started with a state behind their snapshot",
        "snapshots in the background while transitions were applied",
        "snapshots in the background while another term began",
        "snapshots in the background that a leader's snapshot overtook",
        "snapshots in the background that a crash ended",
        "clusters at work beside a disk that hung",
        "clusters at work beside a slow machine",
        "clusters at work that were polled at a fixed tick",
        "clusters at work whose members changed as asked for",
        "chunks that were not read yet",
        "snapshots that could not be read",
        "chunks that a machine was not ready for",
        "snapshots whose chunks a machine lost",
        "polls in which a worker had the state"};
    return names[static_cast<std::size_t>(event)];
}

/// How often each event happened and each law was put to the test.
struct Coverage {
    std::array<std::uint64_t, event_kinds> events{};
    std::array<std::uint64_t, law_kinds> laws{};

    std::uint64_t& operator[](Event event) { return events[static_cast<std::size_t>(event)]; }
    std::uint64_t operator[](Event event) const { return events[static_cast<std::size_t>(event)]; }
    std::uint64_t& operator[](Law law) { return laws[static_cast<std::size_t>(law)]; }
    std::uint64_t operator[](Law law) const { return laws[static_cast<std::size_t>(law)]; }

    void add(const Coverage& other) {
        for (std::size_t i = 0; i < event_kinds; ++i) events[i] += other.events[i];
        for (std::size_t i = 0; i < law_kinds; ++i) laws[i] += other.laws[i];
    }
    /// The names of the events that never happened and of the laws never put to the test, less
    /// those that the subject cannot show.
    std::vector<std::string> missing(const Coverage& impossible) const {
        std::vector<std::string> names;
        for (std::size_t i = 0; i < event_kinds; ++i) {
            if (events[i] + impossible.events[i] == 0)
                names.emplace_back(name_of(static_cast<Event>(i)));
        }
        for (std::size_t i = 0; i < law_kinds; ++i) {
            if (laws[i] + impossible.laws[i] == 0)
                names.emplace_back(text_of(static_cast<Law>(i)).name);
        }
        return names;
    }
    std::vector<std::string> missing() const { return missing(Coverage{}); }

    std::string to_text() const {
        std::string text = "What happened:\n";
        for (std::size_t i = 0; i < event_kinds; ++i) {
            text += "  " + std::to_string(events[i]) + ' ' + name_of(static_cast<Event>(i)) + '\n';
        }
        text += "How often each law was put to the test:\n";
        for (std::size_t i = 0; i < law_kinds; ++i) {
            text += "  " + std::to_string(laws[i]) + ' ' + text_of(static_cast<Law>(i)).name + '\n';
        }
        return text;
    }
};

}  // namespace little_raft::testing
