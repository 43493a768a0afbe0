// Gives a leader's Replica the chunks of its snapshot. The functions run on the loop, which must
// not wait for the disk. So a worker thread reads and checks blocks ahead, and the loop touches a
// block's bytes only once the block is ready.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_SENDER_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_SENDER_HPP

#include <deque>

#include "../../storage/storage.hpp"
#include "../../util/out_of_memory.hpp"
#include "../loop_signals.hpp"
#include "streamed_snapshot.hpp"

namespace little_raft::node::detail {

/// Its members are the machine's get_snapshot and read_raft_chunk.
template <class T, class Disk>
class SnapshotSender {
    using Storage = DiskStorage<T, Membership, Disk>;

 public:
    /// The storage outlives this.
    SnapshotSender(Storage& storage, LoopSignals loop, Logger log)
        : storage_(storage), loop_(std::move(loop)), log_(std::move(log)) {}

    /// Safety: a damaged snapshot is never sent again, because a follower may have its wrong bytes.
    std::optional<Snapshot<StreamedSnapshot, Membership>> get_snapshot() {
        const auto open = storage_.open_snapshot();
        if (open && open->is_damaged()) storage_.snapshots().mark_unreadable();
        if (!open || open->is_damaged() || Disk::now() < retry_at_) return std::nullopt;
        const StreamedSnapshot data{.size = open->size(),
                                    .handle = worker_.handle_for(std::make_shared<Outgoing>(open))};
        return {{open->head().last_included, data, open->head().membership}};
    }

    /// Returns nothing while the block is being read, and an empty chunk after a failure.
    std::optional<StreamedSnapshot> read_chunk(const StreamedSnapshot& snapshot,
                                               std::uint64_t offset, std::uint64_t bytes_max) {
        Outgoing& outgoing = *static_cast<Outgoing*>(snapshot.handle.get());
        try {
            outgoing.rethrow_failure();
            const std::uint64_t first = offset - offset % block_bytes_;
            const std::uint64_t end = std::min(snapshot.size, first + blocks_ahead * block_bytes_);
            for (std::uint64_t at = first; at < end; at += block_bytes_)
                if (outgoing.find(at) == outgoing.blocks.end())
                    request(outgoing, at, std::min(block_bytes_, snapshot.size - at));
            return outgoing.take(first, offset - first, bytes_max);
        } catch (const std::exception& failure) {
            if (std::exchange(logged_, cause_of(failure)) != cause_of(failure))
                log_.error("the snapshot cannot be sent: {}", logged_);
            if (!may_pass(failure)) storage_.snapshots().mark_unreadable();
            retry_at_ = Disk::now() + retry_after;
            return StreamedSnapshot{};
        }
    }

    /// See TransferWorker.
    void stop() { worker_.stop(); }

 private:
    /// The blocks that are read ahead for each follower, and that are cached for all followers.
    static constexpr std::uint64_t blocks_ahead = 4, blocks_max = 32;
    static constexpr std::chrono::seconds retry_after{1};

    struct Block {
        std::uint64_t offset = 0;
        std::string bytes;
        std::atomic<bool> is_ready = false;
    };

    struct Outgoing : TransferState, std::enable_shared_from_this<Outgoing> {
        explicit Outgoing(typename Storage::OpenSnapshot open) : reader(std::move(open)) {}

        auto find(std::uint64_t offset) {
            return std::find_if(blocks.begin(), blocks.end(),
                                [offset](const auto& block) { return block->offset == offset; });
        }
        std::optional<StreamedSnapshot> take(std::uint64_t block_offset, std::uint64_t begin,
                                             std::uint64_t bytes_max) {
            const auto found = find(block_offset);
            if (found == blocks.end() || !(*found)->is_ready) return std::nullopt;
            const std::string_view bytes = (*found)->bytes;
            auto chunk = StreamedSnapshot::of_chunk(bytes.substr(begin, bytes_max));
            if (begin + chunk.size == bytes.size()) blocks.erase(found);
            while (blocks.size() > blocks_max && blocks.front()->is_ready) blocks.pop_front();
            return chunk;
        }

        SnapshotReader<Membership, Disk> reader;    // Only the worker uses it.
        std::deque<std::shared_ptr<Block>> blocks;  // Only the loop uses it. It is in order of age.
    };

    void request(Outgoing& outgoing, std::uint64_t offset, std::uint64_t size) {
        const auto block = std::make_shared<Block>();
        block->offset = offset;
        worker_.post([this, transfer = outgoing.shared_from_this(), block, size] {
            transfer->attempt([&] {
                // The follower may have the first bytes from an earlier transfer.
                transfer->reader.check_up_to(block->offset, transfer->progress.canceller());
                block->bytes.resize(size);
                transfer->reader.read_checked(block->offset, block->bytes);
                block->is_ready = true;
            });
            loop_.wake();
        });
        outgoing.blocks.push_back(block);
    }

    Storage& storage_;
    LoopSignals loop_;
    Logger log_;
    std::uint64_t block_bytes_ = Disk::tuning().block_bytes;
    std::string logged_;
    Time retry_at_ = {};
    TransferWorker<Disk> worker_;  // It comes last, because its jobs use the other members.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_SENDER_HPP
