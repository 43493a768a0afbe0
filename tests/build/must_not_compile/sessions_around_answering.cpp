// expect: use ExactlyOnceMachine<M> from <little_raft_exactly_once.hpp>
// The two wrappers do not nest, and a third one does the work of both.
#include "examples/addons/little_raft_exactly_once.hpp"

struct Counter {
    using Transition = int;
    int apply_transition(int amount);
};

void use() {
#ifdef FIXED
    little_raft::ExactlyOnceMachine<Counter> machine;
#else
    little_raft::Sessions<little_raft::AnsweringMachine<Counter>> machine;
#endif
    static_cast<void>(machine);
}
