// A simulated cluster that a test takes through steps of its own choice. scripted_cluster.cpp
// defines it, so that the test need not compile the node.
#pragma once

#include "little_raft/node/api/request.hpp"
#include "little_raft/node/testing/world/placement_log.hpp"
#include "scenario.hpp"

namespace little_raft::node::detail::simulation {

/// The laws of SimulatedCluster hold throughout. The replicas run in the test's thread, and only
/// within calls of this class.
class ScriptedCluster {
 public:
    ScriptedCluster(const Setup& setup, std::uint64_t seed);
    ~ScriptedCluster();

    /// run_for() and run_until() throw std::runtime_error when a law is broken.
    void run_for(Duration time);
    bool run_until(const std::function<bool()>& holds, Duration at_most);

    /// The step's wait is ignored.
    void take(const Step& step);
    void begin_load(const Load& load);
    /// Asks the leader. A replica with the next id is started first.
    void add(ReplicaId id, bool as_learner);
    void transfer(ReplicaId to);
    /// Asks the replica `at` to add, remove or transfer to the replica `id`.
    void administer(ReplicaId at, Call::Kind kind, ReplicaId id, Duration timeout);
    /// A new computer asks to join with the address of this replica. It needs --auto-join.
    void claim_address_of(ReplicaId id);
    /// Kills the replica, and starts it with this release of the rollout after `down`.
    void deploy(ReplicaId id, std::size_t release, std::optional<std::uint64_t> hold,
                Duration down = {});
    /// Restarts the replica with this multiple of the setup's election timeout and lease drift.
    void multiply_timeout(ReplicaId id, int factor);
    /// See Wires::distances.
    void set_distance(ReplicaId id, Duration one_way);
    /// From now on, nothing passes between these two replicas.
    void cut(ReplicaId a, ReplicaId b);
    /// Another program takes the rest of that disk. Without a value, the program frees all.
    void leave_room(ReplicaId id, std::optional<std::uint64_t> bytes);
    /// While a process lacks threads, each of its snapshots fails.
    void set_lacks_threads(ReplicaId id, bool lacks);
    void step_wall_clock(ReplicaId id, Duration by);

    struct Endings {
        std::uint64_t answered = 0, not_done = 0, others = 0;
    };
    /// Counts the outcomes of the last load's calls.
    Endings endings() const;
    /// is_live() and is_ready() need Setup::combines_features.
    bool is_live(ReplicaId id) const;
    bool is_ready(ReplicaId id) const;
    bool has_timer(ReplicaId id) const;

    Time now() const;
    NodeStatus status(ReplicaId id) const;
    /// Returns the leader with the latest term, or id 0 if no replica leads.
    ReplicaId leader() const;
    const std::vector<PriorityTransfer>& priority_transfers() const;
    /// Returns the run's steps and the replicas' events as text.
    const std::string& story() const;

 private:
    struct Parts;
    std::unique_ptr<Parts> parts_;
};

}  // namespace little_raft::node::detail::simulation
