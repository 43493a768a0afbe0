// expect: must not save its state by itself
// Sessions would hide these members from the replica, which would apply everything twice.
#include "examples/addons/little_raft_sessions.hpp"
#include "minimal.hpp"

struct Machine : minimal::Machine {
#ifndef FIXED
    little_raft::LogPosition get_durable_position();
    void register_log_position(little_raft::LogPosition);
#endif
};

little_raft::Sessions<Machine> machine;
