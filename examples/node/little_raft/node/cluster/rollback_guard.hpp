// Keeps a replica out of the cluster when its disk went back in time, for example to an earlier
// image of a virtual machine. Such a replica could elect a leader that lacks acknowledged writes.
//
// Only a leader can notice it: the replica refuses entries that it had acknowledged. The leader
// then adds that acknowledgement to its Introduction to the replica. So the replica gets it at
// once, and again with each new connection, also after the leader has stepped down. Earlier
// versions ignore the addition.
//
// The replica checks the acknowledgement against its own term and log. If that proves a loss, the
// replica stops taking part, and marks its directory. Once the mark is durable, the replica
// announces a lost disk.
#ifndef LITTLE_RAFT_NODE_ROLLBACK_GUARD_HPP
#define LITTLE_RAFT_NODE_ROLLBACK_GUARD_HPP

#include <functional>

#include "../transport/handshake.hpp"
#include "../util/logger.hpp"

namespace little_raft::node::detail {

template <class Transport, class Storage>
class RollbackGuard {
 public:
    using Peer = typename Transport::Peer;
    /// Logs the commands that replace this replica. Empty with --auto-join, which needs none.
    using TellCommands = std::function<void(const Peer& witness)>;

    /// The transport does not listen yet. All that this refers to outlives it.
    RollbackGuard(Transport& transport, Storage& storage, const Status& status,
                  TellCommands tell_commands)
        : transport_(transport),
          storage_(storage),
          status_(status),
          tell_commands_(std::move(tell_commands)) {
        transport_.on_lost_disk = [this](ReplicaId id) { remind(id); };
        transport_.on_reminder = [this](const Introduction& said) { check_reminder(said); };
        advance();
    }
    RollbackGuard(const RollbackGuard&) = delete;

    /// Safety: once this is true, no message of another replica may reach the Replica.
    bool has_rolled_back() const { return storage_.forgotten().has_value(); }

    /// A leader resets a follower's match index before it reports the loss, so this keeps a copy.
    /// The copy is exact, because a refusal counts only if it answers a message of a later poll.
    void after_poll() {
        match_indexes_.clear();
        if (status_.role != Role::leader) return;
        for (const Progress& peer : status_.progress)
            match_indexes_.emplace_back(peer.id, peer.match_index);
    }

    /// Called in each turn of the loop.
    void advance() {
        if (!has_rolled_back() || !storage_.is_forgotten_durable()) return;
        if (transport_.introduction().disk != Introduction::lost) announce_loss();
        if (!tell_commands_) return;
        for (const Peer& peer : transport_.peers())
            if (peer.said && peer.said->disk == Introduction::log)
                return std::exchange(tell_commands_, nullptr)(peer);
    }

 private:
    void remind(ReplicaId id) {
        for (const auto& [peer, match] : match_indexes_)
            if (peer == id)
                transport_.remind(id, {status_.term, match, std::min(match, status_.commit_index)});
    }

    /// Terms and indexes of another cluster prove nothing.
    bool belongs_to_cluster_of(const Introduction& said) const {
        if (!storage_.identity().empty()) return storage_.identity() == said.identity;
        // Safety: the disk may have gone back to a time before the replica knew the identity.
        const std::string& founded = transport_.introduction().mark.identity;
        if (!founded.empty()) return founded == said.identity;
        // A replica without a term may be new, and Bootstrap decides for it. A replica with a
        // later term and no log may be receiving its first snapshot, in a recovered cluster.
        return status_.last_log_index > Index{} ||
               (status_.term > Term{} && status_.term <= said.you_acknowledged->term);
    }

    void check_reminder(const Introduction& said) {
        if (has_rolled_back() || !belongs_to_cluster_of(said)) return;
        if (said.you_acknowledged->proves_loss(status_.term, status_.last_log_index))
            storage_.save_forgotten(*said.you_acknowledged);
    }

    void announce_loss() {
        Introduction introduction = transport_.introduction();
        introduction.disk = Introduction::lost;
        transport_.introduce(std::move(introduction));
        log_.critical(
            "this replica takes no part: its disk went back in time, as when it is restored from a "
            "copy. It no longer has entry {}, which it had acknowledged in term {}, so its vote "
            "could lose acknowledged writes. A restart does not change that",
            storage_.forgotten()->index.value, storage_.forgotten()->term.value);
        log_.critical(
            "If its latest disk still exists, put that back, and then transfer the leadership. If "
            "the other replicas are no majority, run --alone on the best of those");
        log_.critical("To replace it, stop it, empty {}, and {}", storage_.directory(),
                      tell_commands_ ? "add a replica with a new id. The commands follow when "
                                       "another replica is connected"
                                     : "start it again. It then joins with a new id");
    }

    Transport& transport_;
    Storage& storage_;
    const Status& status_;
    TellCommands tell_commands_;
    Logger log_ = transport_.logger();
    std::vector<std::pair<ReplicaId, Index>> match_indexes_;  // After the last poll, as leader.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROLLBACK_GUARD_HPP
