// The state that the parts of the simulator share. It runs nothing by itself:
// - the drivers decide what happens next. They are Steps during a schedule, and then Healing,
//   Finales and timed::World;
// - simulated_polls.hpp, simulated_delivery.hpp and simulated_time.hpp carry it out;
// - the Ghost, Conduct and MachineOracle judge the result.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "../invariants/invariants.hpp"
#include "../invariants/machine_oracle.hpp"
#include "../model/inspect.hpp"
#include "../model/record.hpp"
#include "../model/schedule.hpp"
#include "../model/step_recorder.hpp"
#include "../model/subject.hpp"
#include "../util/random.hpp"
#include "little_raft.hpp"
#include "simulated_clients.hpp"
#include "simulated_network.hpp"
#include "simulated_node.hpp"

namespace little_raft::testing::detail {

namespace timed {
template <class S>
class World;
}

/// How the cluster is treated after its schedule.
struct Ending {
    bool has_begun = false;           ///< State machines and disks no longer stall replicas.
    bool healed = false;              ///< The network has room for a broadcast and its responses.
    bool roomy = false;               ///< The network's capacity is practically unlimited.
    std::optional<std::size_t> slow;  ///< All messages to and from this replica are slow.
};

template <class S>
struct SimulationState {
    using Traits = SubjectTraits<S>;
    using Message = typename Traits::Message;
    using Entry = little_raft::Entry<typename Traits::T, typename Traits::Config>;
    using AppendEntries = little_raft::AppendEntries<typename Traits::T, typename Traits::Config>;
    using InstallSnapshot =
        little_raft::InstallSnapshot<typename Traits::D, typename Traits::Config>;
    using Node = SimulatedNode<S>;
    using Flying = typename SimulatedNetwork<Message>::Flying;

    const Configuration configuration;
    const InjectedFaults faults = InjectedFaults::except(configuration.spared);

    // These own their data, which changes only through their functions.
    Random random;
    Ghost ghost;
    SimulatedNetwork<Message> network;
    SimulatedClients<S> clients;
    MachineOracle<S> oracle;
    StepRecorder recorder;

    // Each comment names the code that writes the field.
    OwnStorage<S> own_storage;                  // SimulatedDisk.
    std::vector<Node> nodes;                    // See SimulatedNode.
    Time time{};                                // simulated_time.hpp.
    std::uint64_t boots = 0;                    // boot.
    Ending ending;                              // Finales and Healing.
    timed::World<S>* work = nullptr;            // The World itself, while it exists.
    std::vector<Message>* unencoded = nullptr;  // Simulator::bypass_encoding.

    /// Sets up the cluster without starting any replica.
    SimulationState(const Configuration& wanted, Record* record,
                    std::vector<TransitionChoice> choices)
        : configuration(wanted.without_spared_faults()),
          random(wanted.seed),
          ghost(as_size(wanted.replicas), limits_of(wanted)),
          network(configuration.fifo != 0),
          clients(wanted.seed, std::move(choices)),
          oracle(as_size(wanted.replicas)),
          recorder(record),
          nodes(as_size(wanted.replicas)) {
        Traits::check();
        clients.start();
        own_storage.make(nodes.size());
        for (std::size_t i = 0; i < nodes.size(); ++i) bind(i);
    }

    /// The copy has no record, and is still in the fault-injection phase.
    SimulationState(const SimulationState& other)
        : configuration(other.configuration),
          random(other.random),
          ghost(other.ghost),
          network(other.network),
          clients(other.clients),
          oracle(other.oracle),
          recorder(other.recorder),
          nodes(other.nodes.size()),
          time(other.time),
          boots(other.boots) {
        static_assert(
            !Traits::stores,
            "little_raft: a Simulator cannot be copied if the subject has its own Storage");
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            Node& node = nodes[i];
            node.copy_from(other.nodes[i]);
            bind(i);
            if (const auto& replica = other.nodes[i].replica)
                node.replica = Inspect::branch(*replica, node.cluster, node.machine, node.disk);
        }
    }
    SimulationState& operator=(const SimulationState&) = delete;

