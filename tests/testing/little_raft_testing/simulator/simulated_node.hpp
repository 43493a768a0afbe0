// One host of a simulated cluster: a replica, its transport, state machine and disk, and a clock.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "../invariants/conduct.hpp"
#include "../model/subject.hpp"
#include "little_raft.hpp"
#include "simulated_cluster.hpp"
#include "simulated_disk.hpp"
#include "simulated_machine.hpp"

namespace little_raft::testing::detail {

enum class DueTimer : std::uint8_t { none, election, heartbeat };

/// The fields are grouped by the code that writes them.
template <class S>
struct SimulatedNode {
    using Replica =
        little_raft::Replica<SimulatedCluster<S>, SimulatedMachine<S>, SimulatedDisk<S>>;

    // Called by the replica. The drivers leave requests and faults in them.
    SimulatedCluster<S> cluster;
    SimulatedMachine<S> machine;
    SimulatedDisk<S> disk;

    // Written by boot, poll_replica and bury.
    std::unique_ptr<Replica> replica;  // Null while the process is dead.
    Duration origin{};                 // What the clock showed when `now` was 0.
    Time deadline{};                   // The time of the next poll, relative to `origin`.
    bool has_lived = false;
    bool booting = false;

    // Written by the drivers. Passing time also advances `now`, and a poll or a crash resets the
    // fields that it consumes.
    Time now{};                     // Relative to `origin`.
    std::uint64_t rate = 100;       // The clock's speed, in percent.
    std::uint32_t unreachable = 0;  // Bit set of the replicas that its messages do not reach.
    std::uint64_t entropy = 0;      // Selects what the pending crash will lose.
    DueTimer due = DueTimer::none;  // The timer that the next poll fires, in an untimed run.
    bool paused = false;

    // Written by the disk, and valid for the rest of the current poll.
    Duration delay{};   // Added to the latency of the messages that the poll sends.
    bool busy = false;  // The poll is blocked on the disk while the other replicas run.
    bool dead = false;  // The process has died within the poll.

    // Written by Conduct. Each process starts with an empty `witnessed`.
    Witnessed witnessed;
    std::optional<Time> transfer_since;
    std::optional<Time> removed_since;
    Term led;  // The last term in which its election was checked against earlier leases.

    /// The time that is passed to the replica.
    Time clock() const { return now + origin; }

    /// Copies everything that persists from one step to the next, except the replica.
    void copy_from(const SimulatedNode& other) {
        cluster.inbox = other.cluster.inbox;
        cluster.transfer_to = other.cluster.transfer_to;
        cluster.wanted = other.cluster.wanted;
        machine.pending = other.machine.pending;
        machine.reads = other.machine.reads;
        machine.applied_hash = other.machine.applied_hash;
        machine.touched = other.machine.touched;
        machine.inside = other.machine.inside;
        machine.saved = other.machine.saved;
        machine.saved_bytes = other.machine.saved_bytes;
        machine.saved_chunks = other.machine.saved_chunks;
        machine.position = other.machine.position;
        machine.saving = other.machine.saving;
        if (other.machine.machine)
            machine.machine =
                std::make_unique<typename SubjectTraits<S>::M>(*other.machine.machine);
        disk = other.disk;
        now = other.now;
        origin = other.origin;
        witnessed = other.witnessed;
        deadline = other.deadline;
        transfer_since = other.transfer_since;
        removed_since = other.removed_since;
        rate = other.rate;
        led = other.led;
        unreachable = other.unreachable;
        entropy = other.entropy;
        has_lived = other.has_lived;
        paused = other.paused;
    }
};

}  // namespace little_raft::testing::detail
