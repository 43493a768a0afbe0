// What all parts of the server work with.
#ifndef KV_CONTEXT_HPP
#define KV_CONTEXT_HPP

#include "../net/figures.hpp"
#include "../net/options.hpp"

namespace kv {

/// The server owns this context, which outlives the parts that refer to it.
struct ServerContext {
    const ServerOptions& options;
    ReplicaId id;
    ClusterView& view;
    PeerConnections& peers;
    const PeerInfo& peer_info;
    Machine& machine;
    Storage& storage;
    const little_raft::Status& status;
    std::function<Time()> now;
    /// See node::detail::Vitals, also for the next.
    std::function<std::optional<std::chrono::system_clock::time_point>()> time_to_stamp;
    const node::detail::CommandRoom& disk_room;
    std::function<bool()> is_left_out;  ///< See node::detail::Bootstrap.
    ServerFigures figures = {};
    bool needs_poll = false;  ///< The replica has new work, so the loop must not sleep.

    bool is_leader() const { return view.leader() == id; }
};

}  // namespace kv

#endif  // KV_CONTEXT_HPP
