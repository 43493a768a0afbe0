// What a DiskStorage is told when it opens a directory.
#ifndef LITTLE_RAFT_NODE_STORAGE_OPTIONS_HPP
#define LITTLE_RAFT_NODE_STORAGE_OPTIONS_HPP

#include "../util/logger.hpp"
#include "origin.hpp"
#include "wal.hpp"

namespace little_raft::node {

struct StorageOptions {
    std::string directory;
    ReplicaId id = {};  ///< A directory with another id or another `cluster` is refused.
    std::string cluster = "node";
    detail::Start start = {};
    EventHook on_event = print_event;  ///< Called in the constructor only.
    std::uint64_t segment_bytes = detail::segment_bytes_default;
    bool restores = false;  ///< From its first file on, the directory is an unfinished restore.
    /// A directory that needs a later cluster version is refused.
    std::uint64_t cluster_version_max = detail::first_cluster_version;
    /// It replaces the stored hold, unless the application version is already above it.
    std::uint64_t hold_version = 0;
    /// Opening the directory does not count as the replica's first start, because an offline action
    /// opens it, or because the caller will call record_first_start() itself.
    bool defers_first_start = false;
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_STORAGE_OPTIONS_HPP
