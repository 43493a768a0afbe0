// The laws about the kept log. The Ledger notices a wrong entry only if a follower is sent it. So
// these laws read all that a replica offers.
#ifndef LITTLE_RAFT_NODE_KEPT_LOG_LAWS_HPP
#define LITTLE_RAFT_NODE_KEPT_LOG_LAWS_HPP

#include "../../storage/kept_log.hpp"
#include "../../storage/log_batch.hpp"
#include "../world/clients.hpp"

namespace little_raft::node::detail::simulation {

/// SimulatedCluster calls check() periodically, in the simulation's thread.
class KeptLogLaws {
 public:
    /// The arguments must outlive this object.
    KeptLogLaws(World& world, const Computers& computers) : world_(world), computers_(computers) {}

    /// A majority has lost these committed entries, so each of them has two terms.
    std::set<Index> lost_entries;

    void check(const Computer& computer, const NodeStatus& status) {
        if (computer.has_lost_data || status.identity.empty()) return;
        const KeptLog<SimulatedDisk>& kept = computer.run()->loop->kept_log();
        if (status.raft.role == Role::leader) check_followers(status.raft, kept);
        require_committed(status, status.raft.snapshot);
        Index& checked = checked_[computer.run()->number];
        while (const auto segment = kept.find(std::max(checked, kept.base()) + 1)) {
            Index index = segment->range.before.index;
            for (const auto& entry : read(computer, *segment, kept.marker()))
                require_committed(status, {entry.term, ++index});
            checked = segment->range.last.index;
        }
    }

 private:
    /// Entries with the same index and term are equal [Raft 5.3].
    void require_committed(const NodeStatus& status, LogPosition at) {
        if (lost_entries.contains(at.index)) return;
        const Term first = terms_[status.identity].try_emplace(at.index, at.term).first->second;
        world_.verdict.require(
            first == at.term, "an entry in the retained log equals the committed entry", [&] {
                return fmt::format("replica {} has term {} at entry {}, and another has term {}",
                                   status.raft.id.value, at.term.value, at.index.value,
                                   first.value);
            });
    }

    /// Reads a copy of the segment, so that the faults of the replica's disk do not interfere.
    std::vector<Entry<Proposal, Membership>> read(const Computer& computer, KeptSegment segment,
                                                  const std::string& marker) {
        const std::shared_ptr<Inode> file = computer.volume.find(segment.path);
        if (!file) return {};  // Another file has needed its room.
        // After a loss of power, a file may have an old name in kept/, although it has been reused.
        const bool may_be_stale = computer.volume.unsynced_losses > 0 && !segment.may_be_reused &&
                                  segment.path.starts_with(kept_directory_in(Computer::directory));
        Volume copy;
        copy.create(segment.path = "/copy")->visible = file->visible;
        Process process(world_.scheduler, copy, world_.wires, 0, 0);
        const InProcess in_process(&process);
        try {
            return read_kept_entries<Proposal, Membership, SimulatedDisk>(segment, marker);
        } catch (const DiskError&) {
            if (!may_be_stale) throw;
            return {};
        }
    }

    /// A leader must not send a snapshot to a follower whose missing entries are all still kept.
    void check_followers(const Status& leader, const KeptLog<SimulatedDisk>& kept) {
        for (const Progress& peer : leader.progress) {
            const Computer& follower = computers_[as_size(peer.id.value - 1)];
            const Index sent = peer.kept_prev.index;
            if (std::exchange(sent_[{leader.term, peer.id}], sent) < sent &&
                peer.match_index >= sent)
                world_.record_feature("a catch-up from the kept log");
            if (peer.state != Progress::snapshot || !follower.run() || follower.has_lost_data)
                continue;
            const Status has = follower.status().raft;
            const Index stored = std::min(has.commit_index, has.progress.front().match_index);
            // The follower may just have installed an earlier snapshot.
            const bool suffices = kept.base() < stored && stored + 1 < peer.next_index &&
                                  has.snapshot.index < stored && has.term == leader.term;
            world_.verdict.require(
                !suffices, "no snapshot is sent while the retained log suffices", [&] {
                    return fmt::format("replica {} has entry {}", peer.id.value, stored.value);
                });
        }
    }

    World& world_;
    const Computers& computers_;
    std::map<std::string, std::map<Index, Term>> terms_;  // The key is a cluster's identity.
    std::map<std::uint64_t, Index> checked_;              // The key is ReplicaProcess::number.
    std::map<std::pair<Term, ReplicaId>, Index> sent_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_KEPT_LOG_LAWS_HPP
