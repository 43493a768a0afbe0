// expect: must apply a transition in one call
// Sessions would take the first step's result for the answer, and never apply the rest.
#include "examples/addons/little_raft_sessions.hpp"
#include "minimal.hpp"

struct Machine : minimal::Machine {
#ifndef FIXED
    little_raft::RaftApplyStep apply_transition(const Transition&);
#endif
};

little_raft::Sessions<Machine> machine;
