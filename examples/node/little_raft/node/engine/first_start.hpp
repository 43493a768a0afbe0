// An empty directory may be a volume that is not mounted. If that happens to all initial members,
// --members would begin a second, empty cluster. So only a cluster that is confined to one host,
// such as a developer's, may begin without --init.
#ifndef LITTLE_RAFT_NODE_FIRST_START_HPP
#define LITTLE_RAFT_NODE_FIRST_START_HPP

#include "../api/options.hpp"
#include "../storage/origin.hpp"
#include "../transport/resolver.hpp"

namespace little_raft::node::detail {

/// Asks no name server, so `localhost` is the only name that counts.
inline bool has_only_loopback(const std::vector<Member>& members) {
    return std::all_of(members.begin(), members.end(), [](const Member& member) {
        return kind_of_host(to_address(member.address).host) == HostKind::loopback;
    });
}

/// Returns the IP addresses of a name, or none if the lookup fails. It waits for name servers.
inline std::vector<std::string> look_up_host(const std::string& name) {
    std::error_code ignored;
    std::vector<std::string> found;
    for (const tcp::endpoint& endpoint : Resolver::look_up(name, 0, ignored))
        found.push_back(endpoint.address().to_string());
    return found;
}

/// Throws std::invalid_argument if this start needs --init first. The options are checked. Node's
/// constructor calls this before there is a loop, because `look_up` may block.
template <class Disk = PosixDisk, class LookUp = decltype(&look_up_host)>
void require_init_beyond_loopback(const NodeOptions& o, LookUp look_up = look_up_host) {
    if (o.members.empty() || has_data<Disk>(o.directory)) return;
    const auto is_loopback = [](const std::string& ip) {
        return kind_of_host(ip) == HostKind::loopback;
    };
    for (const Member& member : o.members) {
        const std::string host = to_address(member.address).host;
        const std::vector<std::string> ips =
            kind_of_host(host) == HostKind::name ? look_up(host) : std::vector{host};
        require(!ips.empty() && std::all_of(ips.begin(), ips.end(), is_loopback),
                fmt::format("there is nothing in '{}': check that its disk is mounted. If this is "
                            "a new cluster, first {} once with --init and --members, which is "
                            "required because {} is not a loopback address",
                            o.directory, o.program.empty() ? "call Node::recover" : "run", host));
    }
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_FIRST_START_HPP
