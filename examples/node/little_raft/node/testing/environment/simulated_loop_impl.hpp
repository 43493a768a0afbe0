// Instantiates the node's code for the simulated environment.
#ifndef LITTLE_RAFT_NODE_SIMULATED_LOOP_IMPL_HPP
#define LITTLE_RAFT_NODE_SIMULATED_LOOP_IMPL_HPP

#include "../../engine/admin/offline.hpp"
#include "../../engine/loop.hpp"
#include "simulated_loop.hpp"
#include "simulated_network.hpp"

namespace little_raft::node::detail::simulation {

struct SimulatedLoop::Parts {
    Parts(const NodeOptions& options, Service service, std::function<void()> on_end)
        : loop(context, checked(options), std::move(service), std::move(on_end)) {}

    SimulatedExecutor context;
    BasicLoop<SimulatedEnvironment> loop;
};

// NOLINTBEGIN(misc-definitions-in-headers): they are inline, or only one source file includes them.
LITTLE_RAFT_NODE_TESTING_INLINE SimulatedLoop::SimulatedLoop(const NodeOptions& options,
                                                             Service service,
                                                             std::function<void()> on_end)
    : parts_(std::make_unique<Parts>(options, std::move(service), std::move(on_end))) {}
LITTLE_RAFT_NODE_TESTING_INLINE SimulatedLoop::~SimulatedLoop() = default;

LITTLE_RAFT_NODE_TESTING_INLINE void SimulatedLoop::ask(Call&& call) {
    parts_->loop.ask(std::move(call));
}
LITTLE_RAFT_NODE_TESTING_INLINE NodeStatus SimulatedLoop::status() { return parts_->loop.status(); }
LITTLE_RAFT_NODE_TESTING_INLINE const Status& SimulatedLoop::raft_status() const {
    return parts_->loop.raft_status();
}
LITTLE_RAFT_NODE_TESTING_INLINE void SimulatedLoop::report_to(Monitor& monitor) {
    parts_->loop.report_to(monitor);
}
LITTLE_RAFT_NODE_TESTING_INLINE const ReplicatedState& SimulatedLoop::replicated_state() const {
    return parts_->loop.replicated_state();
}
LITTLE_RAFT_NODE_TESTING_INLINE const std::vector<Proposal::Id>& SimulatedLoop::proposals_in_log()
    const {
    return parts_->loop.proposals_in_log();
}
LITTLE_RAFT_NODE_TESTING_INLINE const KeptLog<SimulatedDisk>& SimulatedLoop::kept_log() const {
    return parts_->loop.kept_log();
}
LITTLE_RAFT_NODE_TESTING_INLINE void SimulatedLoop::end(const std::string& fault) {
    parts_->loop.end(fault);
}
LITTLE_RAFT_NODE_TESTING_INLINE void SimulatedLoop::hand_over_and_end() {
    parts_->loop.hand_over_and_end();
}

LITTLE_RAFT_NODE_TESTING_INLINE std::pair<bool, std::string> run_simulated_offline(
    const NodeOptions& options, const Service& service) {
    OfflineResult result = run_offline<SimulatedEnvironment>(options, service);
    return {!result.found_damage, std::move(result.text)};
}
LITTLE_RAFT_NODE_TESTING_INLINE std::string run_simulated_import(
    const NodeOptions& options, const Service& service, const std::function<void()>& fill) {
    return import_data<SimulatedEnvironment>(options, service, fill);
}
// NOLINTEND(misc-definitions-in-headers)

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_SIMULATED_LOOP_IMPL_HPP
