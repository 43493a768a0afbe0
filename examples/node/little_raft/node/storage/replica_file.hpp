// Whose directory this is: its lock, and the file `replica`. That file is small and seldom
// written. A change is written at once in the background, and does not wait for the log's next
// sync.
#ifndef LITTLE_RAFT_NODE_REPLICA_FILE_HPP
#define LITTLE_RAFT_NODE_REPLICA_FILE_HPP

#include "../util/printable.hpp"
#include "origin_writer.hpp"
#include "storage_options.hpp"

namespace little_raft::node::detail {

/// A replica that used another replica's log, or misread a later format, would break Raft's
/// promises. So the file names the owner and the versions, and is durable before the data that it
/// describes. The thread that opens the storage calls claim(). Afterwards the loop changes a copy
/// in memory, and the disk thread or a snapshot job writes that copy.
///
/// DiskStorage derives from this class.
template <class Disk>
class ReplicaFile {
 public:
    ReplicaFile(const ReplicaFile&) = delete;

    /// The path is absolute.
    const std::string& directory() const { return directory_; }
    /// The start options, with stored values in place of those that were left out.
    const Start& start() const { return start_; }

    /// Whether a durable mark says that this replica takes part in the first start; see Bootstrap.
    bool is_marked() const { return bootstrap_mark().has_value(); }
    void save_mark(bool marked, detail::BootstrapMark mark = {}) {
        origin_.marked = marked;
        origin_.mark = std::move(mark);
        save();
    }
    /// Returns the mark only once it is durable.
    std::optional<detail::BootstrapMark> bootstrap_mark() const { return writer_.durable_mark(); }

    /// What this replica had acknowledged, if its disk went back in time; see RollbackGuard. It
    /// stays until a recovery makes a new cluster of this directory.
    const std::optional<detail::Acknowledgement>& forgotten() const { return origin_.forgotten; }
    bool is_forgotten_durable() const { return writer_.is_forgotten_durable(); }
    void save_forgotten(const detail::Acknowledgement& acknowledgement) {
        origin_.forgotten = acknowledgement;
        save();
    }
    /// Records committed entries that the cluster has lost. It stays as long as forgotten() does.
    const std::optional<detail::Contradiction>& contradiction() const {
        return origin_.contradiction;
    }
    void save_contradiction(const detail::Contradiction& contradiction) {
        origin_.contradiction = contradiction;
        save();
    }

    /// A recovery clears this too, because the operator has then chosen this replica's state.
    const std::optional<detail::Outvoted>& outvoted() const { return origin_.outvoted; }
    void save_outvoted(const std::optional<detail::Outvoted>& outvoted) {
        if (std::exchange(origin_.outvoted, outvoted) != outvoted) save();
    }

    /// The cluster's identity, or empty if unknown. It is durable before any later snapshot.
    const std::string& identity() const { return origin_.identity; }
    /// Records the first identity, or the identity that a recovery has announced. Safety: any other
    /// identity makes the storage fail, and nothing is written any more.
    void save_identity(const std::string& identity) {
        if (identity == origin_.identity) return;
        if (!origin_.identity.empty() && identity != origin_.next_identity)
            return owner_.fail(
                DiskError::of_damage(directory_ + "/snapshot belongs to another cluster").what());
        if (identity == origin_.next_identity) {
            origin_.forgotten.reset();
            origin_.contradiction.reset();
            origin_.outvoted.reset();
        }
        origin_.identity = identity;
        save();
    }
    /// A recovery is about to save a snapshot with this identity.
    void expect_identity(const std::string& identity) {
        origin_.next_identity = identity;
        origin_.mark = {};
        save();
    }
    /// See Origin::former_identity.
    const std::string& former_identity() const { return origin_.former_identity; }
    void save_former_identity(const std::string& identity) {
        if (std::exchange(origin_.former_identity, identity) != identity) save();
    }
    /// A recovery may be about to give this replica another address.
    void expect_move() {
        if (!stored_address_.empty()) origin_.former_addresses.insert(stored_address_);
        save();
    }

    /// See Origin::session.
    std::uint64_t session() const { return origin_.session; }
    void save_session(std::uint64_t session) {
        if (std::exchange(origin_.session, session) != session) save(/*is_hint=*/true);
    }

    /// What a program must understand to open the directory. It is durable before the entries and
    /// snapshots that are saved later.
    std::uint64_t cluster_version() const { return origin_.cluster_version; }
    void raise_cluster_version(std::uint64_t version) {
        if (version <= origin_.cluster_version) return;
        origin_.cluster_version = version;
        save();
    }
    void require_version(std::uint64_t needed, std::uint64_t version_max) const {
        if (needed > version_max)
            throw DiskError(
                fmt::format("{} needs cluster version {}, but this binary supports only up to {}: "
                            "start a newer binary, or raise --cluster-version-max",
                            directory_, needed, version_max));
    }

    /// See Origin::node_version. It is durable before the snapshots that are saved later.
    std::uint64_t node_version() const { return origin_.node_version; }
    std::uint64_t durable_node_version() const { return writer_.durable_node_version(); }
    void save_node_version(std::uint64_t version) {
        if (std::exchange(origin_.node_version, version) != version) save();
    }

