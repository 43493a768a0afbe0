// The simulation behind check_node. Compile either this file, or the three files below, which can
// be compiled in parallel. All of them need C++23.
#include "simulation/clusters.cpp"
#include "simulation/loop.cpp"
#include "simulation/records.cpp"
