// expect: inside an ExactlyOnceMachine must not have get_snapshot
// A snapshot that the machine saves by itself would lack the sessions.
#include "examples/addons/little_raft_exactly_once.hpp"

struct Counter {
    using Transition = int;
    using SnapshotData = std::string;
    int apply_transition(int amount);
    std::string create_snapshot(little_raft::Index, little_raft::Term);
    void set_snapshot(const little_raft::Snapshot<std::string>&);
#ifndef FIXED
    std::optional<little_raft::Snapshot<std::string>> get_snapshot();
#endif
};

static_assert(sizeof(little_raft::ExactlyOnceMachine<Counter>) > 0);
