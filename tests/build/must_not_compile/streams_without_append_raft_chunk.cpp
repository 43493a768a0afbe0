// expect: StreamsRaftSnapshots needs bool append_raft_chunk\(SnapshotData&, const Install
// With this member misspelled, a follower would take a handle for the whole snapshot.
#include "minimal.hpp"

struct File {
    std::uint64_t get_raft_size() const;
};

struct Machine : minimal::Machine {
    using SnapshotData = File;
    File create_snapshot(little_raft::Index, little_raft::Term);
    std::optional<little_raft::Snapshot<File>> get_snapshot();
    void set_snapshot(const little_raft::Snapshot<File>&);
    std::optional<File> read_raft_chunk(const File&, auto, auto) { return {}; }
#ifdef FIXED
    bool append_raft_chunk(File&, const auto&) { return true; }
#endif
};

void use(Machine& machine, minimal::Network<Machine>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
}
