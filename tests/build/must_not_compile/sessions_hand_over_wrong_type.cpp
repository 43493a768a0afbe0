// expect: Sessionable machine needs std::vector<Sessioned<Transition>> get_pending_transitions
// What is handed over is neither a transition nor one of a session.
#include "examples/addons/little_raft_sessions.hpp"
#include "minimal.hpp"

struct Machine : minimal::Machine {
#ifdef FIXED
    std::vector<little_raft::Sessioned<minimal::Add>> get_pending_transitions();
#else
    std::vector<little_raft::Sessioned<int>> get_pending_transitions();
#endif
};

void use(little_raft::Sessions<Machine>& machine,
         minimal::Network<little_raft::Sessions<Machine>>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
}
