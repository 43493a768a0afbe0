// What an operator does to the data of a replica that does not run: a new cluster from a backup, or
// from the one replica that is left; new addresses. All of it throws DiskError.
//
// Each takes effect in one atomic write, and can be repeated if it fails before that.
#ifndef LITTLE_RAFT_NODE_RECOVERY_HPP
#define LITTLE_RAFT_NODE_RECOVERY_HPP

#include "../../storage/storage.hpp"
#include "../../util/limits.hpp"

namespace little_raft::node::detail {

/// A backup does not tell which members the old cluster has today.
inline constexpr const char* warning_after_restore =
    "All old replicas must stay stopped: a majority of them would continue as the old cluster.\n";

/// Whether a restore would destroy something. What an unfinished one has left does not count.
template <class Disk = PosixDisk>
bool has_history(const std::string& directory) {
    if (!has_data<Disk>(directory)) return false;
    if (BasicSegments<Disk>::has_batches(directory)) return true;
    if (!Disk::exists(directory + "/snapshot")) return false;
    const auto origin = Origin::read_from<Disk>(directory);
    return !origin || origin->next_identity.empty() || !origin->identity.empty();
}

inline void require_distinct_addresses(const Membership& membership) {
    std::set<std::string> addresses;
    for (const Member& member : membership.members)
        if (!addresses.insert(member.address).second)
            throw DiskError("two members would have the address " + member.address +
                            "; nothing was changed");
}

inline constexpr std::size_t tar_signature_at = 257;
inline constexpr std::string_view tar_signature = "ustar";

/// Whether a file that begins like this has the signature of gzip, zstd, xz, bzip2, lz4, zip or
/// tar.
inline bool is_packed(std::string_view head) {
    for (const char* signature :
         {"\x1f\x8b", "\x28\xb5\x2f\xfd", "\3757zXZ", "BZh", "\x04\x22\x4d\x18", "PK\3\4"})
        if (head.starts_with(signature)) return true;
    return head.size() > tar_signature_at && head.substr(tar_signature_at) == tar_signature;
}

/// Names the usual mistakes, for which a good backup would otherwise be called damaged.
template <class Disk>
void require_form_of_backup(const std::string& path) {
    if (!Disk::exists(path)) throw DiskError("there is no file " + path);
    if (!Disk::is_regular_file(path))
        throw DiskError(path +
                        " is a pipe, a device or a directory, but a backup is read more than once, "
                        "so it must be a regular file");
    const typename Disk::File file(path, O_RDONLY);
    if (file.size() == 0) throw DiskError(path + " is empty");
    const std::uint64_t size = tar_signature_at + tar_signature.size();
    std::string head(static_cast<std::size_t>(std::min(file.size(), size)), '\0');
    read_exactly(file, path, 0, head);
    // The format's number follows, and OpenSnapshot tells one of a later release from damage.
    if (head.starts_with(snapshot_format.substr(0, snapshot_format.rfind(' ')))) return;
    if (is_packed(head))
        throw DiskError(path + " is compressed or an archive: unpack it, and restore the result");
    throw DiskError(path +
                    " does not begin like a backup: check that it is the right file, and that it "
                    "was copied without a conversion, or restore another copy");
}

/// Checks a backup that is to be restored to this directory.
template <class Disk = PosixDisk>
auto open_backup(const std::string& file, const std::string& directory, const Logger& log = {}) {
    if (has_history<Disk>(directory))
        throw DiskError("there is already data in " + directory +
                        ": restore the backup to an empty directory");
    const std::string option = "--restore: ";
    try {
        require_form_of_backup<Disk>(file);
        return open_checked<Membership, Disk>(file, SnapshotCheck::with_checkpoint, log);
    } catch (const DiskError& error) {
        const char* advice = "restore another copy of this backup, or an earlier backup";
        DiskError named(option + error.with_advice(advice).what());
        named.code = error.code;
        throw named;
    } catch (const std::filesystem::filesystem_error& error) {
        throw DiskError::of_code(option + "cannot open " + file, error.code().value());
    }
}

/// Makes this replica the only member of a new cluster. `write(identity, draft)` writes the state
/// with that identity in it, and finishes the draft.
///
/// Safety: the new identity keeps the replicas of the old cluster away. The snapshot is of a later
/// term than the log, so it replaces the log as a whole, as one from a leader would. Until it is
/// there, nothing has changed.
template <class T, class Disk>
void force_new_cluster(DiskStorage<T, Membership, Disk>& storage, ReplicaId id, LogPosition last,
                       const auto& write) {
    const std::string identity = Disk::random_bytes(identity_size);
    storage.expect_identity(identity);
    storage.expect_move();
    const LogPosition at{{last.term.value + 1}, last.index + 1};
    const auto draft = storage.snapshots().begin_own({at, {{{id, storage.start().address}}, {}}});
    write(identity, *draft);
    storage.install(*draft);
    remove_kept_files<Disk>(storage.directory());
    try {
        storage.compact(at);
        storage.sync_and_wait();
    } catch (const DiskError& error) {
        throw DiskError(fmt::format(
            "{}; the new cluster was created nevertheless: start it once the disk works again",
            error.what()));
    }
    storage.save_identity(identity);
}

/// The stored snapshot with other members, for DiskStorage::save_received. A checkpoint is shared.
template <class T, class Disk>
auto copy_snapshot(DiskStorage<T, Membership, Disk>& storage, const Membership& membership) {
    const auto snapshot = storage.open_snapshot();
    const SnapshotHead<Membership>& head = snapshot->head();
    auto draft =
        storage.snapshots().begin_received({head.last_included, membership, head.checkpoint});
    SnapshotReader<Membership, Disk> reader(snapshot);
    for_each_block<Disk>(0, head.data_size, ignore_bytes,
                         [&](std::uint64_t at, std::string& block) {
                             reader.read_checked(at, block);
                             draft->write(at, block);
                         });
    draft->finish();
    return draft;
}

/// Gives the machine all that is stored, whether it was committed or not. One that streams its
/// snapshots has `load_stored(open_snapshot)`.
template <class T, class Disk>
History replay(DiskStorage<T, Membership, Disk>& storage, auto& machine) {
    if (!storage.has_log())
        throw DiskError("this replica has no log: choose a replica that has one");
    storage.refuse_missing_snapshot();
    const auto snapshot = storage.open_snapshot();
    const auto stored = storage.load();
    History history = detail::history_of(snapshot);
    if constexpr (requires { machine.load_stored(snapshot); })
        machine.load_stored(snapshot);
    else if (snapshot)
        machine.set_snapshot(detail::read_whole(snapshot));
    history = detail::follow_log(
        history, stored, [&](const T& transition, [[maybe_unused]] LogPosition at) {
            if constexpr (requires { machine.register_raft_position(at); })
                machine.register_raft_position(at);
            if constexpr (std::is_same_v<decltype(machine.apply_transition(transition)),
                                         RaftApplyStep>)
                while (machine.apply_transition(transition) != RaftApplyStep::done) continue;
            else
                machine.apply_transition(transition);
        });
    history.last.term = std::max(history.last.term, stored.term);
    return history;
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
    History snapshot = detail::history_of(storage.open_snapshot());
    change(snapshot.membership);
    auto stored = storage.load();
    for (auto& entry : stored.entries)
        if (auto* membership = std::get_if<Membership>(&entry.command)) change(*membership);
    if (!unknown.empty())
        throw DiskError(
            fmt::format("this replica does not know of a member {}; nothing was changed",
                        unknown.begin()->first.value));
    detail::require_distinct_addresses(detail::follow_log(snapshot, stored).membership);
    storage.expect_move();
    if (storage.open_snapshot())
        storage.save_received(detail::copy_snapshot(storage, snapshot.membership));
    storage.append(stored.last_included.index + 1, stored.entries);
    storage.sync_and_wait();
    return changed;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_RECOVERY_HPP
