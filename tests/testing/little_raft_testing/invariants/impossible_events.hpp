// The events and invariants that a subject cannot exercise, so that a check does not demand them.
#pragma once

#include "../model/subject.hpp"
#include "coverage.hpp"
#include "history.hpp"
#include "laws.hpp"

namespace little_raft::testing::detail {

/// What a subject can never show, as counts that are not 0.
template <class S>
SimulationCoverage impossible_for() {
    using Traits = SubjectTraits<S>;
    SimulationCoverage coverage;
    if (!Traits::snapshotting) {
        for (Event event : {Event::snapshot_created, Event::snapshot_installed,
                            Event::log_compacted, Event::entries_with_snapshot})
            coverage[event] = 1;
        coverage[Law::snapshots_come_back] = coverage[Law::bounded_memory] = 1;
    }
    for (Event event : {Event::state_kept, Event::state_lost_in_part})
        coverage[event] = Traits::keeps_own_state ? 0 : 1;
    coverage[Event::state_behind_snapshot] =
        Traits::keeps_own_state && Traits::snapshotting ? 0 : 1;
    for (Event event : {Event::snapshot_outlasted_applies, Event::snapshot_outlasted_term,
                        Event::snapshot_overtaken, Event::snapshot_crashed})
        coverage[event] = Traits::background ? 0 : 1;
    for (Event event : {Event::chunk_not_ready, Event::snapshot_unreadable, Event::chunk_not_taken,
                        Event::chunks_lost})
        coverage[event] = Traits::streams ? 0 : 1;
    coverage[Event::state_busy] = Traits::may_be_busy ? 0 : 1;
    if (!Traits::encodes) coverage[Law::messages_survive] = 1;
    if (!Traits::observes) coverage[Law::linearizability] = 1;
    if (!MachineModel<S>::is_possible) coverage[Event::history_decided] = 1;
    coverage[Event::history_undecided] = 1;  // Better never.
    if (!Traits::has_invariant) coverage[Law::own_invariant] = 1;
    for (Event event : {Event::change_asked, Event::change_begun, Event::change_committed,
                        Event::change_refused, Event::change_overruled, Event::change_unknown,
                        Event::joint_left, Event::membership_rolled_back, Event::learner_promoted,
                        Event::leader_removed, Event::removed_ignored})
        coverage[event] = Traits::members_change ? 0 : 1;
    // These are for a cluster that has a size.
    for (Event event : {Event::deaf_leader_replaced, Event::bridge_led, Event::slow_borne,
                        Event::outsider_ignored, Event::cut_off_ignored, Event::minority_asked,
                        Event::calm, Event::lease_outlasted_restarts})
        coverage[event] = Traits::members_change ? 1 : 0;
    for (Law law :
         {Law::last_membership_in_force, Law::members_change_in_order, Law::changes_end_once})
        coverage[law] = Traits::members_change ? 0 : 1;
    for (Event event : {Event::sync_ended, Event::sync_overtaken, Event::long_syncs_borne,
                        Event::hung_disk_borne})
        coverage[event] = Traits::async_disk ? 0 : 1;
    for (Event event : {Event::worked, Event::busy_links_borne, Event::bursts_borne,
                        Event::overload_borne, Event::dead_heir_borne, Event::handed_over_at_work,
                        Event::elected_at_work, Event::slow_machine_borne, Event::fixed_tick_borne})
        coverage[event] = Traits::stores ? 1 : 0;
    if (Traits::stores || !Traits::snapshotting) coverage[Event::caught_up_at_work] = 1;
    if (Traits::stores || !Traits::members_change) coverage[Event::change_ended_well] = 1;
    if (Traits::has_sizes) coverage[Event::busy_links_borne] = 1;  // The window may be too narrow.
    if (Traits::stores) coverage[Law::progress] = 1;
    if (Traits::stores) coverage[Event::unsynced_write_lost] = coverage[Event::append_torn] = 1;
    return coverage;
}

}  // namespace little_raft::testing::detail
