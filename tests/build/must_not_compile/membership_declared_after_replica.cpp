// expect: must declare it after get_pending_membership and register_membership
// A cluster that contains its Replica. Only the members for membership must precede the Replica.
#include "minimal.hpp"

using namespace little_raft;

struct Server : minimal::Network<minimal::Machine, Membership> {
    minimal::Machine machine;
#ifndef FIXED
    Replica<Server, minimal::Machine> replica{{1}, {}, *this, machine, no_storage};
#endif
    std::optional<Membership> get_pending_membership();
    void register_membership(const Membership&, MembershipState);
#ifdef FIXED
    Replica<Server, minimal::Machine> replica{{1}, {}, *this, machine, no_storage};
#endif
    std::optional<ReplicaId> get_pending_transfer();
};

void use() {
    Server server;
    server.replica.poll({});
}
