// Numbers that several layers must agree on.
#ifndef LITTLE_RAFT_NODE_LIMITS_HPP
#define LITTLE_RAFT_NODE_LIMITS_HPP

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace little_raft::node::detail {

/// Bytes of a cluster's identity.
inline constexpr std::size_t identity_size = 16;

inline constexpr std::size_t command_bytes_max = std::size_t{16} << 20;

inline constexpr std::size_t key_bytes_max = 255, advertised_bytes_max = 1024,
                             secret_bytes_min = 16;

/// Up to this size, copying a command costs less than allocating for it.
inline constexpr std::size_t small_command_bytes_max = 2048;

/// Each cluster begins at this version, and stored data that names no version has it. See
/// cluster/version_gate.hpp.
inline constexpr std::uint64_t first_cluster_version = 1;

/// The simulation lowers these, so that a short run reaches them.
struct Tuning {
    std::uint64_t segment_bytes = std::uint64_t{8} << 20;
    /// More than there can be members. Sessions of processes that have ended expire first.
    std::uint64_t sessions_max = 256;
    /// A message with one batch of this size needs no parts; see Channel.
    std::size_t batch_bytes = std::size_t{252} << 10;
    /// These limit one replica's batches, and suffice for 2 Gbit/s at a round trip of 30 ms.
    std::size_t in_flight_max = 64, in_flight_bytes_max = std::size_t{8} << 20;
    /// A turn ends after the batch with which it has answered this many of this replica's commands.
    std::uint64_t answers_per_turn = 1000;
    /// See TransportOptions::queue_max.
    std::size_t queue_bytes_max = std::size_t{64} << 20;
    /// Snapshots are written and read in blocks of this size, and sent in chunks.
    std::size_t block_bytes = std::size_t{1} << 20, chunk_bytes = std::size_t{256} << 10;
    /// So much of a snapshot may stay in the page cache; see drop_behind.
    std::uint64_t cached_snapshot_bytes = std::uint64_t{64} << 20;
    /// These limit the tables of idempotency keys and of clients. Safety: they decide what the log
    /// means, so they can never change.
    std::size_t keys_max = 250'000;
    std::chrono::microseconds key_age_min = std::chrono::minutes(1);
    /// So do these limits of EvictedKeys. Each of its segments holds keys_max keys.
    std::size_t key_segments_max = 16;
    std::chrono::microseconds key_age_kept = std::chrono::minutes(15);
    /// This limits the answers of each session, and also those of the batch that is being applied.
    std::size_t kept_answer_bytes_max = std::size_t{8} << 20;
    /// So many commands of unknown cost may be proposed at once; see ApplyPace.
    std::size_t first_window = 64;
    /// In the log's second format, each batch begins at a multiple of this.
    std::uint64_t log_block_bytes = 4096;
    /// The spare files of the log take at most the room of so many segments.
    std::uint64_t spare_segments_max = 16;
    /// If this is false, only fixed limits hold commands back. The simulation compares both ways.
    bool controls_overload = true;
    /// The kept log takes at most the room of so many snapshots.
    std::uint64_t kept_snapshots = 1;
    /// A silent member claims the kept log for at least so long; see LogClaims.
    std::chrono::milliseconds claim_time_min = std::chrono::minutes(10);
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_LIMITS_HPP
