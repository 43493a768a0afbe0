// A simulated cluster that a test takes through steps of its own choice. scripted_cluster_impl.hpp
// defines it, so that the test need not compile the node.
#ifndef LITTLE_RAFT_NODE_SCRIPTED_CLUSTER_HPP
#define LITTLE_RAFT_NODE_SCRIPTED_CLUSTER_HPP

#include "placement_log.hpp"
#include "scenario.hpp"

namespace little_raft::node::detail::simulation {

class ScriptedCluster {
 public:
    virtual ~ScriptedCluster() = default;

    /// These two throw std::runtime_error when a law is broken.
    virtual void run_for(Duration time) = 0;
    virtual bool run_until(const std::function<bool()>& holds, Duration at_most) = 0;

    /// The step's wait is ignored.
    virtual void take(const Step& step) = 0;
    virtual void begin_load(const Load& load) = 0;
    /// Asks the leader. A replica with the next id is started first.
    virtual void add(ReplicaId id, bool as_learner) = 0;
    virtual void transfer(ReplicaId to) = 0;
    /// See Wires::distances.
    virtual void set_distance(ReplicaId id, Duration one_way) = 0;
    /// From now on, nothing passes between these two replicas.
    virtual void cut(ReplicaId a, ReplicaId b) = 0;

    virtual Time now() const = 0;
    /// Of the latest term. Id 0: none.
    virtual ReplicaId leader() const = 0;
    virtual const std::vector<PriorityTransfer>& priority_transfers() const = 0;
    /// With the replicas' events.
    virtual const std::string& story() const = 0;
};

LITTLE_RAFT_NODE_TESTING_INLINE std::unique_ptr<ScriptedCluster> make_scripted_cluster(
    const Setup& setup, std::uint64_t seed);

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SCRIPTED_CLUSTER_HPP
