// expect: to use AllMembers, include <little_raft_all_members.hpp>
// little_raft_answering.hpp alone has no encoding.
#include "examples/addons/little_raft_answering.hpp"
#ifdef FIXED
#include "examples/addons/little_raft_all_members.hpp"
#endif

struct Counter {
    using Transition = int;
    using SnapshotData = little_raft::AllMembers;
    int apply_transition(int);
    int value = 0;
};

static_assert(sizeof(little_raft::AnsweringMachine<Counter>) > 0);
