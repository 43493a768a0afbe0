// What tells a cluster from every other one, whatever its name.
#ifndef LITTLE_RAFT_NODE_CLUSTER_ID_HPP
#define LITTLE_RAFT_NODE_CLUSTER_ID_HPP

#include "../transport/handshake.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// The first leader proposes it through the log, in a new cluster before any client's write. It is
/// that of the bootstrap marks, or random if those have none. Logs of kv_server 0.1.0a have no
/// identity. There a leader waits until every member is connected and knows of identities, since
/// from then on that version is refused.
///
/// A replica that went back to 0.1.0a at that very moment may have skipped the one in the log. If
/// it leads later, it proposes what the others say, so that there is never a second one.
///
/// Ask whenever the leader changes, and in each turn of the loop. Nothing: none is due.
template <class Host = SystemHost>
std::optional<std::string> identity_to_propose(ReplicaId id, const auto& transport,
                                               const auto& storage) {
    if (!storage.identity().empty() || transport.leader() != id) return std::nullopt;
    // The first start is possible only where all know of identities.
    if (!storage.is_marked() && !transport.all_know_identities()) return std::nullopt;
    for (const auto& peer : transport.peers())
        if (peer.said && !peer.said->identity.empty()) return peer.said->identity;
    if (const std::string& marked = transport.introduction().mark.identity; !marked.empty())
        return marked;
    return Host::random_bytes(identity_size);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CLUSTER_ID_HPP
