// expect: StreamsRaftSnapshots needs std::uint64_t get_raft_size\(\) const
// The replica would cut the string itself, and never call these members.
#include "minimal.hpp"

struct Machine : minimal::SnapshotMachine {
#ifndef FIXED
    std::optional<std::string> read_raft_chunk(const std::string&, std::uint64_t, std::uint64_t);
    bool append_raft_chunk(std::string&, const little_raft::InstallSnapshot<std::string>&);
#endif
};

void use(Machine& machine, minimal::Network<Machine>& network) {
    little_raft::Replica replica{{1}, {}, network, machine, little_raft::no_storage};
}
