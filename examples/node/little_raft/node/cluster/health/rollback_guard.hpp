// Keeps a replica out of the cluster when a disk went back in time, for example to an earlier image
// of a virtual machine.
//
// If its own disk went back, the replica could elect a leader that lacks acknowledged writes. So a
// leader remembers what each follower has acknowledged, also after it has stepped down, and puts
// that "reminder" into each Introduction. The replica checks the reminder against its own term and
// log. If that proves a loss, the replica marks its directory. Once the mark is durable, it
// announces a lost disk.
//
// If the disks of others went back and they have elected such a leader, this replica may have the
// only copy of those writes. It marks its directory with that "contradiction", because a restart
// forgets the commit index, and the leader would then overwrite the log.
//
// A replica with either mark stays out, also after a restart. This class runs on the loop.
#ifndef LITTLE_RAFT_NODE_ROLLBACK_GUARD_HPP
#define LITTLE_RAFT_NODE_ROLLBACK_GUARD_HPP

#include <functional>
#include <map>

#include "../../transport/handshake.hpp"
#include "../../util/logger.hpp"

namespace little_raft::node::detail {

template <class Transport, class Storage>
class RollbackGuard {
 public:
    using Peer = typename Transport::Peer;
    /// Logs the commands that replace this replica. Empty with --auto-join, which needs none.
    using TellCommands = std::function<void(const Peer& witness)>;

    /// The transport does not listen yet. All that this refers to outlives it.
    RollbackGuard(Transport& transport, Storage& storage, const Status& status,
                  Duration election_timeout, TellCommands tell_commands)
        : transport_(transport),
          storage_(storage),
          status_(status),
          election_timeout_(election_timeout),
          tell_commands_(std::move(tell_commands)) {
        advance();
    }

    /// Safety: once this is true, no message of another replica may reach the Replica.
    bool keeps_replica_out() const { return has_rolled_back() || storage_.contradiction(); }

    /// Whether the poll must still wait. Reminders arrive on the connections that others dial. So a
    /// restarted replica waits for the members that it has reached to dial back, for one election
    /// timeout at most.
    bool awaits_reminders(Time now) {
        if (!waits_until_) waits_until_ = storage_.has_log() ? now + election_timeout_ : now;
        if (now >= *waits_until_) return false;
        for (const auto& [id, address] : transport_.members())
            if (transport_.is_connected(id) && !transport_.is_dialled_by(id)) return true;
        return false;
    }

    /// A leader resets a match index when it steps down or finds a loss, so this keeps a copy. The
    /// copy is exact, because a refusal counts only if it answers a message of a later poll.
    void after_poll() {
        if (status_.role != Role::leader) return;
        for (const Progress& peer : status_.progress)
            // Safety: a follower that has not responded in this term may not know the term.
            if (peer.id != status_.id && peer.match_index > Index{})
                acknowledged_[peer.id] = {
                    .term = status_.term,
                    .index = peer.match_index,
                    .committed = std::min(peer.match_index, status_.commit_index)};
    }

    /// Called in each turn. Announces a mark to the other replicas, and advises the operator once.
    void advance() {
        if (storage_.contradiction() && !transport_.introduction().is_contradicted)
            announce_contradiction();
        if (!has_rolled_back() || !storage_.is_forgotten_durable()) return;
        if (transport_.introduction().disk != Introduction::lost) announce_loss();
        if (!tell_commands_) return;
        for (const Peer& peer : transport_.peers())
            if (peer.said.disk == Introduction::log)
                return std::exchange(tell_commands_, nullptr)(peer);
    }

    std::optional<Acknowledgement> acknowledged_by(ReplicaId id) const {
        const auto found = acknowledged_.find(id);
        return found == acknowledged_.end() ? std::nullopt : std::optional(found->second);
    }

    void check_reminder(const Introduction& theirs) {
        LITTLE_RAFT_ASSERT(theirs.you_acknowledged, "the introduction has a reminder");
        if (keeps_replica_out() || !belongs_to_cluster_of(theirs)) return;
        if (theirs.you_acknowledged->proves_loss(status_.term, status_.last_log_index))
            storage_.save_forgotten(*theirs.you_acknowledged);
    }

    void on_contradiction(ReplicaId leader) {
        if (!keeps_replica_out()) storage_.save_contradiction({leader, status_.commit_index});
    }

 private:
    bool has_rolled_back() const { return storage_.forgotten().has_value(); }

    /// Terms and indexes of another cluster prove nothing.
    bool belongs_to_cluster_of(const Introduction& theirs) const {
        if (!storage_.identity().empty()) return storage_.identity() == theirs.identity;
        // Safety: the disk may have gone back to a time before the replica knew the identity.
        const std::string& founded = transport_.introduction().mark.identity;
        if (!founded.empty()) return founded == theirs.identity;
        // A replica without a term may be new, and Bootstrap decides for it. A replica with a
        // later term and no log may be receiving its first snapshot, in a recovered cluster.
        return status_.last_log_index > Index{} ||
               (status_.term > Term{} && status_.term <= theirs.you_acknowledged->term);
    }

    void announce_loss() {
        Introduction introduction = transport_.introduction();
        introduction.disk = Introduction::lost;
        transport_.introduce(std::move(introduction));
        log_.critical(
            "this replica is not participating: its disk was rolled back, for example by restoring "
            "it from a copy. It no longer has entry {}, which it had acknowledged in term {}, so "
            "letting it vote could lose acknowledged writes. A restart will not fix this",
            storage_.forgotten()->index.value, storage_.forgotten()->term.value);
        log_.critical(
            "If its most recent disk still exists, put that disk back, and then transfer the "
            "leadership. If the other replicas do not form a majority, run --alone on the most "
            "up-to-date of them");
        log_.critical(
            "If restored replicas have served clients, {} may have the only copy of their "
            "writes. In that case, copy it to a safe place first",
            storage_.directory());
        log_.critical("To replace this replica, stop it, empty {}, and {}", storage_.directory(),
                      tell_commands_ ? "add a replica with a new id. The exact commands will be "
                                       "logged once another replica is connected"
                                     : "start it again. It will then join with a new id");
    }

    void announce_contradiction() {
        Introduction introduction = transport_.introduction();
        introduction.is_contradicted = true;
        transport_.introduce(std::move(introduction));
        log_.critical(
            "this replica is quarantined: it has committed entries up to {}, but the leader, "
            "replica {}, has a different history. Disks in this cluster were rolled back. Keep {}: "
            "it may have the only copy of acknowledged writes. A restart will not fix this",
            storage_.contradiction()->committed.value, storage_.contradiction()->leader.value,
            storage_.directory());
        log_.critical(
            "To continue with this replica's data, stop all replicas and run --alone here, which "
            "discards what the others have written since. To continue with their data, copy this "
            "directory to a safe place, and replace this replica");
    }

    Transport& transport_;
    Storage& storage_;
    const Status& status_;
    Duration election_timeout_;
    TellCommands tell_commands_;
    Logger log_ = transport_.logger();
    std::map<ReplicaId, Acknowledgement> acknowledged_;  // The latest of each follower.
    std::optional<Time> waits_until_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ROLLBACK_GUARD_HPP
