// The functions of testing/steps/schedule_run.hpp for all kinds of schedules, including the kinds
// that check_node leaves out. any_schedule.cpp defines them.
#pragma once

#include "little_raft/node/testing/checks.hpp"
#include "little_raft/node/testing/schedules/run_result.hpp"

namespace little_raft::node::detail::simulation {

RunResult run_schedule(const Subject& subject, const Schedule& schedule, bool is_verbose = false);

std::string shrink_and_describe(const Subject& subject, const Schedule& schedule,
                                const RunResult& failure, Duration shrink_time);

}  // namespace little_raft::node::detail::simulation
