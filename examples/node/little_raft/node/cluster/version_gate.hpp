// When a cluster may begin to use new kinds of entries and snapshots.
//
// Each set of kinds is a cluster version, and each replica announces the highest that its program
// understands. Once all members have announced a higher one than is in force, the leader proposes
// an entry that raises it. New kinds are used only after that entry is applied.
//
// Safety: a program that does not know the entry cannot decode it, so it never acknowledges it. A
// replica that gets the entry, or a later snapshot, first records the version in its directory.
// From then on an older program cannot open that directory, and is refused at the handshake.
#ifndef LITTLE_RAFT_NODE_VERSION_GATE_HPP
#define LITTLE_RAFT_NODE_VERSION_GATE_HPP

#include <algorithm>
#include <cstdint>
#include <optional>

namespace little_raft::node::detail {

/// Ask on the leader. Nothing: none is due.
std::optional<std::uint64_t> cluster_version_to_propose(std::uint64_t in_force, const auto& view,
                                                        const auto& peers) {
    std::uint64_t agreed = peers.introduction().version_max;
    for (const auto& [id, address] : view.members()) {
        if (agreed <= in_force) break;
        agreed = std::min(agreed, peers.cluster_version_of(id));
    }
    return agreed > in_force ? std::optional(agreed) : std::nullopt;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_VERSION_GATE_HPP