    const std::optional<Failure>& failure() const { return ghost.failure(); }
    SimulationCoverage& coverage() { return ghost.coverage(); }

    // ----- Replicas

    std::size_t replicas() const { return nodes.size(); }
    bool is_alive(std::size_t i) const { return nodes[i].replica != nullptr; }
    /// Precondition: is_alive(i).
    const Status& status(std::size_t i) const { return nodes[i].replica->status(); }
    /// Precondition: is_alive(i).
    bool is_quiet(std::size_t i) const { return !Inspect::waits_for_disk(*nodes[i].replica); }

    /// Whether a state machine may stall its replica. That is allowed only while faults are
    /// injected, because later work has deadlines.
    bool has_faults() const { return !ending.has_begun && configuration.untimed == 0; }

    // ----- Leases
    //
    // A leader's lease must expire, on its own clock, before the minimum election timeout expires
    // on any other. At rates between 80% and 120%, two clocks drift apart by up to 167 ms while the
    // faster one counts 500 ms.

    static constexpr Duration drift_max = std::chrono::milliseconds(170);
    static constexpr Duration lease = ElectionTimeoutRange{}.min - drift_max;
    static std::uint64_t bounded_rate(std::uint64_t drawn) { return 80 + drawn % 41; }
    bool has_leases() const { return configuration.leases != 0 && configuration.untimed == 0; }

    // ----- Disks

    bool has_disk_faults() const { return has_faults() && faults.slow_disk; }
    bool syncs_meanwhile() const {
        return Traits::async_disk && configuration.async_disk != 0 && configuration.untimed == 0;
    }
    bool may_end_sync(std::size_t i) const {
        const auto& begun = nodes[i].disk.begun;
        return begun && (!begun->slow || begun->due <= time);
    }
    /// The first replica from `a` onwards whose sync may complete, or `a` if there is none.
    std::size_t syncing_or(std::size_t a) const {
        for (std::size_t k = 0; k < nodes.size(); ++k) {
            std::size_t i = (a + k) % nodes.size();
            if (nodes[i].replica && may_end_sync(i)) return i;
        }
        return a;
    }

    // ----- The network

    /// How long a message to or from `ending.slow` takes.
    static constexpr Duration slowness = 3 * Options<SimulatedMachine<S>>{}.heartbeat_timeout;

    /// How many messages may be in flight before the oldest is dropped. The limit rises during
    /// recovery, because time stands still there while messages move, and a small network could
    /// drop the same message every time.
    std::uint64_t room() const {
        if (ending.roomy) return 1000;
        return ending.healed ? (std::max)(configuration.flying_max, std::uint64_t{3} * nodes.size())
                             : configuration.flying_max;
    }

 private:
    static Limits limits_of(const Configuration& wanted) {
        Limits limits;
        limits.snapshot_delta = Traits::snapshotting ? wanted.snapshot_delta : 0;
        limits.snapshot_trailing = wanted.snapshot_trailing;
        limits.entries_per_message = wanted.entries_per_message;
        limits.inflight_messages = wanted.inflight_messages;
        limits.inflight_bytes = wanted.inflight_entries * sizeof(Entry);
        // A single entry may exceed the limits, and only get_size knows by how much.
        limits.bytes_per_message =
            Traits::has_sizes ? ~std::uint64_t{0} / 2 : wanted.entries_per_message * sizeof(Entry);
        limits.uncommitted_entries = wanted.uncommitted_entries;
        limits.prevote = wanted.untimed != 2;
        limits.members_change = Traits::members_change;
        limits.applies_synced = Traits::keeps_own_state;
        if (Traits::members_change) limits.newcomers = as_size(wanted.newcomers);
        return limits;
    }

    void bind(std::size_t i) {
        Node& node = nodes[i];
        node.machine.shared = node.cluster.shared = node.disk.shared = this;
        node.machine.node = node.cluster.node = node.disk.node = i;
    }
};

}  // namespace little_raft::testing::detail
