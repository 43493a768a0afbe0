// expect: KeepsOwnState needs a Storage
// A machine on disk beside a log in memory.
#include "minimal.hpp"

struct Machine : minimal::Machine {
#ifndef FIXED
    little_raft::LogPosition get_durable_position();
    void register_log_position(little_raft::LogPosition);
#endif
};

void use(Machine& machine, minimal::Network<Machine>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
    replica.poll({});
}
