// expect: Snapshot<SnapshotData, Membership> where the members can change
// The machine below Sessions takes the members in create_snapshot, but does not return them.
#include "examples/addons/little_raft_sessions.hpp"
#include "minimal.hpp"

struct Machine : minimal::Machine {
    using SnapshotData = std::string;
    using Snapshot = little_raft::Snapshot<std::string, little_raft::Membership>;
#ifdef FIXED
    std::optional<Snapshot> get_snapshot();
#else
    std::optional<little_raft::Snapshot<std::string>> get_snapshot();
#endif
    std::string create_snapshot(little_raft::Index, little_raft::Term,
                                const little_raft::Membership&);
    void set_snapshot(const Snapshot&);
};

little_raft::Sessions<Machine> machine;
