// The file `replica`: whose directory this is, and how it began.
#ifndef LITTLE_RAFT_NODE_ORIGIN_HPP
#define LITTLE_RAFT_NODE_ORIGIN_HPP

#include <set>

#include "../domain/acknowledgement.hpp"
#include "../domain/bootstrap_mark.hpp"
#include "../domain/outvoted.hpp"
#include "../domain/program_versions.hpp"
#include "../util/limits.hpp"
#include "files.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// What a replica is told when it starts for the first time, and need not be told again.
struct Start {
    /// Where others reach the replica. If it is empty, the stored address stays.
    std::string address = {};
    /// The members of a new cluster, or an empty list to join. If unset, the stored list stays.
    std::optional<std::vector<Member>> members = {};
};

/// The content of the file `replica`.
struct Origin {
    std::string cluster;
    ReplicaId id;
    std::string log_marker;  ///< The marker of the log that belongs to this file.
    std::string address;
    std::vector<Member> members;
    bool marked = false;
    std::string identity;
    /// A recovery has drawn this identity. No other identity may replace `identity`.
    std::string next_identity;
    // Version 0.1.0b ignores the following, and drops them when it writes the file.
    BootstrapMark mark = {};
    /// The addresses from which a recovery has moved this replica.
    std::set<std::string> former_addresses = {};
    std::uint64_t session = 0;  ///< The last process's session, if the next process is to close it.
    /// A program needs this cluster version to read the directory.
    std::uint64_t cluster_version = detail::first_cluster_version;
    /// What the replica had acknowledged, if its disk went back in time. See RollbackGuard.
    std::optional<Acknowledgement> forgotten = {};
    /// The version of the user's machine that is in force, once `identity` is known.
    std::uint64_t node_version = detail::first_node_version;
    /// The version of the user's database while that has no position: the node_version_min of the
    /// program that has created it. It is 0 if that version is unknown.
    std::uint64_t empty_database_version = detail::first_node_version;
    /// It is set if the cluster has lost entries that are committed here. See RollbackGuard.
    std::optional<Contradiction> contradiction = {};
    /// For so long after a start, a leader's lease may count on this replica. See LeaseGuard.
    std::chrono::nanoseconds lease_timeout = {};
    // Version 0.7.0 ignores the following, and drops them when it writes the file.
    std::uint64_t hold_version = 0;  ///< The last --hold-version, or 0.
    /// The identity of the cluster from which a recovery has taken the data. See OldClusterWatch.
    std::string former_identity = {};
    std::optional<Outvoted> outvoted = {};
    /// No replica has run on the directory yet. A start that fails before it opens the user's
    /// database does not count.
    bool awaits_first_start = false;

    /// Safety: version 0.2.0 would ignore `forgotten`, and vote. It refuses this format.
    static constexpr std::string_view format_with_forgotten = "little_raft replica 3\n";
    /// Safety: version 0.3.0 would ignore `contradiction`, and overwrite the log.
    static constexpr std::string_view format_with_contradiction = "little_raft replica 4\n";

    /// Version 0.7.0 writes the file only when a field that it knows changes, so it could run and
    /// leave `awaits_first_start` set. The file therefore has this `lease_timeout` while that flag
    /// is set. Version 0.7.0 replaces it in its first turns, and thereby drops the flag.
    static constexpr std::chrono::nanoseconds lease_timeout_before_first_start{1};

    /// Version 0.1.0b refuses the second format, which is written once the directory needs more
    /// than the first cluster version.
    template <class Disk = PosixDisk>
    static BasicCheckedFile<Disk> file_in(const std::string& directory) {
        return {directory + "/replica", "little_raft replica 1\n", "little_raft replica 2\n"};
    }
    template <class Disk>
    static std::optional<Origin> read_from(const std::string& directory) {
        auto file = file_in<Disk>(directory);
        std::optional<Origin> found;
        try {
            found = file.template read_value<Origin>();
        } catch (const DiskError& error) {
            if (error.code != 0) throw;
            // A damaged file, or a file of an unknown format, fails again in the same way.
            file.format = format_with_forgotten;
            file.other_format = format_with_contradiction;
            found = file.template read_value<Origin>();
        }
        if (found && found->awaits_first_start) found->lease_timeout = {};
        return found;
    }
    template <class Disk>
    void write_to(const std::string& directory) const {
        auto file = file_in<Disk>(directory);
        if (cluster_version > detail::first_cluster_version) file.format = file.other_format;
        if (forgotten) file.format = format_with_forgotten;
        if (contradiction) file.format = format_with_contradiction;
        Origin stored = *this;
        if (awaits_first_start) stored.lease_timeout = lease_timeout_before_first_start;
        file.write(to_bytes(stored));
    }
};

/// Whether a replica has ever been started there.
template <class Disk = PosixDisk>
bool has_data(const std::string& directory) {
    return Disk::exists(directory + "/replica") || Disk::exists(directory + "/snapshot");
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ORIGIN_HPP
