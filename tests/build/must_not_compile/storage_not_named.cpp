// expect: pass a Storage after the machine, or little_raft::no_storage
// errors: any
// The message also gets through emplace.
#include "minimal.hpp"

void use(minimal::Machine& machine, minimal::Network<minimal::Machine>& network) {
    std::optional<little_raft::Replica<minimal::Network<minimal::Machine>, minimal::Machine>>
        replica;
    const std::vector<little_raft::ReplicaId> peers;
#ifdef FIXED
    replica.emplace(little_raft::ReplicaId{1}, peers, network, machine, little_raft::no_storage);
#else
    replica.emplace(little_raft::ReplicaId{1}, peers, network, machine);
#endif
}
