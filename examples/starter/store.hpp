// A replicated map with snapshots. Replace it with your own state machine.
#pragma once

#include <little_raft.hpp>
#include <map>
#include <utility>
#include <vector>

struct Put {
    std::uint64_t id = 0;  // Must be unique across replicas and restarts.
    int key = 0, value = 0;
    std::uint64_t get_id() const { return id; }
};

struct Store {
    using Transition = Put;
    using SnapshotData = std::map<int, int>;

    void apply_transition(const Put& put) { values[put.key] = put.value; }
    std::vector<Put> get_pending_transitions() { return std::exchange(pending, {}); }
    void register_transition_state(std::uint64_t, little_raft::TransitionState) {}

    SnapshotData create_snapshot(little_raft::Index, little_raft::Term) { return values; }
    void set_snapshot(const little_raft::Snapshot<SnapshotData>& snapshot) {
        values = snapshot.data;
    }

    std::map<int, int> values;  // the replicated state
    std::vector<Put> pending;   // what the leader will replicate
};

static_assert(little_raft::InMemoryRaftProfile<Store>);  // finds a missing or misspelled member
