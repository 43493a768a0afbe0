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

namespace detail {

inline constexpr std::size_t event_kinds = 95;

inline const char* name_of(Event event) {
    static constexpr std::array<const char*, event_kinds> names = {
        "schedules of 1,000 steps or more",
        "steps",
        "messages",
        "deliveries",
        "messages reordered",
        "messages dropped",
        "messages corrupted",
        "messages duplicated",
        "messages blocked by partitions",
        "crashes",
        "crashes inside a poll",
        "starts and restarts",
        "replicas that started late",
        "unsynced writes lost",
        "appends torn by a crash",
        "replicas paused",
        "clocks changed",
        "slow syncs",
        "polls that blocked on a disk while other replicas kept running",
        "failed syncs",
        "background syncs completed",
        "syncs whose entries were truncated in the meantime",
        "elections started",
        "elections won",
        "elections won in clusters of even size",
        "leaders deposed with uncommitted entries",
        "leadership transfers started",
        "votes requested in a leadership transfer",
        "commits",
        "transitions applied",
        "snapshots created",
        "snapshots installed",
        "logs compacted",
        "truncations of conflicting entries",
        "transitions proposed",
        "reads requested",
        "reads served by leaders through ReadIndex",
        "reads served by leaders from a lease",
        "reads served by followers",
        "reads abandoned",
        "abandoned: not leader",
        "abandoned: overloaded",
        "abandoned: conflict with leader",
        "outcome unknown",
        "clusters that recovered and converged",
        "fault-free periods without a leader change",
        "leaders replaced because they could not receive messages",
        "elections won by the only replica that could reach a majority",
        "slow replicas that delayed nobody",
        "replicas that could not receive messages and caused no disruption",
        "followers that lost contact with only the leader and caused no disruption",
        "reads sent to a stale leader after a new leader had committed",
        "leases during which the followers that had granted them restarted",
        "membership changes requested",
        "membership changes started",
        "membership changes committed",
        "membership changes rejected",
        "membership changes overwritten by another leader",
        "membership changes with an unknown outcome",
        "exits from joint consensus",
        "memberships rolled back",
        "learners promoted to voters",
        "polls of leaders that are no longer voters",
        "clusters in which non-members caused no disruption",
        "timed workloads",
        "timed workloads with syncs longer than an election timeout",
        "timed workloads with links congested for longer than an election timeout",
        "timed workloads with bursts that took longer to apply than a heartbeat interval",
        "timed workloads that overloaded the leader",
        "timed workloads with repeated leadership transfers to a dead replica",
        "timed workloads with a leadership transfer",
        "timed workloads that began by losing the leader",
        "timed workloads that sent a snapshot to a returning replica",
        "histories checked for linearizability",
        "histories too large for the linearizability search",
        "polls that received several messages",
        "snapshots that arrived together with the entries that follow them",
        "leases tested at the moment of expiry",
        "lost disks excluded from the majority",
        "state machines that restarted with all of their state",
        "state machines that restarted without their latest transitions",
        "state machines that restarted with a state older than their snapshot",
        "background snapshots during which transitions were applied",
        "background snapshots during which the term changed",
        "background snapshots superseded by a leader's snapshot",
        "background snapshots interrupted by a crash",
        "timed workloads with a hung disk",
        "timed workloads with a slow state machine",
        "timed workloads polled at a fixed interval",
        "timed workloads with a successful membership change",
        "snapshot chunks that were not ready to be sent",
        "snapshots that could not be read",
        "snapshot chunks that a state machine was not ready to accept",
        "snapshots whose received chunks were lost",
        "polls during which a worker held the state"};
    return names[static_cast<std::size_t>(event)];
}

}  // namespace detail

/// How often each event happened and each law was put to the test.
struct SimulationCoverage {
    std::array<std::uint64_t, detail::event_kinds> events{};
    std::array<std::uint64_t, detail::law_kinds> laws{};

    std::uint64_t& operator[](Event event) { return events[static_cast<std::size_t>(event)]; }
    std::uint64_t operator[](Event event) const { return events[static_cast<std::size_t>(event)]; }
    std::uint64_t& operator[](Law law) { return laws[static_cast<std::size_t>(law)]; }
    std::uint64_t operator[](Law law) const { return laws[static_cast<std::size_t>(law)]; }

    void add(const SimulationCoverage& other) {
        for (std::size_t i = 0; i < detail::event_kinds; ++i) events[i] += other.events[i];
        for (std::size_t i = 0; i < detail::law_kinds; ++i) laws[i] += other.laws[i];
    }
    /// The names of the events that never happened and of the laws never put to the test, less
    /// those that the subject cannot show.
    std::vector<std::string> missing(const SimulationCoverage& impossible) const {
        std::vector<std::string> names;
        for (std::size_t i = 0; i < detail::event_kinds; ++i) {
            if (events[i] + impossible.events[i] == 0)
                names.emplace_back(detail::name_of(static_cast<Event>(i)));
        }
        for (std::size_t i = 0; i < detail::law_kinds; ++i) {
            if (laws[i] + impossible.laws[i] == 0)
                names.emplace_back(detail::text_of(static_cast<Law>(i)).name);
        }
        return names;
    }
    std::vector<std::string> missing() const { return missing(SimulationCoverage{}); }

    std::string to_text() const {
        std::string text = "What happened:\n";
        for (std::size_t i = 0; i < detail::event_kinds; ++i) {
            text += "  " + std::to_string(events[i]) + ' ' +
                    detail::name_of(static_cast<Event>(i)) + '\n';
        }
        text += "How often each invariant was checked:\n";
        for (std::size_t i = 0; i < detail::law_kinds; ++i) {
            text += "  " + std::to_string(laws[i]) + ' ' +
                    detail::text_of(static_cast<Law>(i)).name + '\n';
        }
        return text;
    }
};

}  // namespace little_raft::testing
