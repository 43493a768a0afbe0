// expect: to tell a retry from a different transition
// Without a way to compare transitions, a reused sequence number would return another's answer.
#include "examples/addons/little_raft_exactly_once.hpp"

struct Add {
    Add() {}
    int amount = 0;
#ifdef FIXED
    int get_raft_identity() const { return amount; }
#endif
};

struct Counter {
    using Transition = Add;
    int apply_transition(const Add&);
};

void use(little_raft::ExactlyOnceMachine<Counter>& machine) { machine.apply_transition({}); }
