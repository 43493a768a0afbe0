// Adds loads, upgrades and stragglers to the steps that check_node knows.
#include "any_schedule.hpp"

#include "little_raft/node/testing/steps/schedule_run.hpp"
#include "loaded_run.hpp"
#include "straggler.hpp"
#include "upgrade_run.hpp"

namespace little_raft::node::detail::simulation {

inline bool take_any_steps(SimulatedCluster& cluster, const Schedule& schedule) {
    if (!schedule.loads.empty()) return LoadedRun(cluster, schedule).run();
    return take_steps(cluster, schedule, [&](Steps& steps, const Step& step) {
        if (step.kind == Step::straggle)
            StragglerRun(cluster, step).run();
        else if (schedule.setup.rollout)
            UpgradeRun(cluster, steps).take(step);
        else
            steps.take(step);
    });
}

RunResult run_schedule(const Subject& subject, const Schedule& schedule, bool is_verbose) {
    return run_schedule(take_any_steps, subject, schedule, is_verbose);
}

std::string shrink_and_describe(const Subject& subject, const Schedule& schedule,
                                const RunResult& failure, Duration shrink_time) {
    return shrink_and_describe(take_any_steps, subject, schedule, failure, shrink_time);
}

}  // namespace little_raft::node::detail::simulation
