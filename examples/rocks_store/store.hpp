// Keys and values in RocksDB, as the machine of a Node. See ../guide/node_databases.md.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/version.h>

#include "little_raft_node.hpp"

class Store {
 public:
    using NodeState = little_raft::NodeStateOnDisk;
    static constexpr bool node_has_thread = true;  // The database may wait for its disk.

    struct Command {
        enum Kind { put, append, erase } kind = put;
        std::string key, value;
    };

    void open(const std::filesystem::path& directory) {
        rocksdb::Options options = portable_options();
        options.create_if_missing = true;
        options.write_buffer_size = 16 << 20;  // Commands wait while a checkpoint flushes this.
#if ROCKSDB_MAJOR >= 10
        check(rocksdb::DB::Open(options, directory, &db_));
#else
        rocksdb::DB* opened = nullptr;
        check(rocksdb::DB::Open(options, directory, &opened));
        db_.reset(opened);
#endif
    }
    void close() { db_.reset(); }

    /// Returns the new length of the value.
    std::size_t apply(const Command& command, const little_raft::NodeApplyContext& context) {
        std::string value;
        if (command.kind == Command::put) value = command.value;
        if (command.kind == Command::append) value = get(command.key) + command.value;

        // A batch is atomic, so the position always tells which commands the database has.
        rocksdb::WriteBatch batch;
        const std::string key = user_prefix + command.key;
        check(value.empty() ? batch.Delete(key) : batch.Put(key, value));
        check(batch.Put(position_key, context.position()));
        // The node's log repeats what a crash loses. Safety: with several column families, this
        // needs Options::atomic_flush.
        rocksdb::WriteOptions options;
        options.disableWAL = true;
        check(db_->Write(options, &batch));
        return value.size();
    }

    /// Empty if there is no such key.
    std::string get(const std::string& key) const { return find(user_prefix + key); }
    std::string position() const { return find(position_key); }

    /// Flushes what is in memory, and makes hard links to the tables.
    void checkpoint(const std::filesystem::path& directory) {
        rocksdb::Checkpoint* maker = nullptr;
        check(rocksdb::Checkpoint::Create(db_.get(), &maker));
        check(std::unique_ptr<rocksdb::Checkpoint>(maker)->CreateCheckpoint(directory));
    }

 private:
    static constexpr const char* position_key = "position";
    static constexpr const char* user_prefix = "user/";

    /// A snapshot consists of RocksDB's files, so every replica must be able to read the files of
    /// every other. The defaults change between releases of RocksDB; 7.8 reads these formats.
    static rocksdb::Options portable_options() {
        rocksdb::BlockBasedTableOptions tables;
        tables.format_version = 5;
        tables.checksum = rocksdb::kXXH3;  // Some builds of RocksDB compute CRC32C in software.
        rocksdb::Options options;
        options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
        options.compression = rocksdb::kSnappyCompression;
        return options;
    }

    /// From apply, an exception stops this replica, and the others go on.
    static void check(const rocksdb::Status& status) {
        if (!status.ok()) throw std::runtime_error("RocksDB: " + status.ToString());
    }

    std::string find(const std::string& key) const {
        std::string value;
        const rocksdb::Status status = db_->Get({}, key, &value);
        if (!status.IsNotFound()) check(status);
        return value;
    }

    std::unique_ptr<rocksdb::DB> db_;
};
