// Sizes that several layers must agree on.
#ifndef LITTLE_RAFT_NODE_LIMITS_HPP
#define LITTLE_RAFT_NODE_LIMITS_HPP

#include <cstddef>

namespace little_raft::node {

/// Bytes of a cluster's identity.
inline constexpr std::size_t identity_size = 16;

inline constexpr std::size_t command_bytes_max = std::size_t{16} << 20;

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_LIMITS_HPP
