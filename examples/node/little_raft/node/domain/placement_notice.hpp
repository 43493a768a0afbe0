// What a replica tells the others so that they can choose a leader by priority. It is a part of the
// Introduction, and so a format on the wire. See cluster/leadership/leader_placement.hpp.
#ifndef LITTLE_RAFT_NODE_PLACEMENT_NOTICE_HPP
#define LITTLE_RAFT_NODE_PLACEMENT_NOTICE_HPP

#include "little_raft.hpp"

namespace little_raft::node::detail {

inline constexpr std::uint64_t priority_max = 1000;

struct PlacementNotice {
    enum Condition : std::uint8_t {
        unfit,  ///< Its priority does not count.
        busy,   ///< It is healthy, but a snapshot or another job has its state just now.
        ready,
    };
    /// No leader transfers to that replica for its priority until the time is over.
    struct Backoff {
        ReplicaId id;
        Term term;  ///< The term of the decision. A later decision replaces this backoff.
        std::uint64_t seconds_left = 0;

        bool operator==(const Backoff&) const = default;
    };
    /// The notice is a part of the handshake, whose frames are small.
    static constexpr std::size_t backoffs_max = 6;

    std::uint64_t priority = 0;
    Condition condition = unfit;
    ReplicaId chosen = {};  ///< The target of an operator's transfer, ...
    Term chosen_in = {};    ///< ... which this replica began as the leader of this term.
    std::vector<Backoff> backoffs = {};
    /// Counts the sender and the voters that it is connected to. It is 0 if the priority is 0.
    std::uint64_t connected_voters = 0;

    bool operator==(const PlacementNotice&) const = default;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PLACEMENT_NOTICE_HPP
