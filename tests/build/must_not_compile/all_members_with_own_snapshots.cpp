// expect: whose SnapshotData is AllMembers must not have create_snapshot
// The wrapper would ignore the machine's own function.
#include "examples/addons/little_raft_exactly_once.hpp"

struct Counter {
    using Transition = int;
    using SnapshotData = little_raft::AllMembers;
    int apply_transition(int);
#ifndef FIXED
    std::string create_snapshot(little_raft::Index, little_raft::Term);
#endif
    int value = 0;
};

static_assert(sizeof(little_raft::ExactlyOnceMachine<Counter>) > 0);
