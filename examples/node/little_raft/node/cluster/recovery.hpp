// What an operator does to the data of a replica that does not run: a new cluster from a backup, or
// from the one replica that is left; new addresses. All of it throws DiskError.
//
// Each takes effect in one atomic write, and can be repeated if it fails before that.
#ifndef LITTLE_RAFT_NODE_RECOVERY_HPP
#define LITTLE_RAFT_NODE_RECOVERY_HPP

#include "../storage/storage.hpp"
#include "../util/limits.hpp"

namespace little_raft::node {

namespace detail {

/// Whether a restore would destroy something. What an unfinished one has left does not count.
template <class Disk = PosixDisk>
bool has_history(const std::string& directory) {
    if (!has_data<Disk>(directory)) return false;
    if (BasicSegments<Disk>::has_batches(directory)) return true;
    if (!Disk::exists(directory + "/snapshot")) return false;
    const auto origin = Origin::read_from<Disk>(directory);
    return !origin || origin->next_identity.empty() || !origin->identity.empty();
}

inline void require_no_gap(const auto& snapshot, const auto& stored) {
    if (stored.last_included.index > (snapshot ? snapshot->last_included.index : Index{}))
        throw DiskError("the snapshot is missing, or older than the log");
}

inline void require_distinct_addresses(const Membership& membership) {
    std::set<std::string> addresses;
    for (const Member& member : membership.members)
        if (!addresses.insert(member.address).second)
            throw DiskError("two members would have the address " + member.address +
                            "; nothing was changed");
}

}  // namespace detail

/// Reads a backup that is to be restored to this directory.
template <class Disk = detail::PosixDisk>
Snapshot<SharedBytes, Membership> read_backup(const std::string& file,
                                              const std::string& directory) {
    if (detail::has_history<Disk>(directory))
        throw DiskError("there is data in " + directory +
                        ": a backup is restored to a directory without");
    auto snapshot = SnapshotFile<Membership, Disk>(file).read();
    if (!snapshot) throw DiskError("there is no file " + file);
    return std::move(*snapshot);
}

/// Gives the machine all that is stored, whether it was committed or not.
template <class T, class Disk>
History replay(DiskStorage<T, Membership, Disk>& storage, auto& machine) {
    if (!storage.has_log()) throw DiskError("this replica has no log: choose one that has");
    auto snapshot = storage.snapshot();
    const auto stored = storage.load();
    detail::require_no_gap(snapshot, stored);
    if (snapshot) {
        machine.set_snapshot(*snapshot);
        snapshot->data = {};
    }
    History history = detail::follow_log(snapshot, stored, [&](const T& transition) {
        if constexpr (std::is_same_v<decltype(machine.apply_transition(transition)), RaftApplyStep>)
            while (machine.apply_transition(transition) != RaftApplyStep::done) continue;
        else
            machine.apply_transition(transition);
    });
    history.last.term = std::max(history.last.term, stored.term);
    return history;
}

/// Makes this replica the only member of a new cluster. `save(identity)` returns the bytes of the
/// state, with that identity in it.
///
/// Safety: the new identity keeps the replicas of the old cluster away. The snapshot is of a later
/// term than the log, so it replaces the log as a whole, as one from a leader would. Until it is
/// there, nothing has changed.
template <class T, class Disk>
void begin_anew(DiskStorage<T, Membership, Disk>& storage, ReplicaId id, LogPosition last,
                const auto& save) {
    const std::string identity = Disk::random_bytes(identity_size);
    storage.expect_identity(identity);
    storage.expect_move();
    const LogPosition at{{last.term.value + 1}, last.index + 1};
    storage.write_snapshot(
        {at, SharedBytes(save(identity)), {{{id, storage.start().address}}, {}}});
    try {
        storage.compact(at);
        storage.sync_and_wait();
    } catch (const DiskError& error) {
        throw DiskError(fmt::format(
            "{}; the new cluster is complete nevertheless: start it when the disk works",
            error.what()));
    }
    storage.save_identity(identity);
}

/// Lines for the operator who has made a new cluster of the replica `id`.
inline std::string warn_of_old_members(const Membership& old, ReplicaId id) {
    std::string text;
    for (const Member& member : old.members)
        if (member.id != id)
            text += fmt::format(
                "Never start replica {} at {} with its data again: it belongs to the old "
                "cluster.\n",
                member.id.value, member.address);
    return text;
}

/// Gives members new addresses, in the snapshot and the log. False: they had these already.
/// Only the last membership is in force, so the write that changes that one decides.
template <class T, class Disk>
bool move_members(DiskStorage<T, Membership, Disk>& storage, const std::vector<Member>& moves) {
    std::map<ReplicaId, std::string> addresses;
    for (const Member& move : moves) addresses[move.id] = move.address;
    auto unknown = addresses;
    bool changed = false;
    auto change = [&](Membership& membership) {
        for (auto* half : {&membership.members, &membership.outgoing})
            for (Member& member : *half)
                if (auto to = addresses.find(member.id); to != addresses.end()) {
                    changed |= std::exchange(member.address, to->second) != to->second;
                    unknown.erase(member.id);
                }
    };
    auto snapshot = storage.snapshot();
    if (snapshot) change(snapshot->membership);
    auto stored = storage.load();
    for (auto& entry : stored.entries)
        if (auto* membership = std::get_if<Membership>(&entry.command)) change(*membership);
    if (!unknown.empty())
        throw DiskError(fmt::format("this replica knows no member {}; nothing was changed",
                                    unknown.begin()->first.value));
    detail::require_distinct_addresses(
        detail::follow_log(snapshot, stored, [](const T&) {}).membership);
    storage.expect_move();
    if (snapshot) storage.save_snapshot(std::move(*snapshot));
    storage.append(stored.last_included.index + 1, stored.entries);
    storage.sync_and_wait();
    return changed;
}

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_RECOVERY_HPP
