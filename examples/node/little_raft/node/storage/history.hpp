// What a stored snapshot and a stored log amount to together.
#ifndef LITTLE_RAFT_NODE_HISTORY_HPP
#define LITTLE_RAFT_NODE_HISTORY_HPP

#include "../codec/messages.hpp"

namespace little_raft::node::detail {

/// Where a replica's data end.
struct History {
    LogPosition last;
    Membership membership;
};

/// Returns the last entry and the membership of an OpenSnapshot, which may be null.
History history_of(const auto& snapshot) {
    if (!snapshot) return {};
    return {snapshot->head().last_included, snapshot->head().membership};
}

/// Follows the log from the end of a snapshot on, and calls `on_transition(transition, position)`
/// for each transition there. It runs in the thread that opens the directory.
template <class T>
History follow_log(History history, const StoredState<T, Membership>& stored,
                   const auto& on_transition) {
    LogPosition at = stored.last_included;
    for (const auto& entry : stored.entries) {
        // Safety: a log that does not hold the snapshot's last entry is of an overruled leader.
        bool continues = at == history.last;
        at = {entry.term, at.index + 1};
        if (!continues) continue;
        history.last = at;
        if (const auto* transition = std::get_if<T>(&entry.command))
            on_transition(*transition, at);
        else
            history.membership = *std::get_if<Membership>(&entry.command);
    }
    return history;
}

template <class T>
History follow_log(History snapshot, const StoredState<T, Membership>& stored) {
    return follow_log(std::move(snapshot), stored, [](const T&, LogPosition) {});
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_HISTORY_HPP
