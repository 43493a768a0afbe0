// All that a replica takes from the world: clock, randomness, background jobs, files and
// connections. The driver gets them from one template parameter, and hands each layer its part. So
// the simulation in testing/ runs the same code as a real replica, from the handshake and the
// segment log upwards.
#ifndef LITTLE_RAFT_NODE_ENVIRONMENT_HPP
#define LITTLE_RAFT_NODE_ENVIRONMENT_HPP

#include "../storage/posix_disk.hpp"
#include "../transport/asio_network.hpp"

namespace little_raft::node::detail {

/// All three parts have the same clock.
template <class E>
concept Environment = Host<E> && Disk<typename E::Disk> && Network<typename E::Network>;

/// Threads, POSIX files, Asio and OpenSSL.
struct SystemEnvironment : SystemHost {
    using Disk = PosixDisk;
    using Network = AsioNetwork;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ENVIRONMENT_HPP
