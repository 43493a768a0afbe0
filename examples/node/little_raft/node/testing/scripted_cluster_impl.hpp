// A ScriptedCluster whose machines count their commands.
#ifndef LITTLE_RAFT_NODE_SCRIPTED_CLUSTER_IMPL_HPP
#define LITTLE_RAFT_NODE_SCRIPTED_CLUSTER_IMPL_HPP

#include "scripted_cluster.hpp"
#include "steady_clients.hpp"
#include "steps.hpp"
#include "typed_subject.hpp"

namespace little_raft::node::detail::simulation {

class ScriptedCounters final : public ScriptedCluster {
 public:
    ScriptedCounters(const Setup& setup, std::uint64_t seed)
        : cluster_(subject_, {seed, setup, {}}, /*is_verbose=*/true) {}

    void run_for(Duration time) override {
        run_until([] { return false; }, time);
    }
    bool run_until(const std::function<bool()>& holds, Duration at_most) override {
        const bool has_held = cluster_.run_until(holds, at_most);
        if (world_.verdict.has_failed())
            throw std::runtime_error(fmt::format("This does not hold: {} ({}).\n{}",
                                                 world_.verdict.law(), world_.verdict.detail(),
                                                 world_.story));
        return has_held;
    }

    void take(const Step& step) override { steps_.take(step); }
    void begin_load(const Load& load) override { loads_.emplace_back(cluster_, load); }
    void add(ReplicaId id, bool as_learner) override {
        if (id == cluster_.next_id()) cluster_.initialize(cluster_.add_computer());
        cluster_.clients.administer(cluster_.find(0), Call::add,
                                    {id, Computer::address_of(id), as_learner}, 60s);
    }
    void transfer(ReplicaId to) override {
        cluster_.clients.administer(cluster_.find(0), Call::transfer, {to}, 10s);
    }
    void set_distance(ReplicaId id, Duration one_way) override {
        world_.wires.distances[testing::as_size(id.value)] = one_way;
    }
    void cut(ReplicaId a, ReplicaId b) override {
        world_.wires.blocked.emplace(testing::as_size(a.value), testing::as_size(b.value));
        world_.wires.blocked.emplace(testing::as_size(b.value), testing::as_size(a.value));
    }

    Time now() const override { return world_.scheduler.now(); }
    ReplicaId leader() const override {
        std::pair<Term, ReplicaId> latest;
        for (const Computer& computer : cluster_.computers)
            if (const Status raft = computer.status().raft;
                computer.run() && raft.role == Role::leader)
                latest = std::max(latest, {raft.term, raft.id});
        return latest.second;
    }
    const std::vector<PriorityTransfer>& priority_transfers() const override {
        return world_.placement.transfers;
    }
    const std::string& story() const override { return world_.story; }

 private:
    struct Counter {
        using Command = bool;
        void apply(bool) { ++count; }
        std::uint64_t count = 0;
    };

    const Subject subject_ = make_subject<Counter>([](Random&) { return true; },
                                                   [] { return std::make_shared<Counter>(); });
    SimulatedCluster cluster_;
    World& world_ = cluster_.world;
    Steps steps_{cluster_};
    std::deque<SteadyClients> loads_;
};

// NOLINTBEGIN(misc-definitions-in-headers): it is inline, or simulation.cpp alone includes it.
LITTLE_RAFT_NODE_TESTING_INLINE std::unique_ptr<ScriptedCluster> make_scripted_cluster(
    const Setup& setup, std::uint64_t seed) {
    return std::make_unique<ScriptedCounters>(setup, seed);
}
// NOLINTEND(misc-definitions-in-headers)

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SCRIPTED_CLUSTER_IMPL_HPP
