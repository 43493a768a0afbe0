// expect: needs void register_raft_position\(LogPosition\)
// The machine below Sessions takes an index for a position.
#include "examples/addons/little_raft_sessions.hpp"
#include "minimal.hpp"

struct Positioned : minimal::Machine {
#ifdef FIXED
    void register_raft_position(little_raft::LogPosition);
#else
    void register_raft_position(little_raft::Index);
#endif
};

using Machine = little_raft::Sessions<Positioned>;

void use(Machine& machine, minimal::Network<Machine>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
    replica.poll({});
}
