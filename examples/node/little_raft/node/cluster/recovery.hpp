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
inline bool has_history(const std::string& directory) {
    if (!has_data(directory)) return false;
    if (Segments::has_batches(directory)) return true;
    if (!std::filesystem::exists(directory + "/snapshot")) return false;
    const auto origin = Origin::file_in(directory).read_value<Origin>();
    return !origin || origin->next_identity.empty() || !origin->identity.empty();
}

inline void require_no_gap(const auto& snapshot, const auto& stored) {
    if (stored.last_included.index > (snapshot ? snapshot->last_included.index : Index{}))
        throw DiskError("the snapshot is missing, or older than the log");
}

}  // namespace detail

/// Reads a backup that is to be restored to this directory.
inline Snapshot<SharedBytes, Membership> read_backup(const std::string& file,
                                                     const std::string& directory) {
    if (detail::has_history(directory))
        throw DiskError("there is data in " + directory +
                        ": a backup is restored to a directory without");
    auto snapshot = SnapshotFile<>(file).read();
    if (!snapshot) throw DiskError("there is no file " + file);
    return std::move(*snapshot);
}

/// Gives the machine all that is stored, whether it was committed or not.
template <class T>
History replay(DiskStorage<T>& storage, auto& machine) {
    if (!storage.has_log()) throw DiskError("this replica has no log: choose one that has");
    auto snapshot = storage.snapshot();
    const auto stored = storage.load();
    detail::require_no_gap(snapshot, stored);
    if (snapshot) {
        machine.set_snapshot(*snapshot);
        snapshot->data = {};
    }
    History history = detail::follow_log(
        snapshot, stored, [&](const T& transition) { machine.apply_transition(transition); });
    history.last.term = std::max(history.last.term, stored.term);
    return history;
}

/// Makes this replica the only member of a new cluster. `save(identity)` returns the bytes of the
/// state, with that identity in it.
///
/// Safety: the new identity keeps the replicas of the old cluster away. The snapshot is of a later
/// term than the log, so it replaces the log as a whole, as one from a leader would. Until it is
/// there, nothing has changed.
template <class T>
void begin_anew(DiskStorage<T>& storage, ReplicaId id, LogPosition last, const auto& save) {
    const std::string identity = random_bytes(identity_size);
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
template <class T>
bool move_members(DiskStorage<T>& storage, const std::vector<Member>& moves) {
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
    if (auto snapshot = storage.snapshot()) {
        change(snapshot->membership);
        storage.save_snapshot(std::move(*snapshot));
    }
    auto stored = storage.load();
    for (auto& entry : stored.entries)
        if (auto* membership = std::get_if<Membership>(&entry.command)) change(*membership);
    if (!unknown.empty())
        throw DiskError(fmt::format("this replica knows no member {}; nothing was changed",
                                    unknown.begin()->first.value));
    storage.expect_move();
    storage.append(stored.last_included.index + 1, stored.entries);
    storage.sync_and_wait();
    return changed;
}

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_RECOVERY_HPP
