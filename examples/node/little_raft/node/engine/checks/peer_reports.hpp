// What replicas tell each other in order to compare their results. This is a format on the wire.
#ifndef LITTLE_RAFT_NODE_PEER_REPORTS_HPP
#define LITTLE_RAFT_NODE_PEER_REPORTS_HPP

#include "../../api/service.hpp"

namespace little_raft::node::detail {

struct AnswerReport {
    std::uint64_t program = 0;  ///< See Service::program.
    Index after = {}, last = {};
    std::uint64_t digest = 0;
    std::uint64_t answer_type = 0;  ///< See Service::answer_type.
};

/// The sender's state at an entry of verify().
struct StateReport {
    std::uint64_t program = 0;
    Index index = {};
    std::optional<StateDigest> digest = {};
    std::string why_not = {};
    bool wants_reply = false;
    std::uint64_t state_type = 0;  ///< See Service::state_type.
};

/// Whether two replicas compute their digests from the same type. Version 0.2.0 names only its
/// whole program.
inline bool are_comparable(std::uint64_t type, std::uint64_t other_type, bool is_same_program) {
    return type != 0 && other_type != 0 ? type == other_type : is_same_program;
}

/// The receiver was not connected to the sender when these entries were committed. So nobody waits
/// for its digests at the entries of verify() among them.
struct MissedEntries {
    Index last = {};
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PEER_REPORTS_HPP
