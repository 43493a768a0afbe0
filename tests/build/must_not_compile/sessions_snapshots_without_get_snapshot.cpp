// expect: Snapshotting .* get_snapshot\(\) .* if its Storage has no save_raft_snapshot
// Sessions must not hide that neither its machine nor the storage keeps the snapshot.
#include "examples/addons/little_raft_sessions.hpp"
#include "minimal.hpp"

struct Machine : minimal::Machine {
    using SnapshotData = std::string;
#ifdef FIXED
    std::optional<little_raft::Snapshot<std::string>> get_snapshot();
#endif
    std::string create_snapshot(little_raft::Index, little_raft::Term);
    void set_snapshot(const little_raft::Snapshot<std::string>&);
};
using Wrapped = little_raft::Sessions<Machine>;

struct Disk {
    using Transition = Wrapped::Transition;
    little_raft::StoredState<Transition> load();
    void save_vote(little_raft::Term, std::optional<little_raft::ReplicaId>);
    void append(little_raft::Index, const std::vector<little_raft::Entry<Transition>>&);
    void compact(little_raft::LogPosition);
    bool sync();
};

void use(Wrapped& machine, minimal::Network<Wrapped>& network, Disk& disk) {
    little_raft::Replica replica{{1}, {}, network, machine, disk};
    replica.poll({});
}
