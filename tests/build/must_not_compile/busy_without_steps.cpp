// expect: ReportsRaftStateBusy needs RaftApplyStep apply_transition\(const Transition&\)
// Other machines are told that a batch is committed, and must then apply it whatever happens.
#include "minimal.hpp"

struct Machine : minimal::Machine {
    bool is_raft_state_busy();
#ifdef FIXED
    little_raft::RaftApplyStep apply_transition(const minimal::Add&);
#endif
};

void use(Machine& machine, minimal::Network<Machine>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
}
