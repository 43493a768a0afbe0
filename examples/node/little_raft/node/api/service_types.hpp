// What a Node's calls for leader work, retries and comparisons take and return.
#ifndef LITTLE_RAFT_NODE_SERVICE_TYPES_HPP
#define LITTLE_RAFT_NODE_SERVICE_TYPES_HPP

#include <optional>
#include <string>
#include <vector>

#include "little_raft.hpp"

namespace little_raft {

/// One replica's time as the leader, and a fencing token: within a cluster, a later leader has a
/// higher term. A recovery begins another cluster, in which terms may repeat.
struct NodeLeadership {
    /// The term in which the replica leads.
    Term term = {};
    std::string cluster = {};  ///< The cluster's identity, in hex.

    /// Compares all fields.
    friend bool operator==(const NodeLeadership&, const NodeLeadership&) = default;
};

/// The conditions and the timeout of one command.
struct NodeSubmitOptions {
    /// An idempotency key of at most 255 bytes, or empty for no key. A later command with the same
    /// key, on any replica, is not applied. It gets the first command's answer if it is the same
    /// command, and is otherwise refused with the reason key_reused.
    std::string key = {};
    /// The command is refused unless that leader puts it into the log. An empty value means no
    /// condition, so use only_while_leading instead of an unchecked Node::leadership().
    std::optional<NodeLeadership> in_term = {};
    std::optional<Duration> timeout = {};  ///< If it is empty, NodeOptions::timeout applies.
    /// The command is not done while a lower version of the machine is in force.
    std::uint64_t needs_version = 0;
    /// The command makes the state smaller. So it is still accepted when the disks are nearly full.
    bool frees_room = false;
    /// Above 0, `key` names a client that has one command under way at a time, and this numbers
    /// its commands from 1 on. Only a retry with the client's last number gets the first answer. A
    /// higher number is applied, and a lower one fails with `unknown` and the reason old_sequence.
    /// The reason forgotten_client is `unknown` too, so the client may then send its command under
    /// a new key only if no earlier attempt can have been applied.
    std::uint64_t sequence = 0;
    /// The command is refused unless this replica leads now, and puts the command into the log in
    /// the same term. The reason of that refusal is term_is_over. With a key, the refusal needs a
    /// majority, because a retry gets its first answer instead.
    bool only_while_leading = false;
    /// Identifies the client's request, for example by its body. A command with a used key also
    /// counts as a retry if it has the same fingerprint. Set it if you add a time or a random value
    /// to each attempt, or if a custom encoding in the command can give other bytes for an equal
    /// value. Also set it if a field's default differs between replicas or releases.
    std::optional<std::string> fingerprint = {};
};

/// This replica and another replica have applied the same commands with different results.
struct NodeDivergence {
    /// The replica whose results differ.
    ReplicaId other = {};
    /// The difference showed at this command or later; see NodeApplyContext::number.
    std::uint64_t first_command = 0;
    std::uint64_t last_command = 0;  ///< The difference had arisen by this command.
    bool of_state = false;           ///< Found by verify(), not in the answers.
};

/// How the members' states compare with that of the replica which was asked.
struct NodeVerification {
    /// A member that was not compared.
    struct Skipped {
        /// The member's id.
        ReplicaId id = {};
        /// Why it was not compared, for people.
        std::string reason = {};
    };

    Index index = {};                  ///< The states were compared at this entry of the log.
    std::vector<ReplicaId> same = {};  ///< The members with this replica's state, and itself.

    /// The members whose state differs.
    std::vector<ReplicaId> different = {};
    /// The members whose state could not be compared.
    std::vector<Skipped> not_compared = {};
    bool is_partial = false;  ///< Fields with the user's own encoding were left out.

    /// Whether every member was compared, and has the same state.
    bool all_agree() const { return different.empty() && not_compared.empty(); }
};

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SERVICE_TYPES_HPP
