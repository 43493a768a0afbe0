// expect: a Transition needs a copy constructor and a copy assignment
// The log copies transitions in many places, and none of them may add an error.
#include <memory>

#include "minimal.hpp"

struct Put {
#ifdef FIXED
    std::shared_ptr<int> value;
#else
    std::unique_ptr<int> value;
#endif
    std::uint64_t get_id() const { return 0; }
};

struct Machine {
    using Transition = Put;
    void register_transition_state(std::uint64_t, little_raft::TransitionState);
    void apply_transition(const Put&);
    std::vector<Put> get_pending_transitions();
};

void use(Machine& machine, minimal::Network<Machine>& network, little_raft::Notifier& notifier) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
    replica.poll({});
    replica.start(notifier);
}
