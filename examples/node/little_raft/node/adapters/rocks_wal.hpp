// Finds out whether RocksDB's write-ahead log (WAL) has survived a power loss without a hole.
//
// The adapter does not sync the WAL, so any of its pages may be lost. RocksDB's recovery silently
// skips a block that begins with zeros, and goes on with the next file if one ends too early. The
// database would then lack commands that its position covers.
//
// Every write has a sequence number, so the WAL is complete if each batch continues the one before
// it, and the first one continues what has been flushed. RocksDB's own reader finds the batches.
#ifndef LITTLE_RAFT_NODE_ROCKS_WAL_HPP
#define LITTLE_RAFT_NODE_ROCKS_WAL_HPP

#include <rocksdb/env.h>
#include <rocksdb/wal_filter.h>

#include <algorithm>
#include <optional>
#include <set>

#include "../api/machine_types.hpp"
#include "rocks_instance.hpp"

namespace little_raft::node::detail {

/// Notes the sequence numbers of the batches in the WAL, and lets RocksDB apply none of them.
struct WalSurvey : rocksdb::WalFilter {
    const char* Name() const override { return "LittleRaftSurvey"; }

    void ColumnFamilyLogNumberMap(const std::map<std::uint32_t, std::uint64_t>&,
                                  const std::map<std::string, std::uint32_t>&) override {
        has_begun = true;
    }

    WalProcessingOption LogRecordFound(unsigned long long, const std::string& path,
                                       const rocksdb::WriteBatch& batch, rocksdb::WriteBatch*,
                                       bool*) override {
        paths.insert(path);
        if (batch.Count() > 0) {
            const rocksdb::SequenceNumber sequence = sequence_of(batch);
            if (first && sequence != last + 1) has_gap = true;
            if (!first) first = sequence;
            last = sequence + batch.Count() - 1;
        }
        return WalProcessingOption::kIgnoreCurrentRecord;
    }

    /// WriteBatch has no accessor for this number, which is its first field, in little endian.
    static rocksdb::SequenceNumber sequence_of(const rocksdb::WriteBatch& batch) {
        rocksdb::SequenceNumber sequence = 0;
        for (std::size_t i = sizeof(sequence); i-- > 0;)
            sequence = sequence << 8 | static_cast<unsigned char>(batch.Data()[i]);
        return sequence;
    }

    std::set<std::string> paths;
    std::optional<rocksdb::SequenceNumber> first;
    rocksdb::SequenceNumber last = 0;
    bool has_begun = false, has_gap = false;
};

/// Shows the WAL to the survey, and returns the last sequence number that has been flushed. It
/// opens the database read-only, because a real recovery may flush and delete the WAL.
inline rocksdb::SequenceNumber read_wal(rocksdb::DBOptions options, const std::string& directory,
                                        const RocksInstance::Descriptors& families,
                                        WalSurvey& survey) {
    options.wal_filter = &survey;
    options.wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
    // If the manifest tracks any WAL files, RocksDB would otherwise try to change it.
    options.track_and_verify_wals_in_manifest = true;
    // No table is read, so they need not all be opened.
    options.max_open_files = 20;
    options.skip_stats_update_on_db_open = true;
    RocksInstance flushed;
    const rocksdb::Status status =
        flushed.open(options, directory, families, RocksInstance::Access::read_only);
    // Even in this mode, RocksDB may fail at a record that follows a torn one.
    if (status.IsCorruption() && survey.has_begun)
        throw DatabaseNeedsRebuild("RocksDB's write-ahead log is damaged");
    require_ok(status);
    return flushed.db->GetLatestSequenceNumber();
}

/// Call this before an existing database opens. Returns the sequence number that its recovery must
/// reach, or throws DatabaseNeedsRebuild if the WAL has a hole.
inline rocksdb::SequenceNumber verify_and_sync_wal(const rocksdb::DBOptions& options,
                                                   const std::string& directory,
                                                   const RocksInstance::Descriptors& families) {
    WalSurvey wal;
    // Some column families may have been flushed less far, but RocksDB syncs the WAL before it
    // flushes any of them.
    const rocksdb::SequenceNumber flushed = read_wal(options, directory, families, wal);
    if (wal.has_gap || wal.first > flushed + 1)
        throw DatabaseNeedsRebuild("a power loss has left a hole in RocksDB's write-ahead log");
    // Safety: that sync leaves out the files of an earlier run.
    for (const std::string& path : wal.paths) {
        std::unique_ptr<rocksdb::RandomRWFile> file;
        require_ok(options.env->NewRandomRWFile(path, &file, rocksdb::EnvOptions()));
        require_ok(file->Sync());
    }
    return std::max(flushed, wal.last);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_WAL_HPP
