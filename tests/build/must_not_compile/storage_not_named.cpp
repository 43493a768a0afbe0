// errors: any
// expect: Pass a Storage, or no_storage
#include "minimal.hpp"

void use(minimal::Machine& machine, minimal::Network<minimal::Machine>& network) {
#ifdef FIXED
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
#else
    little_raft::Replica replica{{1}, {}, network, machine};
#endif
}
