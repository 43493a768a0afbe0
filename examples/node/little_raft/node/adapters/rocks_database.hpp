// Opens a RocksDB database for NodeRocksDb.
#ifndef LITTLE_RAFT_NODE_ROCKS_DATABASE_HPP
#define LITTLE_RAFT_NODE_ROCKS_DATABASE_HPP

#include <rocksdb/db.h>
#include <rocksdb/utilities/checkpoint.h>

#include <filesystem>
#include <functional>
#include <stdexcept>

#include "../api/machine_types.hpp"
#include "../storage/disk_error.hpp"
#include "compaction_gate.hpp"
#include "rocks_family.hpp"
#include "rocks_flush_room.hpp"
#include "rocks_options.hpp"
#include "rocks_wal.hpp"
#include "rocks_wal_reserve.hpp"

namespace little_raft {

/// What the constructor of NodeRocksDb takes.
struct NodeRocksDbSettings {
    /// Changes the options before the database opens. `atomic_flush` stays on, and the adapter
    /// decides the place, the format and the recovery mode of the write-ahead log. The row cache
    /// and in-place updates stay off. Compaction filters, FIFO compaction and `inplace_callback`
    /// are refused. The default compression is Snappy, so choose another if your RocksDB does not
    /// have it. Raise `info_log_level` only to investigate a problem, because RocksDB 7.8 aborts if
    /// it cannot write its LOG. Unless the tables are block-based, a DeleteRange stops the replica.
    std::function<void(rocksdb::Options&)> configure = {};
    /// The column families besides the default family. Missing families are created.
    std::vector<std::string> families = {};
    /// Changes the options of the named column family, after `configure`.
    std::function<void(const std::string&, rocksdb::ColumnFamilyOptions&)> configure_family = {};
    /// For a database that has its position under this key of the default family. Commands must
    /// not use that key. If this is empty, the position has a column family of its own.
    std::string position_key = {};
};

namespace node::detail {

/// An open database with the handles of all its column families, and the place of its position.
/// None of these change after the constructor, so any thread may use the const functions.
class RocksDatabase {
 public:
    using Family = rocksdb::ColumnFamilyHandle;

    RocksDatabase(const std::filesystem::path& directory, const NodeRocksDbSettings& settings)
        : directory_(directory),
          reserve_([directory] { return free_bytes(directory); }),
          gate_([directory] { return free_bytes(directory); }) {
        rocksdb::Options options = default_rocks_options();
        if (settings.configure) configure_with_pinned_formats(options, settings.configure);
        set_required_options(options);
        const bool uses_own_family = settings.position_key.empty();
        const std::vector<std::string> names = list_families(options);
        RocksInstance::Descriptors existing, missing;
        const auto describe_if_missing = [&](const std::string& name) {
            if (std::find(names.begin(), names.end(), name) == names.end())
                missing.push_back(describe_family(name, options, settings));
        };
        for (const std::string& name : names)
            existing.push_back(describe_family(name, options, settings));
        if (uses_own_family) describe_if_missing(own_family);
        for (const std::string& name : settings.families) describe_if_missing(name);
        recover(options, existing);

        // Safety: if the position were overlooked, the log would be applied a second time.
        if (opened_at_ > 0 && families().contains(own_family) != uses_own_family)
            throw std::runtime_error(
                "NodeRocksDbSettings::position_key does not match where the existing database "
                "stores its position");
        for (const rocksdb::ColumnFamilyDescriptor& wanted : missing) create_if_missing(wanted);
        for (const auto& named : families())
            families_by_id_.try_emplace(named.second->GetID(), db(), named.second.get());
        position_family_ = family(uses_own_family ? own_family : rocksdb::kDefaultColumnFamilyName);
        position_key_ = uses_own_family ? "position" : settings.position_key;
        reserve_.refill(db());
    }

    RocksDatabase(const RocksDatabase&) = delete;

    std::optional<std::string> get(Family* from, std::string_view key) const {
        std::optional<std::string> value(std::in_place);
        const rocksdb::Status status = db().Get({}, from, key, &*value);
        if (status.IsNotFound())
            value.reset();
        else
            require_ok(status);
        return value;
    }

    std::unique_ptr<rocksdb::Iterator> iterate(Family* from,
                                               rocksdb::ReadOptions options = {}) const {
        options.total_order_seek = true;
        return std::unique_ptr<rocksdb::Iterator>(db().NewIterator(options, from));
    }

    /// Writes the batch together with the position, unless that is empty.
    void write(rocksdb::WriteBatch& batch, const std::string& position) {
        if (!position.empty()) require_ok(batch.Put(position_family_, position_key_, position));
        // The node's log repeats what a crash loses, so the write needs no sync. Safety: it needs
        // the WAL, because a user's Flush() makes one column family durable without the others.
        require_ok(db().Write({}, &batch));
        reserve_.refill(db(), batch.GetDataSize());
    }

    /// Flushes what is in memory, and makes hard links to the tables.
    void checkpoint(const std::filesystem::path& directory) {
        require_room_for_flush();
        const std::uint64_t free = free_bytes(directory_);
        for (const auto& named : families()) require_room_in_level_0(named.second.get(), free);
        rocksdb::Checkpoint* maker = nullptr;
        require_ok(rocksdb::Checkpoint::Create(&db(), &maker));
        const std::unique_ptr<rocksdb::Checkpoint> owner(maker);
        const rocksdb::Status status = maker->CreateCheckpoint(directory);
        reserve_.refill(db());
        if (status.IsNoSpace()) throw_lack_of_room("RocksDB cannot write the checkpoint");
        require_ok(status);
    }

