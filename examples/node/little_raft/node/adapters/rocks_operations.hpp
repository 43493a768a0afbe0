// The contents of a write batch as a list, so that no exception has to pass through RocksDB.
#ifndef LITTLE_RAFT_NODE_ROCKS_OPERATIONS_HPP
#define LITTLE_RAFT_NODE_ROCKS_OPERATIONS_HPP

#include <rocksdb/write_batch.h>

#include "rocks_instance.hpp"

namespace little_raft::node::detail {

/// Its slices point into the batch.
struct RocksOperation {
    enum Kind { put, put_entity, erase, erase_range, merge } kind;
    std::uint32_t family;
    rocksdb::Slice key;
    rocksdb::Slice value = {};  ///< Or the encoded entity, the end of the range, or the operand.
};

class RocksOperationLister : rocksdb::WriteBatch::Handler {
    using Slice = rocksdb::Slice;
    using Status = rocksdb::Status;

 public:
    /// The list ends before an operation that the lister does not know, which is left to RocksDB.
    static std::vector<RocksOperation> list(const rocksdb::WriteBatch& batch) {
        RocksOperationLister lister;
        lister.operations_.reserve(batch.Count());
        batch.Iterate(&lister).PermitUncheckedError();
        return std::move(lister.operations_);
    }

 private:
    Status PutCF(std::uint32_t family, const Slice& key, const Slice& value) override {
        return add({RocksOperation::put, family, key, value});
    }
    Status PutEntityCF(std::uint32_t family, const Slice& key, const Slice& entity) override {
        return add({RocksOperation::put_entity, family, key, entity});
    }
    Status DeleteCF(std::uint32_t family, const Slice& key) override {
        return add({RocksOperation::erase, family, key});
    }
    Status SingleDeleteCF(std::uint32_t family, const Slice& key) override {
        return add({RocksOperation::erase, family, key});
    }
    Status DeleteRangeCF(std::uint32_t family, const Slice& begin, const Slice& end) override {
        return add({RocksOperation::erase_range, family, begin, end});
    }
    Status MergeCF(std::uint32_t family, const Slice& key, const Slice& operand) override {
        return add({RocksOperation::merge, family, key, operand});
    }
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 902
    Status TimedPutCF(std::uint32_t family, const Slice& key, const Slice& value,
                      std::uint64_t) override {
        return add({RocksOperation::put, family, key, value});
    }
#endif

    Status add(const RocksOperation& operation) {
        operations_.push_back(operation);
        return {};
    }

    std::vector<RocksOperation> operations_;
};

/// What a read returns for an encoded entity: its column without a name, which sorts first. The
/// encoding is part of the WAL's format. It has a version, the number of columns, each column's
/// name and the size of its value, and then the values.
inline std::string_view default_column_of(std::string_view entity) {
    const auto take_number = [&] {
        std::size_t number = 0;
        for (unsigned shift = 0;; shift += 7) {
            const auto byte = static_cast<unsigned char>(entity.at(0));
            entity.remove_prefix(1);
            number |= std::size_t{byte & 0x7fU} << shift;
            if (byte < 0x80) return number;
        }
    };
    if (take_number() != 1) throw std::runtime_error("RocksDB encodes entities in an unknown way");
    std::size_t value_bytes = 0;
    for (std::size_t left = take_number(); left > 0; --left) {
        const std::size_t name_bytes = take_number();
        entity = entity.substr(name_bytes);
        const std::size_t bytes = take_number();
        if (name_bytes == 0) value_bytes = bytes;
    }
    return entity.substr(0, value_bytes);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_OPERATIONS_HPP
