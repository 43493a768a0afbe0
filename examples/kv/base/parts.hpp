// The node's log on disk and its connections, with this server's types.
#ifndef KV_PARTS_HPP
#define KV_PARTS_HPP

#include <spdlog/spdlog.h>

#include "address.hpp"
#include "entry.hpp"
#include "little_raft/node/cluster/loop_signals.hpp"
#include "little_raft/node/cluster/snapshots/snapshot_job.hpp"
#include "little_raft/node/cluster/snapshots/streamed_snapshot.hpp"
#include "little_raft/node/storage/storage.hpp"
#include "little_raft/node/transport/transport.hpp"

namespace kv {

using asio::ip::tcp;
using node::DiskError, node::detail::LoopSignals, node::detail::StreamedSnapshot;
using Disk = node::detail::PosixDisk;
using Storage = node::DiskStorage<Command>;
using SnapshotJob = node::detail::SnapshotJob<Disk>;
using Transport = node::Transport<Command, StreamedSnapshot, Membership, Address>;
using ClusterView = Transport::View;
using PeerConnections = Transport::Connections;
using PeerInfo = Transport::PeerInfo;
using TransportOptions = node::TransportOptions<Address>;

inline void log_event(const node::Event& event) {
    using namespace spdlog::level;
    static constexpr level_enum levels[] = {debug, info, warn, err, critical};
    spdlog::log(levels[event.level], "{}", event.text);
}

/// They match those of the last release, so that a cluster can be upgraded one replica at a time.
inline TransportOptions default_transport_options() {
    TransportOptions options{
        .on_event = log_event, .protocol = "little_raft kv 3", .plaintext_handshake = true};
    options.cluster_version_max = latest_version;
    return options;
}

}  // namespace kv

#endif  // KV_PARTS_HPP
