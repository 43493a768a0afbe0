// The part of ../simulation.cpp that compiles record_node and check_node_upgrade.
#include "../../little_raft/node/testing/record_files_impl.hpp"