    /// Called when an import ends. It may have written past the WAL, for example by ingesting
    /// tables, and such writes must be durable before a position is.
    void flush_import() const {
        if (db().GetLatestSequenceNumber() == opened_at_) return;
        std::vector<Family*> all;
        for (const auto& named : families()) all.push_back(named.second.get());
        require_ok(db().Flush({}, all));
    }

    rocksdb::DB& db() const { return *instance_.db; }
    const RocksInstance::Families& families() const { return instance_.families; }
    const RocksFamilies& families_by_id() const { return families_by_id_; }
    Family* family(const std::string& name) const {
        const auto found = families().find(name);
        if (found == families().end())
            throw std::logic_error("the column family '" + name +
                                   "' is not listed in NodeRocksDbSettings::families");
        return found->second.get();
    }
    Family* position_family() const { return position_family_; }
    bool has_position(const Family* other) const {
        return other->GetID() == position_family_->GetID();
    }
    const std::string& position_key() const { return position_key_; }

 private:
    static constexpr const char* own_family = "little_raft";
    /// A flush also writes indexes and the manifest, and the checkpoint copies some small files.
    static constexpr std::uint64_t checkpoint_overhead_bytes = 1 << 20;

    /// The code tells the node that deletions must not wait for another attempt.
    [[noreturn]] static void throw_lack_of_room(const std::string& what) {
        throw DiskError::of_code(what, ENOSPC);
    }

    void require_room_for_flush() const {
        std::uint64_t buffered = 0;
        db().GetAggregatedIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &buffered);
        const auto measure = [this] { return free_bytes(directory_); };
        if (!has_room_for_flush(buffered + checkpoint_overhead_bytes, measure))
            throw_lack_of_room("cannot flush RocksDB's memtables of " + std::to_string(buffered) +
                               " bytes, with " + std::to_string(measure()) + " bytes free");
    }

    /// A flush waits while level 0 is nearly full, and commands and reads wait with it. That is
    /// brief unless the compaction itself waits for room.
    void require_room_in_level_0(Family* family, std::uint64_t free) const {
        const rocksdb::ColumnFamilyOptions options = db().GetOptions(family);
        rocksdb::ColumnFamilyMetaData tables;
        db().GetColumnFamilyMetaData(family, &tables);
        const auto in_level_0 = static_cast<int>(tables.levels.at(0).files.size());
        if (!options.disable_auto_compactions &&
            in_level_0 + 2 >= options.level0_slowdown_writes_trigger &&
            free < CompactionGate::room_for(tables.size))
            throw_lack_of_room("cannot compact RocksDB's level 0, which is nearly full");
    }

    rocksdb::ColumnFamilyDescriptor describe_family(const std::string& name,
                                                    const rocksdb::Options& options,
                                                    const NodeRocksDbSettings& settings) const {
        rocksdb::ColumnFamilyDescriptor family(name, options);
        if (name == own_family) {
            // The user's options are meant for other data, and the library may lack any
            // compression.
            family.options = rocksdb::ColumnFamilyOptions(default_rocks_options());
            family.options.compression = rocksdb::kNoCompression;
        } else if (settings.configure_family) {
            configure_with_pinned_formats(family.options,
                                          [&](auto& own) { settings.configure_family(name, own); });
        }
        require_neutral_compactions(family);
        turn_off_inplace_updates(family);
        gate_.install(family.options);
        return family;
    }

    /// Opens the database, unless its WAL has other contents than a prefix of the commands.
    void recover(const rocksdb::Options& options, const RocksInstance::Descriptors& families) {
        const rocksdb::SequenceNumber verified =
            exists() ? verify_and_sync_wal(options, directory_, families) : 0;
        require_ok(
            instance_.open(options, directory_, families, RocksInstance::Access::read_write));
        gate_.on_opened(db());
        opened_at_ = db().GetLatestSequenceNumber();
        // RocksDB keeps the beginning of a batch whose later part it refuses.
        if (opened_at_ != verified)
            throw DatabaseNeedsRebuild("RocksDB could not replay its whole write-ahead log");
    }

    /// A volume that cannot be measured holds up no compaction.
    static std::uint64_t free_bytes(const std::filesystem::path& directory) {
        std::error_code unknown;
        const std::filesystem::space_info space = std::filesystem::space(directory, unknown);
        return unknown || space.capacity == 0 ? UINT64_MAX : space.available;
    }

    bool exists() const { return std::filesystem::exists(directory_ / "CURRENT"); }

    std::vector<std::string> list_families(const rocksdb::Options& options) const {
        if (!exists()) return {rocksdb::kDefaultColumnFamilyName};
        std::vector<std::string> names;
        require_ok(rocksdb::DB::ListColumnFamilies(options, directory_, &names));
        return names;
    }

    void create_if_missing(const rocksdb::ColumnFamilyDescriptor& wanted) {
        if (families().contains(wanted.name)) return;
        Family* handle = nullptr;
        const rocksdb::Status status =
            db().CreateColumnFamily(wanted.options, wanted.name, &handle);
        instance_.families[wanted.name].reset(handle);
        require_ok(status);
    }

    std::filesystem::path directory_;
    rocksdb::SequenceNumber opened_at_ = 0;
    WalReserve reserve_;  // It must be destroyed after the database, and the gate before.
    RocksInstance instance_;
    RocksFamilies families_by_id_;
    Family* position_family_ = nullptr;
    std::string position_key_;
    CompactionGate gate_;
};

}  // namespace node::detail
}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_ROCKS_DATABASE_HPP
