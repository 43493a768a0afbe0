// The part of ../simulation.cpp that compiles simulated clusters and their laws.
#include "../../little_raft/node/testing/idleness_impl.hpp"
#include "../../little_raft/node/testing/scenario_impl.hpp"
#include "../../little_raft/node/testing/scripted_cluster_impl.hpp"
#include "../../little_raft/node/testing/search_impl.hpp"
