// With LITTLE_RAFT_NODE_TESTING_COMPILED, the simulation is compiled once. Compile either this
// file, or the three files below, which can be compiled in parallel.
#include "simulation/clusters.cpp"
#include "simulation/loop.cpp"
#include "simulation/records.cpp"
