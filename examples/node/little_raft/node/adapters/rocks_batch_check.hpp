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
/// because of tuning, as DeleteRange does with a row cache, may succeed on other replicas.
class RocksBatchCheck {
 public:
    void add_family(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
        families_[family->GetID()] = {.comparator = family->GetComparator(),
                                      .can_merge = db.GetOptions(family).merge_operator != nullptr};
    }

    struct Findings {
        bool has_empty_range = false;
    };

    /// Throws CommandError if the batch is invalid.
    Findings inspect(const rocksdb::WriteBatch& batch) const {
        if (!batch.HasDeleteRange() && !batch.HasMerge()) return {};
        Inspector inspector(families_);
        // An operation or a column family that the inspector does not know is left to RocksDB.
        batch.Iterate(&inspector).PermitUncheckedError();
        if (inspector.problem) throw CommandError(inspector.problem);
        return inspector.findings;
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
            const int order = family->second.comparator->CompareWithoutTimestamp(begin, end);
            if (order > 0) problem = "the end of the range in DeleteRange sorts before its start";
            if (order == 0) findings.has_empty_range = true;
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
        Findings findings;
    };

    Families families_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_BATCH_CHECK_HPP
