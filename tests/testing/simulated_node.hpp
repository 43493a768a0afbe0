// One computer of a simulated cluster: a replica, the three objects that it is given, and a clock.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "conduct.hpp"
#include "little_raft.hpp"
#include "simulated_cluster.hpp"
#include "simulated_disk.hpp"
#include "simulated_machine.hpp"
#include "subject.hpp"

namespace little_raft::testing::detail {

enum class DueTimer : std::uint8_t { none, election, heartbeat };

/// The fields are grouped by who writes them.
template <class S>
struct SimulatedNode {
    using Replica =
        little_raft::Replica<SimulatedCluster<S>, SimulatedMachine<S>, SimulatedDisk<S>>;

    // The replica calls these. The drivers leave requests and faults in them.
    SimulatedCluster<S> cluster;
    SimulatedMachine<S> machine;
    SimulatedDisk<S> disk;

    // boot, poll and bury.
    std::unique_ptr<Replica> replica;  // Null while the process is dead.
    Duration origin{};                 // What the clock showed when `now` was 0.
    Time deadline{};                   // Of the next poll, since the origin.
    bool has_lived = false;
    bool booting = false;

    // The drivers. Time that passes also moves `now`, and a poll or a crash ends what it uses up.
    Time now{};                     // Since the origin.
    std::uint64_t rate = 100;       // Of the clock, in percent.
    std::uint32_t unreachable = 0;  // Bit set of the replicas that its messages do not reach.
    std::uint64_t entropy = 0;      // Of the crash to come.
    DueTimer due = DueTimer::none;  // What the next poll fires, in a run without time.
    bool paused = false;

    // The disk, for the rest of the current poll.
    Duration delay{};   // Of the messages that the poll sends.
    bool busy = false;  // The poll waits for the disk, and the other replicas go on.
    bool dead = false;  // The process has died within the poll.

    // Conduct. Each process begins with an empty `witnessed`.
    Witnessed witnessed;
    std::optional<Time> transfer_since;
    std::optional<Time> removed_since;
    Term led;  // The term whose beginning was checked.

    /// The time that the replica is told.
    Time clock() const { return now + origin; }

    /// Copies what lasts from one step to the next, except the replica.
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
