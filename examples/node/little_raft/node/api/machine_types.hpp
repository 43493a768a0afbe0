// The library's types that a user's machine may name.
#ifndef LITTLE_RAFT_NODE_MACHINE_TYPES_HPP
#define LITTLE_RAFT_NODE_MACHINE_TYPES_HPP

#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>

#include "../domain/cluster_versions.hpp"
#include "little_raft.hpp"

namespace little_raft {

/// The second parameter of `apply`, if it has one, and that of `on_timer` and `on_node_upgrade`. It
/// is the same on all replicas.
struct NodeApplyContext {
    /// Rises from each command to the next, with gaps.
    std::uint64_t number = 0;
    Term term = {};                 ///< The term of the leader that put the command into the log.
    std::string_view cluster = {};  ///< The cluster's identity in hex, valid during the call.
    /// That leader's clock, in whole microseconds. It steps back if that clock does, or if the next
    /// leader's is behind.
    std::chrono::system_clock::time_point time = {};
    /// The version of the machine that is in force; see M::node_version. In `on_node_upgrade` it is
    /// the version that begins.
    std::uint64_t version = 1;
    /// The active cluster version, which selects the rules that a database adapter follows.
    std::uint64_t cluster_version = node::detail::latest_cluster_version;

    /// Returns the short text that an on-disk machine stores with the command's effect.
    std::string position() const { return std::string(cluster) + ":" + std::to_string(number); }
};

/// Throw it from `apply` if this replica alone cannot go on. It stops, and the command has no
/// answer from it.
struct ReplicaFault : std::runtime_error {
    using runtime_error::runtime_error;
};

/// With `using NodeState = NodeStateOffLoop;` a machine lets another thread call its save, load,
/// encode and decode. Nothing else touches the machine meanwhile. Otherwise they run on the loop,
/// where a long save can trigger an election. It also allows `save(std::ostream&)` and
/// `load(std::istream&)`, which do not buffer the whole snapshot. A load should free the old state
/// first, so that the two are never in memory together. Plain fields need none of this, and save
/// fastest in contiguous containers.
struct NodeStateOffLoop {};

/// Whether a machine promises that nothing depends on the iteration order of the unordered
/// containers in its state. Declare `static constexpr bool node_ignores_hash_order = true;` in the
/// machine, or specialize this variable for it. The compiler cannot see a container behind your own
/// save or encode, but check_node can.
template <class M>
inline constexpr bool node_ignores_hash_order = requires {
    requires M::node_ignores_hash_order;
};

/// With `using NodeState = NodeStateOnDisk;` a machine keeps its state in a database. It has:
/// - `void open(const std::filesystem::path& directory)`: the directory exists, and may be empty.
/// - `std::string position() const`: the one stored last; empty if there is none.
/// - `apply(const Command&, const NodeApplyContext&)`: stores `context.position()` and the effect,
///   both or neither. It need not sync. Without an adapter, an exception stops this replica, so
///   return a command's error as its answer, and still store the position. `on_timer` and
///   `on_node_upgrade`, if the machine has them, do the same. Nothing else may write.
/// - `void checkpoint(const std::filesystem::path& directory)`: makes that directory, with files
///   from which open() gets the present state. They must not change afterwards. It may instead
///   return a NodeCheckpointWork. It must neither use symbolic links nor keep the path. An
///   exception fails only that snapshot.
/// - `void close()`: the node may then replace the files, and call open() again.
/// They are called in several threads, but one at a time. Also declare `node_has_thread`, or a
/// stall in the leader's database triggers an election.
///
/// With `static bool node_file_never_changes(std::string_view name)`, the node links a file instead
/// of copying it if that returns true for its path in a checkpoint. Any thread may call it. Safety:
/// the database may delete such a file, but a write to it would corrupt the snapshot.
struct NodeStateOnDisk {};

/// Long work calls this after each step of at most a megabyte, with the bytes of that step. It
/// throws when the work must end, for example because the disk is nearly full.
using NodeOnProgress = std::function<void(std::uint64_t bytes)>;

/// What `checkpoint` may return. The function writes the state as it was when `checkpoint` was
/// called. It runs once, in a worker thread, while commands go on. It is destroyed before `close`,
/// except when the node only has a machine on an adapter drop its caches after an undone command.
using NodeCheckpointWork = std::function<void(const NodeOnProgress&)>;

/// What `node_digest` may return, under the rules of a NodeCheckpointWork.
using NodeDigestWork = std::function<std::uint64_t(const NodeOnProgress&)>;

namespace node::detail {

/// An adapter's open() throws this if a crash has left files that do not match their position.
struct DatabaseNeedsRebuild : std::runtime_error {
    using runtime_error::runtime_error;
};

/// An adapter's open() throws this if the program's settings are at fault, and not the files.
struct UnsafeDatabaseSettings : std::invalid_argument {
    using invalid_argument::invalid_argument;
};

}  // namespace node::detail

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_MACHINE_TYPES_HPP
