// What a replica's directory says about the origin of the state that a start rebuilds.
#ifndef LITTLE_RAFT_NODE_STATE_HISTORY_HPP
#define LITTLE_RAFT_NODE_STATE_HISTORY_HPP

#include "../codec/shape.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// The state with which a cluster has begun. This is a stored format.
struct FirstState {
    std::uint64_t version = 0;  ///< The node_version_min of the program that had this state.
    DescribedType type = {};    ///< Its defaults are the digests of the state's members.
    std::string bytes = {};     ///< Empty if only the digests are known.
};

/// A program that has run in this directory, and whose state lacks members of the present state.
/// This is a stored format.
struct Predecessor {
    DescribedType command = {}, state = {};
    bool has_timers = false;
    /// It has left the directory with this snapshot, and with the log up to this entry.
    Index snapshot = {};
    LogPosition log_end = {};
};

struct StateHistory {
    /// The state's type in the last program. It is empty if its initial values need not be kept.
    DescribedType previous = {};
    /// What the stored log says, if there is no snapshot.
    std::optional<FirstState> first = {};
    std::vector<Predecessor> predecessors = {};
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_STATE_HISTORY_HPP
