// expect: where the members can change, a Snapshotting machine needs SnapshotData create_snapshot
// The program begins to change its members, and has updated only set_snapshot.
#include "examples/addons/little_raft_exactly_once.hpp"

struct Counter {
    using Transition = int;
    using SnapshotData = std::string;
    int apply_transition(int);
#ifdef FIXED
    std::string create_snapshot(little_raft::Index, little_raft::Term,
                                const little_raft::Membership&);
#else
    std::string create_snapshot(little_raft::Index, little_raft::Term);
#endif
    void set_snapshot(const little_raft::Snapshot<std::string, little_raft::Membership>&);
};

static_assert(sizeof(little_raft::ExactlyOnceMachine<Counter>) > 0);
