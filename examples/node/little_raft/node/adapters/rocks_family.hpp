// A column family, with the options that define the meaning of its data.
#ifndef LITTLE_RAFT_NODE_ROCKS_FAMILY_HPP
#define LITTLE_RAFT_NODE_ROCKS_FAMILY_HPP

#include <rocksdb/comparator.h>
#include <rocksdb/merge_operator.h>

#include <optional>

#include "rocks_instance.hpp"

namespace little_raft::node::detail {

class RocksFamily {
    using Operator = rocksdb::MergeOperator;

 public:
    /// The handle outlives this.
    RocksFamily(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* handle)
        : handle_(handle),
          operator_(db.GetOptions(handle).merge_operator),
          log_(db.GetDBOptions().info_log) {}

    rocksdb::ColumnFamilyHandle* handle() const { return handle_; }
    bool can_merge() const { return operator_ != nullptr; }

    /// Returns the value that a read would find after the merge, or nothing if the operator fails.
    std::optional<std::string> merge(const rocksdb::Slice& key,
                                     const std::optional<std::string>& present,
                                     const rocksdb::Slice& operand) const {
        const std::vector<rocksdb::Slice> operands{operand};
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 807
        Operator::MergeOperationInputV3::ExistingValue existing;
        if (present) existing = rocksdb::Slice(*present);
        const Operator::MergeOperationInputV3 input(key, std::move(existing), operands, log_.get());
        Operator::MergeOperationOutputV3 output;
        if (!operator_->FullMergeV3(input, &output)) return std::nullopt;
        if (auto* text = std::get_if<std::string>(&output.new_value)) return std::move(*text);
        if (auto* chosen = std::get_if<rocksdb::Slice>(&output.new_value))
            return chosen->ToString();
        using Columns = Operator::MergeOperationOutputV3::NewColumns;
        for (auto& [name, value] : std::get<Columns>(output.new_value))
            if (name.empty()) return std::move(value);
        return std::string();
#else
        const rocksdb::Slice existing = present ? rocksdb::Slice(*present) : rocksdb::Slice();
        const Operator::MergeOperationInput input(key, present ? &existing : nullptr, operands,
                                                  log_.get());
        std::string text;
        rocksdb::Slice chosen(nullptr, 0);
        Operator::MergeOperationOutput output(text, chosen);
        if (!operator_->FullMergeV2(input, &output)) return std::nullopt;
        if (chosen.data()) return chosen.ToString();
        return text;
#endif
    }

 private:
    rocksdb::ColumnFamilyHandle* handle_;
    std::shared_ptr<Operator> operator_;
    std::shared_ptr<rocksdb::Logger> log_;
};

/// The keys are the families' ids.
using RocksFamilies = std::map<std::uint32_t, RocksFamily>;

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_FAMILY_HPP
