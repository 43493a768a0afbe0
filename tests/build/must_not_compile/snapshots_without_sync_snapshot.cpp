// expect: needs std::optional<std::uint64_t> sync_snapshot\(\)
// A snapshot that is begun, and of which nobody says when it is durable.
#include "minimal.hpp"

struct Machine : minimal::SnapshotMachine {
    void create_snapshot(little_raft::Index, little_raft::Term);
#ifdef FIXED
    std::optional<std::uint64_t> sync_snapshot();
#endif
};

void use(Machine& machine, minimal::Network<Machine>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
    replica.poll({});
}
