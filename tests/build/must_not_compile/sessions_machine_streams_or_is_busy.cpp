// errors: 2
// expect: must keep its snapshots in memory
// expect: must not hand its state to a worker
// Sessions would hide these members from the replica.
#include "examples/addons/little_raft_sessions.hpp"
#include "minimal.hpp"

struct Streaming : minimal::SnapshotMachine {
#ifndef FIXED
    std::optional<std::string> read_raft_chunk(const std::string&, std::uint64_t, std::uint64_t);
#endif
};

struct Busy : minimal::Machine {
#ifndef FIXED
    bool is_raft_state_busy();
#endif
};

little_raft::Sessions<Streaming> streaming;
little_raft::Sessions<Busy> busy;
