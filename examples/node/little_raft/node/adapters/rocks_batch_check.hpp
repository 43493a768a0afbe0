// Refuses a write batch that RocksDB would refuse on every replica.
#ifndef LITTLE_RAFT_NODE_ROCKS_BATCH_CHECK_HPP
#define LITTLE_RAFT_NODE_ROCKS_BATCH_CHECK_HPP

#include "../api/command_faults.hpp"
#include "rocks_family.hpp"
#include "rocks_operations.hpp"

namespace little_raft::node::detail {

/// Throws CommandError if the batch is invalid. RocksDB finds an invalid operation only when the
/// batch is in the WAL, and partly applied. It then refuses all further writes.
///
/// The check depends only on options that define the meaning of the data. An operation that fails
/// because of tuning, as DeleteRange does in plain tables, may succeed on other replicas.
inline void require_valid_batch(const rocksdb::WriteBatch& batch, const RocksFamilies& families,
                                std::uint64_t cluster_version) {
    // The adapter's own batch has none; see rocks_batch.hpp.
    if (cluster_version >= version_of_strict_commands && batch.HasSingleDelete())
        throw CommandError(
            "a batch that is copied into write() must use Delete instead of SingleDelete");
    if (!batch.HasDeleteRange() && !batch.HasMerge()) return;
    for (const auto& [kind, id, key, value] : RocksOperationLister::list(batch)) {
        const auto found = families.find(id);
        if (found == families.end()) continue;  // It is left to RocksDB.
        const RocksFamily& family = found->second;
        if (kind == RocksOperation::erase_range &&
            family.handle()->GetComparator()->CompareWithoutTimestamp(key, value) > 0)
            throw CommandError("the end of the range in DeleteRange sorts before its start");
        if (kind == RocksOperation::merge && !family.can_merge())
            throw CommandError("Merge was called for a column family that has no merge operator");
    }
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_BATCH_CHECK_HPP
