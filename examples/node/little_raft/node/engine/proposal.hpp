// What an entry of a Node's log holds. This is a stored format.
#ifndef LITTLE_RAFT_NODE_PROPOSAL_HPP
#define LITTLE_RAFT_NODE_PROPOSAL_HPP

#include "../../../little_raft_node/sessions.hpp"
#include "../codec/codec.hpp"
#include "../util/limits.hpp"

namespace little_raft::node {

struct Batch {
    SharedBytes commands = {};  ///< Written one after the other by Writer::bytes.
    std::string identity = {};  ///< Of the cluster, in its first batch.
};

namespace detail {

/// The cluster versions after the first; see cluster/version_gate.hpp.
inline constexpr std::uint64_t version_of_ordered_batches = 2;
inline constexpr std::uint64_t version_of_huge_structs = 3;
inline constexpr std::uint64_t latest_cluster_version = 3;

struct RaiseClusterVersion {
    std::uint64_t to = 0;
};

/// It applies only after its predecessor in the session was applied or given up.
struct OrderedBatch {
    SharedBytes commands = {};
};

}  // namespace detail

/// Satisfies Transition. The first three fields are as in Sessioned.
struct Proposal {
    ClientId client = {};
    std::uint64_t sequence = 0;
    std::uint64_t first_unanswered = 0;  ///< Earlier batches are answered or given up.
    /// Safety: a new kind is a new alternative, which older programs refuse. They would skip a new
    /// field.
    std::variant<CloseSession, OpenSession, Batch, detail::RaiseClusterVersion,
                 detail::OrderedBatch>
        command = {};

    struct Id {
        ClientId client;
        std::uint64_t sequence;
        std::size_t kind;
        friend bool operator==(const Id&, const Id&) = default;
    };
    Id get_id() const { return {client, sequence, command.index()}; }
    std::uint64_t get_size() const { return commands().size(); }

    /// What a program must understand to apply it.
    std::uint64_t get_cluster_version() const {
        if (const auto* raise = std::get_if<detail::RaiseClusterVersion>(&command))
            return raise->to;
        return is_ordered() ? detail::version_of_ordered_batches : detail::first_cluster_version;
    }

    bool is_ordered() const { return std::holds_alternative<detail::OrderedBatch>(command); }
    /// Empty unless it is a batch.
    std::string_view commands() const {
        if (const auto* ordered = std::get_if<detail::OrderedBatch>(&command))
            return ordered->commands;
        const auto* batch = std::get_if<Batch>(&command);
        return batch ? std::string_view(batch->commands) : std::string_view();
    }
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_PROPOSAL_HPP
