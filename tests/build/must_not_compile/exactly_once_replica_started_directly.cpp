// expect: call machine.poll\(replica, now\) or machine.start\(replica\)
// The replica's own start would never end a call that is overdue.
#include "examples/addons/little_raft_exactly_once.hpp"
#include "minimal.hpp"

struct Counter {
    using Transition = int;
    int apply_transition(int amount);
};
using Machine = little_raft::ExactlyOnceMachine<Counter>;

void use(Machine& machine, minimal::Network<Machine>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
#ifdef FIXED
    machine.start(replica);
#else
    little_raft::Notifier notifier;
    replica.start(notifier);
#endif
}
