// The writes of a command on NodeRocksDb, which are committed as one batch.
//
// db() cannot see a batch that is being held, so a command that calls it writes each batch early.
// Until that command ends, the database has a mark in place of its position. A start that finds the
// mark has the database rebuilt, because it may contain half of the command.
#ifndef LITTLE_RAFT_NODE_ROCKS_WRITES_HPP
#define LITTLE_RAFT_NODE_ROCKS_WRITES_HPP

#include "../api/command_writes.hpp"
#include "rocks_batch.hpp"
#include "rocks_batch_check.hpp"
#include "rocks_held_batches.hpp"

namespace little_raft::node::detail {

/// Any thread may call overlay_of() and write_early(), because apply may read in its own threads.
class RocksWrites final : public CommandWrites {
 public:
    /// The database and the faults outlive this.
    RocksWrites(const std::filesystem::path& its_directory, RocksDatabase& database,
                CommandFaults& its_faults)
        : CommandWrites(its_directory, position_in(database), its_faults),
          database_(database),
          held_(database, its_faults),
          last_sequence_(database.db().GetLatestSequenceNumber()) {}

    /// The batch of the write that is running.
    rocksdb::WriteBatch& batch() const { return *batch_; }

    /// What the writes that have returned, but are not committed, change in a family. May be null.
    std::shared_ptr<const RocksOverlay> overlay_of(const rocksdb::ColumnFamilyHandle& family) {
        const std::lock_guard lock(mutex_);
        return held_.overlay_of(family.GetID());
    }

    /// Lets db() see those writes.
    void write_early() {
        const std::lock_guard lock(mutex_);
        if (held_.empty()) return;
        write_held(std::string(unfinished_mark));
        has_written_early_ = true;
    }

    /// Before the first command, an import may write in any way, for example by ingesting tables.
    void require_no_other_write() const {
        if (!is_importing() && database_.db().GetLatestSequenceNumber() != last_sequence_)
            throw std::logic_error(
                "the database was modified directly: make all changes through the batch that "
                "write() provides");
    }

 private:
    static std::string position_in(const RocksDatabase& database) {
        return database.get(database.position_family(), database.position_key()).value_or("");
    }

    void begin_write(const NodeApplyContext& context) override {
        cluster_version_ = context.cluster_version;
        batch_ = make_rocks_batch(cluster_version_);
    }

    void end_write(const std::string&) override {
        require_valid_batch(*batch_, database_.families_by_id(), cluster_version_);
        const bool checks_merges =
            cluster_version_ >= version_of_whole_commands && batch_->HasMerge();
        const std::lock_guard lock(mutex_);
        held_.add(std::move(batch_));
        if (checks_merges) held_.index();
    }

    /// The command may still have a reference to the database.
    void hold() override {
        if (faults().has_used_raw_handle()) write_early();
    }

    void check_held(const std::string&) override {}

    void commit(const std::string& next_position) override {
        const std::lock_guard lock(mutex_);
        write_held(next_position);
        has_written_early_ = false;
    }

    void discard() noexcept override {
        const std::lock_guard lock(mutex_);
        batch_.reset();
        held_.clear();
    }

    void require_undone(const std::string& reason) const override {
        if (has_written_early_)
            throw ReplicaFault("the writes of a command that has called db() cannot be undone: " +
                               reason);
    }

    bool is_importing() const { return position().empty() && !has_written_early_; }

    void write_held(const std::string& next_position) {
        faults().blame_host_for([&] {
            require_no_other_write();
            if (is_importing() && !next_position.empty()) database_.flush_import();
            database_.write(*held_.take_all(), next_position);
        });
        last_sequence_ = database_.db().GetLatestSequenceNumber();
    }

    RocksDatabase& database_;
    std::unique_ptr<rocksdb::WriteBatch> batch_;
    std::uint64_t cluster_version_ = 0;
    std::mutex mutex_;  // It guards the following members.
    RocksHeldBatches held_;
    rocksdb::SequenceNumber last_sequence_;
    bool has_written_early_ = false;  // Whether the database has the mark.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_WRITES_HPP
