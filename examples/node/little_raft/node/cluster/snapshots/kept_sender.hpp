// A follower may lack entries that the leader's Replica has dropped from memory. If the KeptLog
// still has them on disk, this class sends them, which saves the transfer of a snapshot. It holds
// one segment in memory for each such follower. It runs on the loop, and a worker thread reads the
// files.
#ifndef LITTLE_RAFT_NODE_KEPT_SENDER_HPP
#define LITTLE_RAFT_NODE_KEPT_SENDER_HPP

#include "../../storage/kept_log.hpp"
#include "../../storage/log_batch.hpp"
#include "streamed_snapshot.hpp"

namespace little_raft::node::detail {

template <class T, class Disk>
class KeptSender {
    using Entries = std::vector<Entry<T, Membership>>;

 public:
    /// The kept log outlives this. `wake` asks for a turn, from any thread.
    KeptSender(KeptLog<Disk>& kept, std::uint64_t message_bytes, std::function<void()> wake,
               Logger log)
        : kept_(kept),
          message_bytes_(message_bytes),
          wake_(std::move(wake)),
          log_(std::move(log)) {}

    /// See TransferWorker.
    void stop() { worker_.stop(); }
    bool is_idle() const { return feeds_.empty(); }

    /// Called after each poll, with the Replica and its ClusterView.
    void advance(auto& replica, const auto& view, Time now) {
        const Status& status = replica.status();
        if (!feeds_.empty())
            std::erase_if(feeds_, [&](const auto& feed) {
                return !lags(feed.first, status) || !view.is_connected(feed.first);
            });
        for (const Progress& peer : status.progress)
            while (replica.awaits_kept_entries(peer) && view.is_connected(peer.id)) {
                const Read* read = fetch(feeds_[peer.id], peer, status, now);
                if (!read || !replica.send_kept_entries(peer.id, read->before(peer.next_index),
                                                        slice(*read, peer.next_index, view)))
                    break;
            }
    }

 private:
    /// A segment may be moved during its read, and descriptors may be short for a moment.
    static constexpr int attempts_max = 4;
    static constexpr std::chrono::milliseconds retry_after{500};
    static constexpr std::chrono::seconds wait_max{60};

    /// The entries of a segment. The worker fills them, and the loop uses them once `is_ready`.
    struct Read : TransferState {
        EntryRange range;
        Entries entries;
        std::atomic<bool> is_ready = false;

        bool has(Index index) const {
            return range.before.index < index && index <= range.last.index;
        }
        const auto& operator[](Index index) const {
            LITTLE_RAFT_ASSERT(is_ready && has(index), "the worker has read this entry");
            return entries[index - range.before.index - 1];
        }
        LogPosition before(Index index) const {
            return has(index - 1) ? LogPosition{(*this)[index - 1].term, index - 1} : range.before;
        }
    };

    struct Feed {
        std::shared_ptr<Read> read;
        std::optional<Time> waits_since;
        int failures = 0;
        Time retry_at;
    };

    static bool lags(ReplicaId id, const Status& status) {
        const Progress* peer = little_raft::detail::find_peer(status.progress, id);
        return status.role == Role::leader && peer && !peer->lost &&
               peer->state != Progress::snapshot && peer->next_index < status.first_log_index;
    }

    /// Returns the segment with the follower's next entry, or null until it has been read. After
    /// repeated failures, it gives up those entries, so that the follower gets the snapshot.
    const Read* fetch(Feed& feed, const Progress& peer, const Status& status, Time now) {
        if (feed.read && !feed.read->has(peer.next_index)) feed = {};
        if (feed.read && feed.read->is_ready) {
            feed.waits_since.reset();
            feed.failures = 0;
            return feed.read.get();
        }
        if (!feed.waits_since) feed.waits_since = now;
        try {
            if (now > *feed.waits_since + wait_max) throw DiskError("the disk is not responding");
            if (feed.read) feed.read->rethrow_failure();
            if (!feed.read && now >= feed.retry_at) feed.read = begin_read(peer.next_index);
        } catch (const std::exception& failure) {
            if (++feed.failures == attempts_max) {
                log_.warn(
                    "the retained log cannot be read, so replica {} will be sent the snapshot "
                    "instead: {}",
                    peer.id.value, failure.what());
                const bool is_one_file = feed.read && feed.read->has_failed();
                kept_.give_up(is_one_file ? feed.read->range.last.index
                                          : status.first_log_index - 1);
                feed = {};
            }
            feed.read.reset();
            feed.retry_at = now + retry_after;
        }
        return nullptr;
    }

    /// Returns null if the entry is not kept. Throws if the worker's thread cannot be started.
    std::shared_ptr<Read> begin_read(Index index) {
        const std::optional<KeptSegment> segment = kept_.find(index);
        if (!segment) return nullptr;
        const auto read = std::make_shared<Read>();
        read->range = segment->range;
        worker_.post([this, read, segment] {
            read->attempt([&] {
                read->entries = read_kept_entries<T, Membership, Disk>(*segment, kept_.marker());
                read->is_ready = true;
            });
            wake_();
        });
        return std::static_pointer_cast<Read>(worker_.handle_for(read));
    }

    /// The entries for one message.
    Entries slice(const Read& read, Index index, const auto& view) const {
        Entries entries;
        for (std::uint64_t bytes = 0; read.has(index); ++index) {
            bytes += bytes_of(read[index]);
            if (bytes > message_bytes_ && !entries.empty()) break;
            if (auto* old = std::get_if<Membership>(&entries.emplace_back(read[index]).command))
                update_addresses(*old, view);
        }
        return entries;
    }

    /// Liveness: --move changes no kept entry, and a follower dials the addresses that it replays.
    static void update_addresses(Membership& old, const auto& view) {
        for (auto* half : {&old.members, &old.outgoing})
            for (Member& member : *half)
                if (const auto found = view.members().find(member.id);
                    found != view.members().end())
                    member.address = found->second.text();
    }

    KeptLog<Disk>& kept_;
    std::uint64_t message_bytes_;
    std::function<void()> wake_;
    Logger log_;
    TransferWorker<Disk> worker_;      // Its jobs use the members above.
    std::map<ReplicaId, Feed> feeds_;  // Their reads are handles of the worker.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_KEPT_SENDER_HPP
