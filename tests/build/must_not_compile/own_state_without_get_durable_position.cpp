// expect: KeepsOwnState needs LogPosition get_durable_position\(\)
// With this member misspelled, everything would be applied twice.
#include "minimal.hpp"

struct Machine : minimal::Machine {
    void register_log_position(auto) {}
#ifdef FIXED
    little_raft::LogPosition get_durable_position();
#endif
};

void use(Machine& machine, minimal::Network<Machine>& network, minimal::Disk& disk) {
    little_raft::Replica replica{{1}, {}, network, machine, disk};
    replica.poll({});
}
