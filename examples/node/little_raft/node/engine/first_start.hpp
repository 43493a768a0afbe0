// Which first starts of a Node need --init.
#ifndef LITTLE_RAFT_NODE_FIRST_START_HPP
#define LITTLE_RAFT_NODE_FIRST_START_HPP

#include "../api/options.hpp"
#include "../cluster/membership/second_cluster.hpp"
#include "../storage/origin.hpp"

namespace little_raft::node::detail {

inline std::vector<std::string> hosts_of(const std::vector<Member>& members) {
    std::vector<std::string> hosts;
    hosts.reserve(members.size());
    for (const Member& member : members) hosts.push_back(to_address(member.address).host);
    return hosts;
}

inline bool has_only_loopback(const std::vector<Member>& members) {
    return are_loopback(hosts_of(members));
}

/// Throws std::invalid_argument if this start needs --init first. The options are checked. Node's
/// constructor calls this before there is a loop, because `look_up` may block.
template <class Disk = PosixDisk, class LookUp = decltype(&look_up_host)>
void require_init_beyond_loopback(const NodeOptions& o, LookUp look_up = look_up_host) {
    if (o.members.empty() || has_data<Disk>(o.directory)) return;
    const std::string how = o.program.empty() ? "call Node::recover" : "run";
    refuse_second_cluster(hosts_of(o.members), o.directory, how + " once with --init and --members",
                          look_up);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_FIRST_START_HPP
