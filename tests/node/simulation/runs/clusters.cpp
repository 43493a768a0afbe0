// Our own builds compile this file instead of the shipped clusters.cpp. A separate unit for these
// runs would compile the simulated cluster and its laws a second time.
#include "little_raft_node/simulation/clusters.cpp"

#include "any_schedule.cpp"
#include "idleness.cpp"
#include "scenario.cpp"
#include "scripted_cluster.cpp"
