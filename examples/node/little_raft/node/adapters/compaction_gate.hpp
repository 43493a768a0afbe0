// Makes RocksDB's compactions wait for room on the disk.
#ifndef LITTLE_RAFT_NODE_COMPACTION_GATE_HPP
#define LITTLE_RAFT_NODE_COMPACTION_GATE_HPP

#include <rocksdb/c.h>
#include <rocksdb/db.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

namespace little_raft::node::detail {

/// The node reserves room for compactions, but during a save two checkpoints keep old tables on the
/// disk. A compaction that fills the disk then makes a flush fail, which stops the replica. So a
/// compaction waits until its input would fit a second time. It waits in RocksDB's own thread, when
/// it asks for its compaction filter.
///
/// Destroy the gate before the database, whose destructor waits for that thread.
class CompactionGate {
 public:
    explicit CompactionGate(std::function<std::uint64_t()> free_bytes)
        : state_(new State{.free_bytes = std::move(free_bytes)}) {}
    CompactionGate(const CompactionGate&) = delete;
    ~CompactionGate() {
        const std::lock_guard lock(state_->mutex);
        state_->is_closing = true;
    }

    /// The family must not have a compaction filter of its own.
    void install(rocksdb::ColumnFamilyOptions& family) const {
        family.compaction_filter_factory = make_factory();
        // By default, the mere presence of a factory makes RocksDB rewrite all tables each month.
        const std::uint64_t by_default = rocksdb::ColumnFamilyOptions().periodic_compaction_seconds;
        if (family.periodic_compaction_seconds == by_default)
            family.periodic_compaction_seconds = 0;
    }

    /// A compaction that begins while the database opens waits for this call. So if the opening
    /// fails, its error may come only after wait_max.
    void on_opened(rocksdb::DB& db) {
        const std::lock_guard lock(state_->mutex);
        state_->db = &db;
    }

    /// The free bytes that a compaction needs. The log and small flushes go on while it runs, so it
    /// gets a margin, which grows with its length.
    static std::uint64_t room_for(std::uint64_t input_bytes) {
        return input_bytes + std::clamp(input_bytes, margin_bytes_min, margin_bytes_max);
    }

 private:
    static constexpr std::uint64_t margin_bytes_min = 1 << 20, margin_bytes_max = 8 << 20;
    /// Liveness: the room may never come, and a compaction that drops data may fit after all.
    static constexpr std::chrono::minutes wait_max{1};
    static constexpr std::chrono::milliseconds poll_interval{50};

    /// The factories share this, because they outlive the gate.
    struct State {
        std::function<std::uint64_t()> free_bytes;
        std::mutex mutex = {};
        rocksdb::DB* db = nullptr;
        bool is_closing = false;
    };

    static bool may_compact(State& state) {
        const std::lock_guard lock(state.mutex);
        if (state.is_closing) return true;
        if (!state.db) return false;
        std::vector<rocksdb::LiveFileMetaData> tables;
        state.db->GetLiveFilesMetaData(&tables);
        std::uint64_t input_bytes = 0;
        for (const rocksdb::LiveFileMetaData& table : tables)
            if (table.being_compacted) input_bytes += table.size;
        return state.free_bytes() >= room_for(input_bytes);
    }

    static rocksdb_compactionfilter_t* wait_for_room(void* state,
                                                     rocksdb_compactionfiltercontext_t*) {
        const auto deadline = std::chrono::steady_clock::now() + wait_max;
        while (!may_compact(*static_cast<State*>(state)) &&
               std::chrono::steady_clock::now() < deadline)
            std::this_thread::sleep_for(poll_interval);
        return nullptr;  // The compaction runs without a filter.
    }

    /// Release builds of RocksDB have no RTTI, so a class that derives from RocksDB's listener or
    /// factory would not link. The C interface has such a class inside the library: its opaque type
    /// has CompactionFilterFactory as its only base.
    std::shared_ptr<rocksdb::CompactionFilterFactory> make_factory() const {
        rocksdb_compactionfilterfactory_t* factory = rocksdb_compactionfilterfactory_create(
            state_.get(), [](void*) {}, wait_for_room, [](void*) { return "LittleRaftGate"; });
        return {reinterpret_cast<rocksdb::CompactionFilterFactory*>(factory),
                [factory, kept_alive = state_](rocksdb::CompactionFilterFactory*) {
                    rocksdb_compactionfilterfactory_destroy(factory);
                }};
    }

    std::shared_ptr<State> state_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_COMPACTION_GATE_HPP
