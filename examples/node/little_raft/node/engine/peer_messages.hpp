// What nodes tell each other besides Raft's messages. This is a format on the wire.
#ifndef LITTLE_RAFT_NODE_PEER_MESSAGES_HPP
#define LITTLE_RAFT_NODE_PEER_MESSAGES_HPP

#include "../cluster/outcome.hpp"
#include "../cluster/snapshot_turns.hpp"
#include "calls/answer_exchange.hpp"
#include "checks/peer_reports.hpp"
#include "state/proposal.hpp"

namespace little_raft::node::detail {

struct AdminRequest {
    std::uint64_t number;
    Call::Kind kind;
    Member member;
};
struct AdminReply {
    std::uint64_t number;
    Outcome outcome;
};

/// An operator has asked the sender to raise the version in force, in spite of holds.
struct VersionRelease {
    std::uint64_t version = 0;
};

/// The sender's Service::shape.
struct ShapeNotice {
    std::string shape = {};
    bool wants_reply = false;
};

/// A replica ignores the kinds of later versions.
using PeerMessage = std::variant<Proposal, AdminRequest, AdminReply, AnswerReport, StateReport,
                                 SaveNotice, MissedEntries, AnswerRequest, AnswerReply,
                                 MemberProgram, VersionRelease, ShapeNotice>;
using SendToPeer = std::function<void(ReplicaId, const PeerMessage&)>;

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PEER_MESSAGES_HPP
