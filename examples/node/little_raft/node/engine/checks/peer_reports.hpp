// What replicas tell each other in order to compare their results. This is a format on the wire.
#ifndef LITTLE_RAFT_NODE_PEER_REPORTS_HPP
#define LITTLE_RAFT_NODE_PEER_REPORTS_HPP

#include "../../api/service.hpp"

namespace little_raft::node::detail {

struct AnswerReport {
    std::uint64_t program = 0;  ///< See Service::program.
    Index after = {}, last = {};
    std::uint64_t digest = 0;
};

/// The sender's state at an entry of verify().
struct StateReport {
    std::uint64_t program = 0;
    Index index = {};
    std::optional<StateDigest> digest = {};
    std::string why_not = {};
    bool wants_reply = false;
};

/// The receiver was not connected to the sender when these entries were committed. So nobody waits
/// for its digests at the entries of verify() among them.
struct MissedEntries {
    Index last = {};
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PEER_REPORTS_HPP
