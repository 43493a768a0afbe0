// Refuses a write batch that RocksDB would refuse on every replica.
#ifndef LITTLE_RAFT_NODE_ROCKS_BATCH_CHECK_HPP
#define LITTLE_RAFT_NODE_ROCKS_BATCH_CHECK_HPP

#include <rocksdb/comparator.h>
#include <rocksdb/write_batch.h>

#include "../api/command_faults.hpp"
#include "rocks_instance.hpp"

namespace little_raft::node::detail {

/// RocksDB finds an invalid operation only when the batch is in the WAL, and partly applied. It
/// then refuses all further writes, so the batch must be checked before.
///
/// The check depends only on options that define the meaning of the data. An operation that fails
/// because of tuning, as DeleteRange does in plain tables, may succeed on other replicas.
class RocksBatchCheck {
 public:
    void add_family(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
        families_[family->GetID()] = {.comparator = family->GetComparator(),
                                      .can_merge = db.GetOptions(family).merge_operator != nullptr};
    }

    /// Throws CommandError if the batch is invalid.
    void require_valid(const rocksdb::WriteBatch& batch, std::uint64_t cluster_version) const {
        // The adapter's own batch has none; see rocks_batch.hpp.
        if (cluster_version >= version_of_strict_commands && batch.HasSingleDelete())
            throw CommandError(
                "a batch that is copied into write() must use Delete instead of SingleDelete");
        if (!batch.HasDeleteRange() && !batch.HasMerge()) return;
        Inspector inspector(families_);
        // An operation or a column family that the inspector does not know is left to RocksDB.
        batch.Iterate(&inspector).PermitUncheckedError();
        if (inspector.problem) throw CommandError(inspector.problem);
    }

 private:
    struct Family {
        const rocksdb::Comparator* comparator;
        bool can_merge;
    };
    using Families = std::map<std::uint32_t, Family>;

    struct Inspector : rocksdb::WriteBatch::Handler {
        using Slice = rocksdb::Slice;
        using Status = rocksdb::Status;

        explicit Inspector(const Families& known) : families(known) {}

        Status DeleteRangeCF(std::uint32_t id, const Slice& begin, const Slice& end) override {
            const auto family = families.find(id);
            if (family == families.end()) return {};
            if (family->second.comparator->CompareWithoutTimestamp(begin, end) > 0)
                problem = "the end of the range in DeleteRange sorts before its start";
            return {};
        }
        Status MergeCF(std::uint32_t id, const Slice&, const Slice&) override {
            const auto family = families.find(id);
            if (family != families.end() && !family->second.can_merge)
                problem = "Merge was called for a column family that has no merge operator";
            return {};
        }

        // By default, these functions end the iteration outside the default column family.
        Status PutCF(std::uint32_t, const Slice&, const Slice&) override { return {}; }
        Status PutEntityCF(std::uint32_t, const Slice&, const Slice&) override { return {}; }
        Status DeleteCF(std::uint32_t, const Slice&) override { return {}; }
        Status SingleDeleteCF(std::uint32_t, const Slice&) override { return {}; }
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 902
        Status TimedPutCF(std::uint32_t, const Slice&, const Slice&, std::uint64_t) override {
            return {};
        }
#endif

        const Families& families;
        const char* problem = nullptr;
    };

    Families families_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_BATCH_CHECK_HPP
