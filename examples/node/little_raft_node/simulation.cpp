// With LITTLE_RAFT_NODE_TESTING_COMPILED, the simulation is compiled here, once.
#include "../little_raft/node/testing/idleness_impl.hpp"
#include "../little_raft/node/testing/record_files_impl.hpp"
#include "../little_raft/node/testing/scenario_impl.hpp"
#include "../little_raft/node/testing/scripted_cluster_impl.hpp"
#include "../little_raft/node/testing/search_impl.hpp"
