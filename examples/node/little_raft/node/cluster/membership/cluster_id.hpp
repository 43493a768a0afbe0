// What tells a cluster from every other one, whatever its name.
#ifndef LITTLE_RAFT_NODE_CLUSTER_ID_HPP
#define LITTLE_RAFT_NODE_CLUSTER_ID_HPP

#include "../../transport/handshake.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// The first leader proposes it through the log, in a new cluster before any client's write. It is
/// that of the bootstrap marks, or random if there are none, as in imported data of kv_server
/// 0.1.0a. The first one in the log counts, so the leader need not wait for absent members.
///
/// Imported data may come from a replica that skipped the identity in its log. If that replica
/// leads, it proposes what the others say, so that there is never a second one.
///
/// Ask whenever the leader changes, and in each turn of the loop. Nothing: none is due.
template <class Host = SystemHost>
std::optional<std::string> identity_to_propose(ReplicaId id, const auto& transport,
                                               const auto& storage) {
    if (!storage.identity().empty() || transport.leader() != id) return std::nullopt;
    for (const auto& peer : transport.peers())
        if (!peer.said.identity.empty()) return peer.said.identity;
    if (const std::string& marked = transport.introduction().mark.identity; !marked.empty())
        return marked;
    return Host::random_bytes(identity_size);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CLUSTER_ID_HPP
