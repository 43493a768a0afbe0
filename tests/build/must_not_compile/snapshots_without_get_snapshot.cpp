// expect: Snapshotting .* get_snapshot\(\) .* if its Storage has no save_raft_snapshot
// Neither the machine nor its storage keeps the snapshot.
#include "minimal.hpp"

struct Machine : minimal::Machine {
    using SnapshotData = int;
#ifdef FIXED
    std::optional<little_raft::Snapshot<int>> get_snapshot();
#endif
    int create_snapshot(little_raft::Index, little_raft::Term);
    void set_snapshot(const little_raft::Snapshot<int>&);
};

struct Disk {
    using Transition = Machine::Transition;
    little_raft::StoredState<Transition> load();
    void save_vote(little_raft::Term, std::optional<little_raft::ReplicaId>);
    void append(little_raft::Index, const std::vector<little_raft::Entry<Transition>>&);
    void compact(little_raft::LogPosition);
    bool sync();
};

void use(Machine& machine, minimal::Network<Machine>& network, Disk& disk) {
    little_raft::Replica replica{{1}, {}, network, machine, disk};
    replica.poll({});
}
