// The options with which NodeRocksDb opens RocksDB: defaults that the user may change, and the few
// options on which the adapter depends.
#ifndef LITTLE_RAFT_NODE_ROCKS_OPTIONS_HPP
#define LITTLE_RAFT_NODE_ROCKS_OPTIONS_HPP

#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>

#include <string_view>

#include "../api/machine_types.hpp"

namespace little_raft::node::detail {

/// A snapshot consists of RocksDB's files, so every replica must be able to read the files of every
/// other. The library's defaults change between its releases, so each format that still has its
/// default is set to one that RocksDB 7.8 reads.
inline void pin_formats(rocksdb::BlockBasedTableOptions& tables,
                        const rocksdb::BlockBasedTableOptions& defaults = {}) {
    if (tables.format_version == defaults.format_version) tables.format_version = 5;
    // Some builds of RocksDB compute CRC32C in software.
    if (tables.checksum == defaults.checksum) tables.checksum = rocksdb::kXXH3;
}

/// Calls `configure`, and pins the formats again if that has replaced the table factory, as presets
/// such as OptimizeForPointLookup do.
template <class Options>
void configure_with_pinned_formats(Options& options, const auto& configure) {
    const std::shared_ptr<rocksdb::TableFactory> before = options.table_factory;
    configure(options);
    const std::shared_ptr<rocksdb::TableFactory> factory = options.table_factory;
    if (!factory || factory == before ||
        std::string_view(factory->Name()) != rocksdb::TableFactory::kBlockBasedTableName())
        return;
    // This changes a copy, because the user may share the factory with other databases.
    auto tables = *factory->GetOptions<rocksdb::BlockBasedTableOptions>();
    const auto given = std::pair(tables.format_version, tables.checksum);
    pin_formats(tables);
    if (given != std::pair(tables.format_version, tables.checksum))
        options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
}

inline rocksdb::Options default_rocks_options() {
    rocksdb::Options options;
    rocksdb::BlockBasedTableOptions tables;
    pin_formats(tables);
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
    options.compression = rocksdb::kSnappyCompression;
    options.create_if_missing = true;
    // Otherwise a compaction takes up to a whole table more room than it writes.
    options.allow_fallocate = false;
    // Commands wait while a checkpoint flushes this buffer.
    options.write_buffer_size = 16 << 20;
    // Each Merge reads its key, which would otherwise get slower with each operand in the buffer.
    options.max_successive_merges = 16;
    // A replica must be able to restart on a disk that has no room for a flush.
    options.avoid_flush_during_recovery = true;
    // RocksDB 7.8 aborts if it cannot write to its file LOG, so it logs only while it opens.
    options.info_log_level = rocksdb::HEADER_LEVEL;
    options.keep_log_file_num = 4;
    // A table is compacted if a window of its entries has so many deletions, or if the whole table
    // has that share. Otherwise deletions free no room until further writes arrive.
    constexpr std::size_t deletion_window = 128, deletions_in_window = 64;
    constexpr double deletion_share = 0.25;
    options.table_properties_collector_factories.push_back(
        rocksdb::NewCompactOnDeletionCollectorFactory(deletion_window, deletions_in_window,
                                                      deletion_share));
    return options;
}

/// Safety: a crash must leave all column families at the same position. This is a template, because
/// not every release of RocksDB has all these options.
void set_required_options(auto& options) {
    options.atomic_flush = true;
    options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
    options.best_efforts_recovery = false;
    options.wal_filter = nullptr;
    // The node replaces the database's directory as a whole, so the WAL must be in there.
    options.wal_dir.clear();
    // A damaged WAL must lead to a rebuild, and not to a database that cannot be opened.
    options.track_and_verify_wals_in_manifest = false;
    // A checkpoint contains a WAL file, so the WAL keeps the format that every replica can read.
    options.recycle_log_file_num = 0;
    options.wal_compression = rocksdb::kNoCompression;
    if constexpr (requires { options.track_and_verify_wals; })
        options.track_and_verify_wals = false;
    // RocksDB does not support DeleteRange with a row cache, and later releases fail the write.
    options.row_cache = nullptr;
}

/// Safety: replicas compact at different times, so a compaction must not change the data.
inline void require_neutral_compactions(const rocksdb::ColumnFamilyDescriptor& family) {
    const rocksdb::ColumnFamilyOptions& options = family.options;
    const bool has_filter = options.compaction_filter || options.compaction_filter_factory;
    if (!has_filter && options.compaction_style != rocksdb::kCompactionStyleFIFO) return;
    throw UnsafeDatabaseSettings(
        "the column family '" + family.name + "' uses " +
        (has_filter ? "a compaction filter" : "FIFO compaction") +
        ", which would make the replicas diverge, because they compact at different times: remove "
        "it from NodeRocksDbSettings, and expire keys with a timer instead");
}

/// Safety: a value that is updated in place keeps its old sequence number, so an earlier
/// DeleteRange hides it, but only on the replicas that have not flushed in the meantime.
inline void turn_off_inplace_updates(rocksdb::ColumnFamilyDescriptor& family) {
    if (family.options.inplace_update_support && family.options.inplace_callback)
        throw UnsafeDatabaseSettings(
            "the column family '" + family.name +
            "' uses inplace_callback, but in-place updates can make the replicas diverge: remove "
            "it from NodeRocksDbSettings, and compute the new value in apply instead");
    family.options.inplace_update_support = false;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_OPTIONS_HPP
