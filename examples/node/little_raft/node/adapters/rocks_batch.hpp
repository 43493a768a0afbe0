// The write batch that NodeRocksDb passes to the user's function. It replaces two operations with
// equivalents that are safe whatever keys a command has.
//
// Assigning to a WriteBatch destroys it, and constructs a plain one in its place. These classes
// therefore have no data members, and are used only through a pointer to WriteBatch.
#ifndef LITTLE_RAFT_NODE_ROCKS_BATCH_HPP
#define LITTLE_RAFT_NODE_ROCKS_BATCH_HPP

#include <rocksdb/write_batch.h>

#include "../domain/cluster_versions.hpp"
#include "rocks_instance.hpp"

namespace little_raft::node::detail {

/// RocksDB skips a sequence number for an empty range. If the tables or the WAL ended there, the
/// next start would take that for a hole, and rebuild the database.
struct BatchWithoutEmptyRanges : rocksdb::WriteBatch {
    using Family = rocksdb::ColumnFamilyHandle;
    using Slice = rocksdb::Slice;
    using SliceParts = rocksdb::SliceParts;
    using Status = rocksdb::Status;
    using WriteBatch::DeleteRange;

    Status DeleteRange(Family* family, const Slice& begin, const Slice& end) override {
        return begin == end ? Status() : WriteBatch::DeleteRange(family, begin, end);
    }
    Status DeleteRange(Family* family, const SliceParts& begin, const SliceParts& end) override {
        std::string whole_begin, whole_end;
        return DeleteRange(family, Slice(begin, &whole_begin), Slice(end, &whole_end));
    }
};

/// If a key has been written twice, the effect of SingleDelete depends on when each replica has
/// flushed. If the key has been deleted before, SingleDelete makes a flush or a compaction fail.
struct BatchWithoutSingleDeletes : BatchWithoutEmptyRanges {
    using WriteBatch::SingleDelete;

    Status SingleDelete(Family* family, const Slice& key) override { return Delete(family, key); }
    Status SingleDelete(Family* family, const SliceParts& key) override {
        return Delete(family, key);
    }
    Status SingleDelete(Family* family, const Slice& key, const Slice& timestamp) override {
        return Delete(family, key, timestamp);
    }
};

/// Safety: a release that still writes SingleDelete must not find a Delete in its place.
inline std::unique_ptr<rocksdb::WriteBatch> make_rocks_batch(std::uint64_t cluster_version) {
    if (cluster_version < version_of_strict_commands)
        return std::make_unique<BatchWithoutEmptyRanges>();
    return std::make_unique<BatchWithoutSingleDeletes>();
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_BATCH_HPP
