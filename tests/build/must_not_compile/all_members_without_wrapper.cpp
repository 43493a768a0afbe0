// expect: whose SnapshotData is AllMembers must be inside an AnsweringMachine
// A bare state machine has members that are local, such as its pending transitions.
#include "examples/addons/little_raft_all_members.hpp"
#include "minimal.hpp"

#ifdef FIXED
using Machine = minimal::SnapshotMachine;
#else
struct Machine : minimal::Machine {
    using SnapshotData = little_raft::AllMembers;
};
#endif

static_assert(little_raft::HasRaftCapability<little_raft::RaftCapability::snapshots, Machine>);
