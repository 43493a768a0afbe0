// Owns a RocksDB database and the handles of its column families.
#ifndef LITTLE_RAFT_NODE_ROCKS_INSTANCE_HPP
#define LITTLE_RAFT_NODE_ROCKS_INSTANCE_HPP

#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace little_raft::node::detail {

// Release builds of RocksDB have no RTTI, so the adapter's WalFilter and WriteBatch::Handler link
// only if the references to the type_info of their bases are weak. Nothing reads that type_info.
__asm__(
    ".weak _ZTIN7rocksdb12CustomizableE\n"
    ".weak _ZTIN7rocksdb10WriteBatch7HandlerE");

inline void require_ok(const rocksdb::Status& status) {
    if (!status.ok()) throw std::runtime_error("RocksDB: " + status.ToString());
}

struct RocksInstance {
    using Descriptors = std::vector<rocksdb::ColumnFamilyDescriptor>;
    using Families = std::map<std::string, std::unique_ptr<rocksdb::ColumnFamilyHandle>>;
    enum class Access { read_only, read_write };

    rocksdb::Status open(const rocksdb::DBOptions& options, const std::string& directory,
                         const Descriptors& descriptors, Access access) {
        std::vector<rocksdb::ColumnFamilyHandle*> handles;
#if ROCKSDB_MAJOR >= 10
        std::unique_ptr<rocksdb::DB> opened;
#else
        rocksdb::DB* opened = nullptr;
#endif
        rocksdb::Status status =
            access == Access::read_only
                ? rocksdb::DB::OpenForReadOnly(options, directory, descriptors, &handles, &opened)
                : rocksdb::DB::Open(options, directory, descriptors, &handles, &opened);
        db = std::unique_ptr<rocksdb::DB>(std::move(opened));
        for (rocksdb::ColumnFamilyHandle* handle : handles)
            families[handle->GetName()].reset(handle);
        return status;
    }

    std::unique_ptr<rocksdb::DB> db;
    Families families;  // The handles must be destroyed before the database.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_INSTANCE_HPP
