// expect: needs void register_raft_event\(const RaftEvent&\)
// A hook with a wrong type is an error, and not switched off.
#include "minimal.hpp"

struct Network : minimal::Network<minimal::Machine> {
#ifdef FIXED
    void register_raft_event(const little_raft::RaftEvent&);
#else
    void register_raft_event(int);
#endif
};

void use(minimal::Machine& machine, Network& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
    replica.poll({});
}
