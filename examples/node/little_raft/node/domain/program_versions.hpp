// The versions of the user's program: which ones a program has, and why a program does not fit a
// cluster. engine/versions/upgrades.hpp says how the version in force rises.
#ifndef LITTLE_RAFT_NODE_PROGRAM_VERSIONS_HPP
#define LITTLE_RAFT_NODE_PROGRAM_VERSIONS_HPP

#include <fmt/format.h>

#include <cstdint>
#include <string>

#include "little_raft.hpp"

namespace little_raft::node::detail {

/// The version of a machine that declares none, and of all data of little_raft 0.2.0.
inline constexpr std::uint64_t first_node_version = 1;

/// This is a stored format.
struct ProgramVersions {
    std::uint64_t min = first_node_version;  ///< M::node_version_min.
    std::uint64_t max = first_node_version;  ///< M::node_version.
    std::uint64_t hold = 0;                  ///< The replica's --hold-version, or 0 without it.

    bool has(std::uint64_t version) const { return min <= version && version <= max; }
    /// The highest version that this process agrees to.
    std::uint64_t limit() const { return hold > 0 && hold < max ? hold : max; }
    std::string text() const {
        return min == max ? fmt::format("only version {}", max)
                          : fmt::format("versions {} to {}", min, max);
    }

    friend bool operator==(const ProgramVersions&, const ProgramVersions&) = default;
};

/// What a replica tells the others in its introduction.
struct ProgramNotice {
    ProgramVersions program = {};
    std::uint64_t in_force = 0;  ///< The version in the directory, or 0 before it has a cluster.

    friend bool operator==(const ProgramNotice&, const ProgramNotice&) = default;
};

/// Why a program cannot use `data`, which is at `version`, and what the operator can do.
inline std::string explain_missing_version(const ProgramVersions& program, std::uint64_t version,
                                           std::string_view data) {
    LITTLE_RAFT_ASSERT(!program.has(version), "the version is missing");
    const std::string problem =
        fmt::format("{} is at version {} of the state machine, but this binary supports {}", data,
                    version, program.text());
    if (version > program.max)
        return fmt::format(
            "{}. Start a binary with node_version {} or later. The only way to roll back is to "
            "restore a backup from before the upgrade",
            problem, version);
    return fmt::format(
        "{0}. Use a binary with node_version_min {1} or lower until version {2} is active and "
        "every replica has saved a snapshot since then",
        problem, version, program.min);
}

/// Returns why the replica with the notice `own` cannot work with the replica with `other`, or no
/// text if it can. The loop asks this at the handshake.
inline std::string explain_misfit(const ProgramNotice& own, const ProgramNotice& other,
                                  std::string_view own_name) {
    const bool is_too_old = own.program.max < other.in_force;
    // A replica that knows its cluster may be ahead of the other replica.
    const bool is_too_new =
        own.in_force == 0 && other.in_force > 0 && own.program.min > other.in_force;
    if (!is_too_old && !is_too_new) return {};
    return fmt::format(
        "version {0} of the state machine is active, but {1} supports {2}: start a binary with "
        "version {0} there",
        other.in_force, own_name, own.program.text());
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PROGRAM_VERSIONS_HPP
