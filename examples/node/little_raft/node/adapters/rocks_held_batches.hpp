// The batches that a command on NodeRocksDb has written, until they are committed.
#ifndef LITTLE_RAFT_NODE_ROCKS_HELD_BATCHES_HPP
#define LITTLE_RAFT_NODE_ROCKS_HELD_BATCHES_HPP

#include "../api/command_faults.hpp"
#include "rocks_database.hpp"
#include "rocks_operations.hpp"
#include "rocks_overlay.hpp"

namespace little_raft::node::detail {

/// It indexes the batches only when it must, because most commands do not read after writing.
class RocksHeldBatches {
 public:
    using Batch = std::unique_ptr<rocksdb::WriteBatch>;

    /// Both arguments outlive this.
    RocksHeldBatches(const RocksDatabase& database, CommandFaults& faults)
        : database_(database), faults_(faults) {}

    bool empty() const { return batches_.empty(); }
    void add(Batch batch) { batches_.push_back(std::move(batch)); }
    void clear() {
        batches_.clear();
        overlays_.clear();
        indexed_ = 0;
    }

    /// Throws CommandError if a merge operator fails. After any exception, call clear().
    void index() {
        for (; indexed_ < batches_.size(); ++indexed_)
            for (const RocksOperation& operation : RocksOperationLister::list(*batches_[indexed_]))
                index(operation);
    }

    /// Returns null if the family is unchanged. Later batches do not change the result.
    std::shared_ptr<const RocksOverlay> overlay_of(std::uint32_t family) {
        index();
        const auto found = overlays_.find(family);
        return found == overlays_.end() ? nullptr : found->second;
    }

    /// Removes all batches, and returns one that has their operations.
    Batch take_all() {
        Batch all = batches_.size() == 1 ? std::move(batches_.front()) : concatenate();
        clear();
        return all;
    }

 private:
    void index(const RocksOperation& operation) {
        const auto found = database_.families_by_id().find(operation.family);
        if (found == database_.families_by_id().end()) return;
        const RocksFamily& family = found->second;
        const rocksdb::Comparator* comparator = family.handle()->GetComparator();
        // Such a family can only be read through db().
        if (comparator->timestamp_size() > 0) return;
        std::shared_ptr<RocksOverlay>& overlay = overlays_[operation.family];
        if (!overlay) overlay = std::make_shared<RocksOverlay>(comparator);
        // The visitor of a scan may write.
        if (overlay.use_count() > 1) overlay = std::make_shared<RocksOverlay>(*overlay);

        const std::string_view key = operation.key.ToStringView();
        const std::string_view value = operation.value.ToStringView();
        switch (operation.kind) {
            case RocksOperation::put:
                return overlay->set(key, std::string(value));
            case RocksOperation::put_entity:
                return faults_.blame_host_for(
                    [&] { overlay->set(key, std::string(default_column_of(value))); });
            case RocksOperation::erase:
                return overlay->set(key, std::nullopt);
            case RocksOperation::erase_range:
                return overlay->erase_range(std::string(key), std::string(value));
            case RocksOperation::merge:
                return overlay->set(key, merge(family, *overlay, key, value));
        }
    }

    /// RocksDB runs the operator only in a later read or flush, and takes a failure for corruption.
    std::string merge(const RocksFamily& family, const RocksOverlay& overlay, std::string_view key,
                      std::string_view operand) const {
        RocksOverlay::Value present;
        if (!overlay.find(key, present))
            faults_.blame_host_for([&] { present = database_.get(family.handle(), key); });
        std::optional<std::string> merged = family.merge(key, present, operand);
        if (!merged)
            throw CommandError("the merge operator of the column family '" +
                               family.handle()->GetName() + "' has rejected a Merge");
        return std::move(*merged);
    }

    /// WriteBatch has no public function for this. Its bytes are those of a record in the WAL: a
    /// sequence number, the number of operations in little endian, and then the operations.
    Batch concatenate() const {
        constexpr std::size_t sequence_bytes = 8, header_bytes = 12;
        std::string bytes(header_bytes, '\0');
        std::uint32_t count = 0;
        for (const Batch& batch : batches_) {
            bytes.append(batch->Data(), header_bytes);
            count += batch->Count();
        }
        for (std::size_t at = sequence_bytes; at < header_bytes; ++at, count >>= 8)
            bytes[at] = static_cast<char>(count & 0xff);
        return std::make_unique<rocksdb::WriteBatch>(std::move(bytes));
    }

    const RocksDatabase& database_;
    CommandFaults& faults_;
    std::vector<Batch> batches_;
    std::map<std::uint32_t, std::shared_ptr<RocksOverlay>> overlays_;
    std::size_t indexed_ = 0;  // The overlays have so many batches.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROCKS_HELD_BATCHES_HPP
