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
    // The files of version 0.1.0b end here.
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
    // The files of version 0.7.0 end here.
    std::uint64_t hold_version = 0;  ///< The last --hold-version, or 0.
    /// The identity of the cluster from which a recovery has taken the data. See OldClusterWatch.
    std::string former_identity = {};
    std::optional<Outvoted> outvoted = {};
    /// No replica has run on the directory yet. A start that fails before it opens the user's
    /// database does not count.
    bool awaits_first_start = false;

    /// The formats 1 to 4 differ only in this line.
    static constexpr std::string_view first_line = "little_raft replica 4\n";

    template <class Disk = PosixDisk>
    static BasicCheckedFile<Disk> file_in(const std::string& directory) {
        return {directory + "/replica", first_line, "little_raft replica 3\n"};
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
            file.format = "little_raft replica 2\n";
            file.other_format = "little_raft replica 1\n";
            found = file.template read_value<Origin>();
        }
        // Version 0.8.0 has stored a placeholder there.
        if (found && found->awaits_first_start) found->lease_timeout = {};
        return found;
    }
    template <class Disk>
    void write_to(const std::string& directory) const {
        file_in<Disk>(directory).write(to_bytes(*this));
    }
};

/// Whether a replica has ever been started there.
template <class Disk = PosixDisk>
bool has_data(const std::string& directory) {
    return Disk::exists(directory + "/replica") || Disk::exists(directory + "/snapshot");
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ORIGIN_HPP
