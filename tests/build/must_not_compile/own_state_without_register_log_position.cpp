// expect: KeepsOwnState needs void register_log_position\(LogPosition\)
// A machine that says how far it is, and is never told.
#include "minimal.hpp"

struct Machine : minimal::Machine {
    little_raft::LogPosition get_durable_position();
#ifdef FIXED
    void register_log_position(little_raft::LogPosition);
#endif
};

void use(Machine& machine, minimal::Network<Machine>& network, minimal::Disk& disk) {
    little_raft::Replica replica{{1}, {}, network, machine, disk};
    replica.poll({});
}
