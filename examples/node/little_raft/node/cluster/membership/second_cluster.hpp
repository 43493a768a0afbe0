// An empty directory may be a volume that is not mounted. If that happens to all initial members,
// their list would begin a second, empty cluster. So only a cluster that is confined to one host,
// such as a developer's, may begin without --init.
#ifndef LITTLE_RAFT_NODE_SECOND_CLUSTER_HPP
#define LITTLE_RAFT_NODE_SECOND_CLUSTER_HPP

#include <fmt/format.h>

#include <algorithm>

#include "../../transport/resolver.hpp"
#include "../../util/address.hpp"

namespace little_raft::node::detail {

/// Asks no name server, so `localhost` is the only name that counts.
inline bool are_loopback(const std::vector<std::string>& hosts) {
    return std::all_of(hosts.begin(), hosts.end(), [](const std::string& host) {
        return kind_of_host(host) == HostKind::loopback;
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

/// Throws std::invalid_argument unless members on these hosts may begin a cluster in the empty
/// directory. `how` says what to do instead. Call it before there is a loop, because `look_up` may
/// block.
template <class LookUp = decltype(&look_up_host)>
void refuse_second_cluster(const std::vector<std::string>& hosts, const std::string& directory,
                           std::string_view how, LookUp look_up = look_up_host) {
    for (const std::string& host : hosts) {
        const std::vector<std::string> ips =
            kind_of_host(host) == HostKind::name ? look_up(host) : std::vector{host};
        if (ips.empty() || !are_loopback(ips))
            throw std::invalid_argument(fmt::format(
                "there is nothing in '{}': check that its disk is mounted. If this is a new "
                "cluster, first {}, which is required because {} is not a loopback address",
                directory, how, host));
    }
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SECOND_CLUSTER_HPP
