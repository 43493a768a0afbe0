// The life cycle of a simulated replica: starting, polling and crashing.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "../invariants/conduct.hpp"
#include "../model/inspect.hpp"
#include "little_raft.hpp"
#include "narration.hpp"
#include "simulation_state.hpp"

namespace little_raft::testing::detail {

/// Kills the process. The disk keeps its synced writes, and possibly some unsynced ones.
template <class S>
void bury(SimulationState<S>& s, std::size_t i, std::uint64_t entropy) {
    SimulatedNode<S>& node = s.nodes[i];
    ++s.coverage()[Event::crash];
    s.recorder.note(Record::What::crash, i, "crashes");
    node.replica.reset();
    node.machine.crash(entropy);
    node.dead = node.paused = false;
    node.disk.calls_left.reset();
    node.disk.slow = 0;
    node.disk.fails = node.disk.fails_late = node.disk.failed = false;
    node.disk.crash(entropy);
}

/// In an untimed run, a timer fires only when a step says so, and no replica counts as recently
/// heard from. This lets a schedule produce every behaviour that a clock could.
template <class S>
void set_timers(SimulatedNode<S>& node, bool skips_prevote) {
    auto& replica = *node.replica;
    constexpr Duration ages = std::chrono::hours(1000);
    DueTimer due = std::exchange(node.due, DueTimer::none);
    Inspect::set_leader_contact(replica, node.now - ages);
    Inspect::election_deadline(replica) = due == DueTimer::election ? node.now : node.now + ages;
    Time& heartbeat = Inspect::heartbeat_deadline(replica);
    if (heartbeat != never) heartbeat = due == DueTimer::heartbeat ? node.now : node.now + ages;
    if (due != DueTimer::election) return;
    // A failed PreVote changes nothing, so treating it as won loses no behaviour.
    if (skips_prevote && replica.status().role != Role::leader) {
        Inspect::election_deadline(replica) = node.now + ages;
        Inspect::campaign(replica);
    }
    for (Progress& peer : Inspect::progress(replica)) peer.responded = node.now - ages;
}

/// Whether replica i has written something that needs a sync. Entries that its own snapshot covers
/// may wait until the next poll, whenever that is.
template <class S>
bool needs_sync(const SimulationState<S>& s, std::size_t i) {
    const SimulatedNode<S>& node = s.nodes[i];
    if (!s.syncs_meanwhile() || !node.machine.saved) return !node.disk.unsynced.empty();
    bool covered = s.ghost.disk(i).log.last_index() <= node.machine.saved->last_included.index;
    using Write = typename SimulatedDisk<S>::Write;
    for (const Write& write : node.disk.unsynced)
        if (write.kind == Write::vote || (write.kind == Write::append && !covered)) return true;
    return false;
}

/// Checks the invariants after a poll that began at `now` and returned `deadline`. Returns false if
/// the disk has failed, in which case the replica does nothing more.
template <class S>
bool judge_poll(SimulationState<S>& s, std::size_t i, Time now, Time deadline) {
    SimulatedNode<S>& node = s.nodes[i];
    const bool goes_on = node.deadline <= now;
    // A poll that only applies entries does not query the disk, so it cannot notice a failure yet.
    // It asks to be polled again immediately.
    const bool fails = node.disk.failed && !(node.disk.syncing && goes_on);
    if (s.syncs_meanwhile() && !fails) node.disk.keep_up(*node.replica);
    if (node.machine.is_busy()) s.ghost.is_busy(i);
    if (node.machine.inside) s.ghost.saves(i);  // A snapshot that is due has to wait.
    s.ghost.keeps_spare(i, Inspect::spare(*node.replica));
    s.ghost.polled(i, s.status(i), now + node.origin, deadline, fails, node.disk.syncing);
    if (fails) {
        s.ghost.read_out(i);
        return false;
    }
    if (detail::needs_sync(s, i) && !node.disk.begun && !goes_on)
        s.ghost.fail(Law::calls_as_promised, "a poll ended with unsynced writes", i);
    if (node.machine.touched && !s.failure()) s.oracle.check_machine(s, i);
    Conduct<S>(s).polled(i, now);
    return true;
}

/// Does nothing if replica i is dead, paused or already within a poll.
template <class S>
void poll_replica(SimulationState<S>& s, std::size_t i) {
    SimulatedNode<S>& node = s.nodes[i];
    if (!node.replica || node.paused || node.busy) return;
    Time now = node.now;
    node.disk.called = 0;
    node.delay = {};
    const auto before = Narration<S>::before(s.status(i));
    if (s.configuration.untimed != 0) detail::set_timers(node, s.configuration.untimed == 2);
    Conduct<S>(s).will_poll(i);
    node.machine.will_poll();
    Time deadline = node.replica->poll(now + node.origin);
    if (std::exchange(node.machine.held, false) && deadline != never) deadline = now + node.origin;
    node.deadline = deadline == never ? never : deadline - node.origin;
    if (s.recorder.is_on()) {
        Narration<S>::tell_changes(before, s.status(i), [&](Record::What what, std::string text) {
            s.recorder.note(what, i, std::move(text));
        });
    }
    if (node.dead) {
        ++s.coverage()[Event::crash_inside_poll];
        return detail::bury(s, i, node.entropy);
    }
    if (!detail::judge_poll(s, i, now, deadline)) return;
    if constexpr (SubjectTraits<S>::background) node.machine.work();
    // In an untimed run, a poll that is due immediately belongs to the same step.
    if (s.configuration.untimed == 0 || s.failure()) return;
    if (node.deadline <= now) detail::poll_replica(s, i);
}

/// Chooses a clock's offset, so that some clocks are less than a timeout apart and others years.
inline Duration draw_origin(const Configuration& configuration, std::uint64_t boots) {
    if (configuration.origins == 0 || configuration.untimed != 0) return {};
    Random random(mix(configuration.seed, ~boots));
    std::uint64_t bound = random.one_in(2) ? 2'000 : 100'000'000'000;
    return std::chrono::milliseconds(random.below(bound));
}

/// The options for the next process that starts.
template <class S>
Options<SimulatedMachine<S>> replica_options(const SimulationState<S>& s) {
    const Configuration& configuration = s.configuration;
    constexpr std::size_t entry_bytes = sizeof(typename SimulationState<S>::Entry);
    Options<SimulatedMachine<S>> options;
    options.snapshot_delta = configuration.snapshot_delta;
    options.snapshot_growth_percent = 0;  // Snapshots must be frequent at any size of the state.
    options.snapshot_trailing = configuration.snapshot_trailing;
    options.snapshot_chunk_bytes = configuration.chunk_bytes;
    options.append_bytes_max = configuration.entries_per_message * entry_bytes;
    options.inflight_messages_max = configuration.inflight_messages;
    options.inflight_bytes_max = configuration.inflight_entries * entry_bytes;
    options.uncommitted_entries_max = configuration.uncommitted_entries;
    // Timed workloads are sized in entries, so the byte limit must not interfere.
    if (configuration.finale == static_cast<std::uint64_t>(Finale::costs))
        options.uncommitted_bytes_max = UINT64_MAX / 2;
    options.seed = configuration.seed + s.boots;
    options.incarnation = s.boots + 1;
    if (s.has_leases()) options.lease_reads = SimulationState<S>::drift_max;
    return options;
}

/// Starts a process from what is on the disk, and polls it.
template <class S>
void boot(SimulationState<S>& s, std::size_t i) {
    constexpr bool members_change = SubjectTraits<S>::members_change;
    // The first step says that all replicas start.
    if (s.recorder.steps() > 1) s.recorder.note(Record::What::restart, i, "starts");
    SimulatedNode<S>& node = s.nodes[i];
    std::vector<std::conditional_t<members_change, Member, ReplicaId>> peers;
    if constexpr (members_change) {
        if (i + s.configuration.newcomers < s.nodes.size())
            peers = founders(s.nodes.size(), as_size(s.configuration.newcomers)).members;
    } else {
        for (std::size_t k = 0; k < s.nodes.size(); ++k) peers.push_back(id_of(k));
    }
    auto options = detail::replica_options(s);
    ++s.boots;
    node.machine.start();
    Index kept = node.machine.position.index;
    node.cluster.inbox.clear();
    node.cluster.wanted.reset();
    node.disk.failed = false;
    if (!node.has_lived || s.configuration.next_lives != 0)
        node.origin = draw_origin(s.configuration, s.boots);
    node.witnessed = {};
    node.has_lived = true;
    node.booting = true;
    node.replica = std::make_unique<typename SimulatedNode<S>::Replica>(
        id_of(i), peers, node.cluster, node.machine, node.disk, std::move(options));
    node.booting = false;
    LogPosition saved = node.machine.saved ? node.machine.saved->last_included : LogPosition{};
    s.ghost.booted(i, s.status(i), saved, kept);
    node.deadline = node.now;
    detail::poll_replica(s, i);
}

/// Queues a read for the next poll of replica i, and returns the number of the read.
template <class S>
std::uint64_t ask_read(SimulationState<S>& s, std::size_t i) {
    std::uint64_t number = s.ghost.asked(i);
    s.nodes[i].machine.reads.push_back({number});
    if (s.recorder.is_on())
        s.recorder.note(Record::What::read, i, "read " + std::to_string(number) + " arrives");
    return number;
}

}  // namespace little_raft::testing::detail
