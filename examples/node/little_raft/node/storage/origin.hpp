// The file `replica`: whose directory this is, and how it began.
#ifndef LITTLE_RAFT_NODE_ORIGIN_HPP
#define LITTLE_RAFT_NODE_ORIGIN_HPP

#include <set>

#include "../util/bootstrap_mark.hpp"
#include "files.hpp"
#include "little_raft.hpp"

namespace little_raft::node {

/// What a replica is told when it starts for the first time, and need not be told again.
struct Start {
    std::string address = {};  ///< Where others reach it; empty: as before.
    /// Of a new cluster; none for one that joins. Nothing: as before.
    std::optional<std::vector<Member>> members = {};
};

/// The content of the file `replica`.
struct Origin {
    std::string cluster;
    ReplicaId id;
    std::string log_marker;  ///< Of the log that belongs to it.
    std::string address;
    std::vector<Member> members;
    bool marked = false;
    std::string identity;
    std::string next_identity;  ///< Drawn by a recovery: the only one that may replace `identity`.
    // Version 0.1.0 ignores the following, and drops them when it writes the file.
    detail::BootstrapMark mark = {};
    std::set<std::string> former_addresses = {};  ///< From which a recovery has moved this replica.
    std::uint64_t session = 0;  ///< Of the last process, if the next one is to close it.

    static CheckedFile file_in(const std::string& directory) {
        return {directory + "/replica", "little_raft replica 1\n"};
    }
};

/// Whether a replica has ever been started there.
inline bool has_data(const std::string& directory) {
    return std::filesystem::exists(directory + "/replica") ||
           std::filesystem::exists(directory + "/snapshot");
}

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_ORIGIN_HPP
