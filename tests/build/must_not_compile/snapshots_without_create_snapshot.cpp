// expect: a Snapshotting machine needs SnapshotData create_snapshot\(Index, Term\)
// get_snapshot without create_snapshot.
#include "minimal.hpp"

struct Machine : minimal::Machine {
    using SnapshotData = int;
    std::optional<little_raft::Snapshot<int>> get_snapshot();
#ifdef FIXED
    int create_snapshot(little_raft::Index, little_raft::Term);
#endif
    void set_snapshot(const little_raft::Snapshot<int>&);
};

void use(Machine& machine, minimal::Network<Machine>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
    replica.poll({});
}