    /// The last --hold-version, until the version has risen above it. Otherwise 0.
    std::uint64_t held_version() const {
        return origin_.hold_version >= origin_.node_version ? origin_.hold_version : 0;
    }
    void end_hold() {
        if (std::exchange(origin_.hold_version, 0) != 0) save();
    }

    /// See Origin::empty_database_version.
    std::uint64_t empty_database_version() const { return origin_.empty_database_version; }
    void save_empty_database_version(std::uint64_t version) {
        if (std::exchange(origin_.empty_database_version, version) != version) save();
    }

    /// See Origin::awaits_first_start.
    bool awaits_first_start() const { return origin_.awaits_first_start; }
    void record_first_start() {
        if (std::exchange(origin_.awaits_first_start, false)) save();
    }

    /// See Origin::lease_timeout.
    Duration durable_lease_timeout() const { return writer_.durable_lease_timeout(); }
    void save_lease_timeout(Duration timeout) {
        if (std::exchange(origin_.lease_timeout, timeout) != timeout) save();
    }

 protected:
    struct Owner {
        std::function<void()> write_soon;  ///< Has write_changes() called in the background.
        std::function<void(const std::string& why)> fail;
    };

    /// Locks the directory, and reads the file if there is one. Throws DiskError.
    ReplicaFile(const StorageOptions& options, Owner owner)
        : owner_(std::move(owner)), directory_(Disk::absolute(options.directory)) {
        if (found_) require_version(found_->cluster_version, options.cluster_version_max);
    }

    const BasicDirectoryLock<Disk>& lock() const { return lock_; }
    const std::string& path() const { return path_; }
    /// Whether the file was there when the directory was opened.
    bool was_found() const { return found_.has_value(); }
    /// A recovery has begun to make a new cluster of this directory.
    bool expects_identity() const { return !origin_.next_identity.empty(); }

    /// What the log in the directory says.
    struct LogFacts {
        std::string marker;
        bool exists;          ///< There is a log, or at least a term.
        std::string address;  ///< This replica's address in the membership in force, or empty.
    };

    /// Makes the directory this replica's, durably. Throws DiskError if it is another replica's.
    void claim(const StorageOptions& options, const LogFacts& log) {
        if (!found_ && log.exists) throw DiskError::of_damage(path_ + " is missing");
        if (found_) take_found(options, log);
        take_start(options, log);
        if (options.hold_version >= origin_.node_version)
            origin_.hold_version = options.hold_version;
        if (options.restores && origin_.next_identity.empty()) origin_.next_identity = not_drawn;
        origin_.awaits_first_start =
            options.defers_first_start && (!found_ || found_->awaits_first_start);
        if (!found_ || to_bytes(*found_) != to_bytes(origin_)) origin_.write_to<Disk>(directory_);
        writer_.on_durable(origin_);
    }

    /// Any thread may call this. On return, all that was saved is durable. Throws DiskError.
    void write_changes() { writer_.flush(); }

 private:
    /// This stored value marks a restore that has yet to draw its identity.
    static constexpr const char* not_drawn = "not drawn";

    /// Checks that the file fits the log and this replica. Another replica may take the directory
    /// only if the owner has promised nothing, and must then replace a stored address with its own.
    void take_found(const StorageOptions& options, const LogFacts& log) {
        const Origin& found = *found_;
        if (found.log_marker != log.marker)
            throw DiskError::of_damage("the log in " + directory_ + " belongs to another replica");
        bool own = found.cluster == options.cluster && found.id == options.id;
        bool loses_start = !found.address.empty() && options.start.address.empty();
        if (!own && (log.exists || found.marked || loses_start))
            throw DiskError(fmt::format("{} belongs to replica {} of cluster '{}'", directory_,
                                        found.id.value, printable(found.cluster)));
        if (own) origin_ = found;
    }

    /// Merges the start options into the stored values. A given address comes first, unless the
    /// replica has moved away from it. The address in the log comes next.
    void take_start(const StorageOptions& options, const LogFacts& log) {
        const Start& told = options.start;
        origin_.cluster = options.cluster;
        origin_.id = options.id;
        origin_.log_marker = log.marker;
        stored_address_ = log.address;
        if (!stored_address_.empty()) origin_.address = stored_address_;
        // A supervisor repeats the first command line, also after a move.
        const bool is_outdated = told.members && origin_.former_addresses.contains(told.address);
        if (!told.address.empty() && !is_outdated) origin_.address = told.address;
        if (!stored_address_.empty() && origin_.address != stored_address_)
            Logger{options.on_event}.warn(
                "this replica was started with the address {}, but the other members expect it at "
                "{}. Start it with that address, or use --move if all replicas have new addresses",
                origin_.address, stored_address_);
        if (told.members) origin_.members = *told.members;
        start_ = {origin_.address, origin_.members};
    }

    void save(bool is_hint = false) {
        writer_.save(origin_, is_hint);
        owner_.write_soon();
    }

    Owner owner_;
    std::string directory_;
    BasicDirectoryLock<Disk> lock_{directory_};
    std::string path_ = Origin::file_in<Disk>(directory_).path;
    const std::optional<Origin> found_ = Origin::read_from<Disk>(directory_);
    OriginWriter<Disk> writer_{directory_, lock_};
    Origin origin_;
    Start start_;
    std::string stored_address_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_REPLICA_FILE_HPP
